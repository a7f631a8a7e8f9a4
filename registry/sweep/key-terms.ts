// What the name or the value of a single key says about its end, beyond the rule of its kind. Pure.

import { anonymousAccessor } from '../../common/consul/consul-api.ts';
import { jsonIn } from '../../common/runtime/json-in.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { historiesIn } from '../kv/kept-records.ts';
import * as kinds from '../records/key-kinds.ts';
import { parseUsageRecord } from '../records/reports/usage-record.ts';
import { countOf, fieldsOf, listOf, parseFields } from '../records/stored-json.ts';

export interface Terms {
  /** When it was written, by the wall clock of its writer. */
  readonly writtenMs?: number | undefined;
  /** The revision from which its age counts. Default: that of its last change. */
  readonly sinceRevision?: number;
  /** It stays for this much longer than its kind says. */
  readonly extraMs?: number;
  /** It hides earlier revisions of the store, so it stays until those are compacted. */
  readonly hidesHistory?: true;
  /** For `countMax`: what it is evidence of, and for which time. */
  readonly evidence?: readonly (readonly [subject: string, atMs: number])[];
}

interface TermsReader {
  readonly needsValue: boolean;
  /** Undefined for a key that the sweep must leave alone. */
  read(kv: KeyValue): Terms | undefined;
}

const ofName = (read: TermsReader['read']): TermsReader => ({ needsValue: false, read });
const ofValue = (read: TermsReader['read']): TermsReader => ({ needsValue: true, read });
const timeIn = (value: unknown): number | undefined => countOf(value) || undefined;
const denialsMax = 100;

const earlierValue = ofName((kv) => {
  const [history] = historiesIn([kv]).values();
  const [value, purge] = [history?.values[0], history?.purges[0]];
  return purge ? { writtenMs: purge.atMs, hidesHistory: true } : value && { writtenMs: value.atMs };
});

/** The journal rewrites old batches when it thins them. */
const batch = ofName(({ createRevision, key }) => {
  const [, time] = /\/(\d{14})$/.exec(key.toString()) ?? [];
  return time === undefined ? undefined : { writtenMs: Number(time), sinceRevision: createRevision };
});

const report = ofValue(({ value }) => {
  const record = parseUsageRecord(value);
  if (record === undefined) return {};
  const { missing, uses, writtenMs } = record;
  const evidence = [...uses, ...missing].map(
    ({ datacenter, fallbacks, isOngoing, lastMs, name }) =>
      [[name, datacenter, fallbacks].join(), isOngoing ? writtenMs : lastMs] as const,
  );
  return { writtenMs, evidence };
});

const denials = ofValue(({ value }) => {
  const times = listOf(jsonIn(value), denialsMax).map((row) => countOf(fieldsOf(row).lastMs));
  return { writtenMs: timeIn(Math.max(0, ...times)) };
});

const vacancy = ofValue(({ createRevision, value }) => {
  const { alarmMs, sinceMs } = parseFields(value);
  return alarmMs === undefined ? { writtenMs: timeIn(sinceMs), sinceRevision: createRevision } : undefined;
});

/** The token of a sync or a link is its only credential, and stays so that it can be revoked. */
const joinToken = ofValue(({ value }) => {
  const { createdMs, expiresMs, isReader, kind, revokedMs, sync, usedBy, usesMax } = parseFields(value);
  if (revokedMs !== undefined) return { writtenMs: timeIn(revokedMs) };
  if (sync !== undefined || isReader === true) return undefined;
  const isUsedUp = kind === 'host' && countOf(usesMax) > 0 && Array.isArray(usedBy) && usedBy.length >= Number(usesMax);
  if (isUsedUp) return {};
  const lifeMs = countOf(expiresMs) - countOf(createdMs);
  return lifeMs > 0 ? { writtenMs: timeIn(createdMs), extraMs: lifeMs } : undefined;
});

/** By the prefix of the kind. */
const readers = new Map<string, TermsReader>([
  [kinds.entryVersionsPrefix, earlierValue],
  [kinds.plainVersionsPrefix, earlierValue],
  [kinds.journalPrefix(), batch],
  [kinds.callersPrefix(), report],
  [kinds.denialsPrefix, denials],
  [kinds.vacantPrefix(), vacancy],
  [kinds.retiredPrefix(), ofValue(({ value }) => ({ writtenMs: timeIn(parseFields(value).atMs) }))],
  [kinds.tokensPrefix, joinToken],
  // The anonymous token exists without a key.
  [kinds.lastUsesPrefix, ofName(({ key }) => (key.toString().endsWith(`/${anonymousAccessor}`) ? undefined : {}))],
  // A session with a TTL lasts for as long as its client renews it.
  [kinds.nodesOfSessionsPrefix, ofValue(({ value }) => (parseFields(value).ttlMs === 0 ? {} : undefined))],
]);

export function termsReaderOf({ prefix }: kinds.KeyKind): TermsReader {
  return readers.get(prefix) ?? ofName(() => ({}));
}
