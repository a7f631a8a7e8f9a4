// The leader keeps the links to other datacenters valid: it asks each of them regularly, and writes what has
// changed there into the record that hosts follow. registry/identity/link.ts decides.

import { askCluster } from '../../common/join/join-client.ts';
import type { JoinEnvironment } from '../../common/join/join-exchange.ts';
import type { HostAnswer } from '../../common/join/join-routes.ts';
import { JoinRefused } from '../../common/join/join-routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { linkedRecord, linkQuestion } from '../../registry/identity/link.ts';
import type { JoinStore } from '../../registry/join/join-store.ts';
import { formatDatacenter, parseDatacenter } from '../../registry/model/datacenter-record.ts';
import { linkKey } from '../../registry/model/join-records.ts';
import { datacentersPrefix, expulsionKey } from '../../registry/model/key-kinds.ts';
import type { JoinView } from './join-view.ts';

/** The other cluster waits a minute for its links before it retires a CA. */
export const linksEveryMs = 5_000;

export interface LinkParts extends JoinEnvironment {
  readonly store: JoinStore;
  readonly view: JoinView;
}

/** One datacenter that is away delays no other. Rejects with what is wrong with them. */
export async function renewLinks(parts: LinkParts): Promise<void> {
  const names = [...parts.view.records.links.keys()];
  const outcomes = await Promise.allSettled(names.map((name) => renewLink(parts, name)));
  const failures = outcomes.flatMap((outcome, at) =>
    outcome.status === 'rejected' ? [{ name: names[at], error: outcome.reason as unknown }] : [],
  );
  if (failures.length === 0) return;
  const code = failures.some(({ error }) => error instanceof JoinRefused) ? 'TOKEN_REVOKED' : 'UNAVAILABLE';
  throw Object.assign(new Error(failures.map(({ error, name }) => `${name}: ${messageOf(error)}`).join('; ')), {
    code,
  });
}

async function renewLink(parts: LinkParts, name: string): Promise<void> {
  const { clock, store } = parts;
  const key = datacentersPrefix() + name;
  const { kvs } = await store.service.range(RangeRequest.create({ key: Buffer.from(key) }), store.call());
  const records = await store.read([linkKey(name), expulsionKey, key]);
  const link = records.links.get(name);
  if (link === undefined || records.revisionOf(key) !== (kvs[0]?.modRevision ?? 0)) return;
  const parsed = parseDatacenter(kvs[0]?.value ?? '', name);
  const before = 'value' in parsed ? parsed.value : undefined;
  // The datacenter was removed, or added again without a link.
  if (before?.link === undefined) return void (await store.commit(records, { writes: { [linkKey(name)]: undefined } }));
  const expulsion = records.revisionOf(expulsionKey);
  const answer = await askCluster<HostAnswer>(
    linkQuestion(link, expulsion, { urls: before.urls, trust: before.link }),
    parts,
  );
  const after = linkedRecord(before, { link, expulsion, answer, nowMs: clock.wallMs() });
  if (after === before) return;
  await store.commit(records, {
    writes: { [key]: JSON.parse(formatDatacenter(after)) },
    line: ['renewed the link to a datacenter', { name }],
  });
}
