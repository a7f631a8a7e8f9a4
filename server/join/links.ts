// The leader keeps the links to other datacenters valid: it asks each of them regularly, and writes what has
// changed there into the record that hosts follow. access/identity/link.ts decides.

import { linkedRecord, linkQuestion, linkUpdate } from '../../access/identity/link.ts';
import { readKnownTo } from '../../access/join/add-link.ts';
import { changeRecords } from '../../access/join/end-access.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { askCluster } from '../../access/trust/join-client.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { JoinRefused } from '../../access/trust/join-routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { departureRecord, expulsionRecord, linkRecords } from '../../registry/records/access/join-records.ts';
import { datacenterRecords } from '../../registry/records/routing/datacenter-record.ts';
import type { JoinView } from './join-view.ts';

/** The other cluster waits a minute for its links before it retires a CA. */
export const linksEveryMs = 5_000;
/** Hosts connect again for each new key, so the departures of this time share one. */
const departuresEveryMs = 5 * 60_000;

export interface LinkParts extends JoinEnvironment {
  readonly store: JoinStore;
  readonly view: JoinView;
}

/** Returns the function for one round. */
export function linkRounds(parts: LinkParts): () => Promise<void> {
  const { clock, store, view } = parts;
  let notBeforeMs = Number.NEGATIVE_INFINITY;
  let routine = { expulsion: -1, untilMs: 0 };
  return async () => {
    if (view.records.links.size === 0) return;
    if (view.records.has(departureRecord.key()) && clock.monotonicMs() >= notBeforeMs) {
      const success = [remove(departureRecord.key()), put(expulsionRecord.key(), '{}')];
      const { header } = await store.service.txn(TxnRequest.create({ success }), store.call());
      routine = { expulsion: header?.revision ?? -1, untilMs: clock.monotonicMs() + linksEveryMs };
      notBeforeMs = clock.monotonicMs() + departuresEveryMs;
    }
    await noteKnownTo(parts);
    await renewLinks(parts, clock.monotonicMs() < routine.untilMs ? routine.expulsion : undefined);
  };
}

async function noteKnownTo({ random, store, view }: LinkParts): Promise<void> {
  const knownTo = await readKnownTo(store);
  for (const name of [...view.records.links.keys()]) {
    await changeRecords(store, [linkRecords.key(name)], ({ links }) => {
      const link = links.get(name);
      return link && linkUpdate(name, link, knownTo, randomMark(random));
    });
  }
}

/** One datacenter that is away delays no other. Rejects with what is wrong with them. */
async function renewLinks(parts: LinkParts, routine: number | undefined): Promise<void> {
  const names = [...parts.view.records.links.keys()];
  const outcomes = await Promise.allSettled(names.map((name) => renewLink(parts, name, routine)));
  const failures = outcomes.flatMap((outcome, at) =>
    outcome.status === 'rejected' ? [{ name: names[at], error: outcome.reason as unknown }] : [],
  );
  if (failures.length === 0) return;
  const code = failures.some(({ error }) => error instanceof JoinRefused) ? 'TOKEN_REVOKED' : 'UNAVAILABLE';
  throw Object.assign(new Error(failures.map(({ error, name }) => `${name}: ${messageOf(error)}`).join('; ')), {
    code,
  });
}

/** While `routine` is the last expulsion, the former key stays valid, so that no lookup fails. */
async function renewLink(parts: LinkParts, name: string, routine: number | undefined): Promise<void> {
  const { clock, store } = parts;
  const key = datacenterRecords.key(name);
  const stored = await datacenterRecords.getRaw(store, name);
  const records = await store.read([linkRecords.key(name), expulsionRecord.key(), key]);
  const link = records.links.get(name);
  if (link === undefined || records.revisionOf(key) !== (stored?.modRevision ?? 0)) return;
  const before = datacenterRecords.parse(stored?.value, name);
  // The datacenter was removed, or added again without a link.
  if (before?.link === undefined)
    return void (await store.commit(records, { writes: { [linkRecords.key(name)]: undefined } }));
  const expulsion = records.revisionOf(expulsionRecord.key());
  const answer = await askCluster(
    linkQuestion(link, expulsion, { urls: before.urls, trust: before.link, keepsFormer: expulsion === routine }),
    parts,
  );
  const after = linkedRecord(before, { link, expulsion, answer, nowMs: clock.wallMs() });
  if (after === before) return;
  await store.commit(records, {
    writes: { [key]: { ...objectIn(stored?.value), ...objectIn(datacenterRecords.format(after)) } },
    line: ['renewed the link to a datacenter', { name }],
  });
}
