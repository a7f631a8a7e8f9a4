// How far DNS responders, proxies and bridges are with the drain of an instance or a node. The evidence is
// that of `rollcall service drain` (registry/presence), for this datacenter alone.

import type { Catalog } from '../registry/catalog/catalog.ts';
import { bridgeProgress, concernedBridges } from '../registry/presence/bridge-progress.ts';
import { type Drain, drainProgress } from '../registry/presence/drain-progress.ts';
import { silentCallers } from '../registry/presence/silent-callers.ts';
import { drainRecords, nodeDrainRecords } from '../registry/records/drains/drained-instances.ts';
import { datacenterNamesRecord, datacenterRecords } from '../registry/records/routing/datacenter-record.ts';
import type { DrainState } from './messages.ts';
import { membersOfNode } from './node-actions.ts';
import type { PageCaller } from './page-caller.ts';

const namesMax = 100;

type Subject = Drain['instances'][number] | { readonly node: string };

interface MarkedDrain extends Drain {
  /** What nobody can confirm, in words. */
  readonly unmarked?: readonly string[];
}

/** Undefined without a mark: the record itself says that the instance is draining, and nobody confirms that. */
export async function drainState(
  access: PageCaller,
  catalog: Catalog,
  subject: Subject,
  nowMs: number,
): Promise<DrainState | undefined> {
  const drain = await ('node' in subject ? nodeDrain(access, catalog, subject.node) : instanceDrain(access, subject));
  if (drain === undefined) return undefined;
  const progress = await drainProgress(access.service, drain, access.call());
  const { confirmed, confirmedBy, missing, open, readers, ttlSeconds } = progress;
  const silent = (await silentCallers(access, { ...drain, readers, nowMs })).map((node) => `the silent host ${node}`);
  const busy = open.filter(({ requests }) => requests > 0).map(({ reader }) => `requests of ${reader}`);
  const bridges = await bridgeProgress(access, await concernedBridges(access, drain.instances), drain.instances);
  const inConsul = bridges.listings.map(({ id, node }) => `somebody to take ${id} on ${node} out of Consul`);
  const others = await datacenterRecords.revisions(access).then(
    ({ size }) => size > 0,
    async () => Boolean((await datacenterNamesRecord.get(access))?.record),
  );
  return {
    confirmed,
    confirmedBy: confirmedBy.slice(0, namesMax),
    missing: [...missing, ...silent, ...busy, ...bridges.missing, ...inConsul, ...(drain.unmarked ?? [])],
    ttlSeconds,
    ...(others && { hasOtherDatacenters: true }),
  };
}

async function instanceDrain(
  access: PageCaller,
  instance: Drain['instances'][number],
): Promise<MarkedDrain | undefined> {
  const mark = await drainRecords.getRaw(access, `${instance.service}/${instance.slot}`);
  return mark && { instances: [instance], revision: mark.modRevision };
}

/** Readers confirm the marks of instances. One that was registered after the mark of its node has never been returned. */
async function nodeDrain(access: PageCaller, catalog: Catalog, node: string): Promise<MarkedDrain | undefined> {
  const ofNode = await nodeDrainRecords.getRaw(access, node);
  if (ofNode === undefined) return undefined;
  const marks = new Map(Array.from(catalog.drains.all(), (mark) => [`${mark.service}/${mark.slot}`, mark.modRevision]));
  const members = membersOfNode(catalog, node).filter(({ createRevision }) => createRevision < ofNode.createRevision);
  const revisions = members.map(({ instance }) => marks.get(`${instance.service}/${instance.slot}`));
  return {
    instances: members.map(({ instance }) => instance),
    revision: revisions.reduce((latest: number, revision = 0) => Math.max(latest, revision), 0),
    unmarked: revisions.includes(undefined) ? ['"rollcall node drain", which asks for confirmations'] : [],
  };
}
