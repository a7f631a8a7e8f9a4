// What the name or the value of a single key says about its end, beyond the rule of its kind. Pure.

import { anonymousAccessor } from '../../common/consul/consul-api.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { historiesIn } from '../kv/kept-records.ts';
import { denialRecords, tokenUseRecords } from '../records/access/acl-records.ts';
import { joinTokenRecords } from '../records/access/join-records.ts';
import type { RecordKind } from '../records/declaration.ts';
import { journalRecords } from '../records/journal/journal-batch.ts';
import { entryVersionRecords, plainVersionRecords } from '../records/kv/history-records.ts';
import { nodeSessionRecords } from '../records/kv/kv-records.ts';
import { emptyServiceRecords, retirementRecords } from '../records/reports/empty-services.ts';
import { usageRecords } from '../records/reports/usage-record.ts';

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
  const record = usageRecords.parse(value);
  if (record === undefined) return {};
  const { missing, uses, writtenMs } = record;
  const evidence = [...uses, ...missing].map(
    ({ datacenter, fallbacks, isOngoing, lastMs, name }) =>
      [[name, datacenter, fallbacks].join(), isOngoing ? writtenMs : lastMs] as const,
  );
  return { writtenMs, evidence };
});

const denials = ofValue(({ value }) => {
  return { writtenMs: denialRecords.parse(value).reduce((last, { lastMs }) => Math.max(last, lastMs), 0) || undefined };
});

const vacancy = ofValue(({ createRevision, value }) => {
  const { alarmMs, sinceMs } = emptyServiceRecords.parse(value);
  return alarmMs === undefined ? { writtenMs: sinceMs || undefined, sinceRevision: createRevision } : undefined;
});

/** The token of a sync or a link is its only credential, and stays so that it can be revoked. */
const joinToken = ofValue(({ value }) => {
  const token = joinTokenRecords.parse(value);
  if (token === undefined) return undefined;
  const { createdMs, expiresMs = 0, isReader, kind, revokedMs, sync, usedBy = [], usesMax = 0 } = token;
  if (revokedMs !== undefined) return { writtenMs: revokedMs || undefined };
  if (sync !== undefined || isReader === true) return undefined;
  if (kind === 'host' && usesMax > 0 && usedBy.length >= usesMax) return {};
  return expiresMs > createdMs ? { writtenMs: createdMs || undefined, extraMs: expiresMs - createdMs } : undefined;
});

/** By the prefix of the kind. */
const readers = new Map<string, TermsReader>([
  [entryVersionRecords.prefix, earlierValue],
  [plainVersionRecords.prefix, earlierValue],
  [journalRecords.prefix, batch],
  [usageRecords.prefix, report],
  [denialRecords.prefix, denials],
  [emptyServiceRecords.prefix, vacancy],
  [retirementRecords.prefix, ofValue(({ value }) => ({ writtenMs: retirementRecords.parse(value).atMs || undefined }))],
  [joinTokenRecords.prefix, joinToken],
  // The anonymous token exists without a key.
  [tokenUseRecords.prefix, ofName(({ key }) => (key.toString().endsWith(`/${anonymousAccessor}`) ? undefined : {}))],
  // A session with a TTL lasts for as long as its client renews it.
  [nodeSessionRecords.prefix, ofValue(({ value }) => (nodeSessionRecords.parse(value)?.ttlMs === 0 ? {} : undefined))],
]);

export function termsReaderOf({ prefix }: RecordKind): TermsReader {
  return readers.get(prefix) ?? ofName(() => ({}));
}
