// Decides what is written when a host loses its name, and which keys are then deleted. The record of the
// host and that of the removal are exchanged in one step, so whoever finds the second can finish the work. Pure.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import {
  departureRecord,
  expulsionRecord,
  hostRecords,
  joinTokenRecords,
  type RemovalRecord,
  removalRecords,
} from '../../registry/records/access/join-records.ts';
import type { RecordKind } from '../../registry/records/declaration.ts';
import { drainRecords, nodeDrainRecords } from '../../registry/records/drains/drained-instances.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { failedInstanceRecords } from '../../registry/records/leases/failed-records.ts';
import { holdRecords } from '../../registry/records/leases/held-record.ts';
import { leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { failedNodeRecords } from '../../registry/records/nodes/node.ts';
import { ownKeys, recordKinds } from '../../registry/records/record-kinds.ts';
import { closingUse } from './judge-token.ts';
import { type Change, claimKey, claimOfKey, foldedName, type KnownRecords } from './known-records.ts';

/** The host's access ends with this change. `records` must have its record and its token. */
export function removal(
  records: KnownRecords,
  node: string,
  cause: RemovalRecord['cause'],
  nowMs: number,
  more?: Pick<RemovalRecord, 'hasMovedDrains'>,
): Change['writes'] {
  const host = records.hosts.get(node);
  const isClaimed = records.claims.get(foldedName(node))?.node === node;
  return {
    [hostRecords.key(node)]: undefined,
    [removalRecords.key(node)]: { key: host?.key ?? '', cause, atMs: nowMs, ...more } satisfies RemovalRecord,
    ...(isClaimed && { [claimKey(node)]: undefined }),
    ...(host !== undefined && { [claimOfKey(host.key)]: undefined }),
    ...(cause !== 'renamed' && { [cause === 'forgotten' ? expulsionRecord.key() : departureRecord.key()]: {} }),
    ...(host !== undefined && cause !== 'renamed' && closingUse(records, host)),
  };
}

/**
 * The hosts that `node forget` means by a name: the one that has it, or else those that have had it. `others`
 * have had it too, or have the same key, which only 0.3.0 has allowed.
 */
export function hostsCalled(records: KnownRecords, node: string): { meant: readonly string[]; others: string[] } {
  const holders = records.hosts.has(node)
    ? [node]
    : records.namesakes(node).filter((name) => name.toLowerCase() === node.toLowerCase());
  const former = [...records.hosts].flatMap(([name, { formerNames = [] }]) =>
    formerNames.some((each) => each.name.toLowerCase() === node.toLowerCase()) ? [name] : [],
  );
  const meant = holders.length > 0 ? holders : former;
  const twins = meant.flatMap((name) => records.namesOfKey(records.hosts.get(name)!.key));
  return { meant, others: [...new Set([...former, ...twins])].filter((name) => !meant.includes(name)) };
}

/** The token is the only credential of a sync or a link, so their access ends with it. Hosts stay. */
export function revocation(records: KnownRecords, id: string, nowMs: number): Change['writes'] {
  const token = records.tokens.get(id)!;
  // A sync has the keys of links, and so have ephemeral hosts that have just left.
  const expels = token.sync !== undefined || token.forgetAfterMs !== undefined;
  const writes = {
    [joinTokenRecords.key(id)]: { revokedMs: nowMs, ...token },
    ...(expels && { [expulsionRecord.key()]: {} }),
  };
  for (const node of dependents(records, id)) {
    // The instances of a sync stay for a successor with a new token.
    Object.assign(
      writes,
      token.isReader ? removal(records, node, 'forgotten', nowMs) : { [hostRecords.key(node)]: undefined },
    );
  }
  return writes;
}

/** The syncs and links that have access by this token. */
export function dependents(records: KnownRecords, id: string): string[] {
  const { isReader, sync } = records.tokens.get(id) ?? {};
  if (sync === undefined && isReader !== true) return [];
  return [...records.hosts].flatMap(([node, { tokenId }]) => (tokenId === id ? [node] : []));
}

/**
 * What a host of this name could write, with the instances first. Its lease records are missing: they go last,
 * together with the leases. If it is gone for good, the ranges include what others have written about it.
 */
export function leftBehind(node: string, services: readonly string[], cause: RemovalRecord['cause']): KeyRange[] {
  // What the host has used matters after its end.
  const isWritten = ({ lifetime, writers }: RecordKind): boolean =>
    (lifetime.by === 'lease' || lifetime.withHost === true) && (writers.includes('agent') || writers.includes('guard'));
  const isDrain = ({ prefix }: RecordKind): boolean => prefix === drainRecords.prefix;
  const isGone = cause === 'forgotten' || cause === 'ephemeral';
  const kinds = recordKinds.filter(
    (kind) =>
      isWritten(kind) &&
      kind.rest.includes('NODE') &&
      kind.prefix !== leaseRecords.prefix &&
      (isGone || !isDrain(kind)),
  );
  const own = (kind: RecordKind): KeyRange[] =>
    kind.rest.includes('SERVICE') ? services.map((service) => ownKeys(kind, node, service)) : [ownKeys(kind, node)];
  const written = kinds
    .toSorted((a, b) => Number(b.prefix === instanceRecords.prefix) - Number(a.prefix === instanceRecords.prefix))
    .flatMap(own);
  // A successor decides about the holds of its name, as after a restart.
  if (cause === 'replaced') return written;
  const one = (key: string): KeyRange => ({ key: Buffer.from(key), rangeEnd: Buffer.alloc(0) });
  const kept = services.flatMap((service) =>
    [holdRecords.prefix, failedInstanceRecords.prefix].map((prefix) => `${prefix}${service}/${node}~`),
  );
  const marks = cause === 'ephemeral' ? [one(nodeDrainRecords.key(node))] : [];
  return [...written, ...kept.map((prefix) => prefixRange(prefix)), one(failedNodeRecords.key(node)), ...marks];
}

/** The drains of a name. */
export function drainsOf(node: string, services: readonly string[]): KeyRange[] {
  return [...services.map((service) => ownKeys(drainRecords, node, service)), ownKeys(nodeDrainRecords, node)];
}

export function expiry(records: KnownRecords, node: string, why: string, nowMs: number): Change {
  return {
    writes: removal(records, node, 'ephemeral', nowMs),
    absent: [nodeKey(node)],
    line: [`a host has been removed: ${why}`, { node }],
    note: { node, why },
  };
}
