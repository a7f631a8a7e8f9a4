// The calls that take the marks of a host's drains to another name. Core nodes and agents share them, and each
// can be repeated. ../DESIGN.md says who makes them when.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { eachKey } from '../../common/client/pages.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import { storeWithin } from '../../common/records/record-keys.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { unless } from '../../common/wire/api/errors.ts';
import {
  type Compare,
  LeaseGrantRequest,
  type RequestOp,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isAbsent, put } from '../../common/wire/api/txn.ts';
import {
  type DrainMark,
  drainedKey,
  drainedPrefix,
  drainedTtlSeconds,
  drainRecords,
  nodeDrainRecords,
  parseMark,
} from '../records/drains/drained-instances.ts';
import { noteOperation, withOptionalNote } from '../records/journal/change-note.ts';
import { idOfSlot, nodeOfSlot } from '../records/layouts/instance-slot.ts';
import { dnsLabel } from '../records/names/dns-label.ts';

const timeoutMs = 5_000;
const call = (): ReturnType<typeof outgoingCall> => outgoingCall({ timeoutMs });

export interface Renaming {
  readonly from: string;
  readonly to: string;
}

export async function marksIn(service: Service, range: KeyRange): Promise<readonly DrainMark[]> {
  const marks: DrainMark[] = [];
  await eachKey(
    (request) => service.range(request, call()),
    range,
    (kv) => void marks.push(...[parseMark(copyOfKeyValue(kv)) ?? []].flat()),
  );
  return marks;
}

/** They are filed by service, so this reads the marks of all nodes. */
export async function marksOnNode(service: Service, node: string): Promise<readonly DrainMark[]> {
  return (await marksIn(service, prefixRange(drainedPrefix()))).filter(({ slot }) => nodeOfSlot(slot) === node);
}

/** A lease for the copy of a mark. A user may not share the lease of a mark that it may not write. */
export async function leaseLike(service: Service, { lease }: { readonly lease: bigint }): Promise<bigint> {
  if (lease === 0n) return lease;
  return (await grantDiscoveryLease(service, LeaseGrantRequest.create({ ttl: drainedTtlSeconds }), call())).id;
}

export interface MarkWrite {
  /** The node that has the mark afterwards, or had it before. */
  readonly node: string;
  /** For the journal. */
  readonly why: string;
  readonly compare: readonly Compare[];
}

/** Resolves with whether the conditions held. */
export async function writeMark(
  service: Service,
  write: RequestOp,
  { compare, node, why }: MarkWrite,
): Promise<boolean> {
  const { succeeded } = await withOptionalNote(noteOperation(node, { by: `agent on ${node}`, why }), (notes) =>
    service.txn(TxnRequest.create({ compare: [...compare], success: [write, ...notes] }), call()),
  );
  return succeeded;
}

/** Does nothing if there is a mark already, or if this user may not register the service there. */
export async function copyMark(
  service: Service,
  mark: DrainMark,
  to: Pick<DrainMark, 'service' | 'slot' | 'process'>,
): Promise<void> {
  const key = drainedKey(to.service, to.slot);
  const value = drainRecords.format({ ...drainRecords.parse(mark.value), process: to.process });
  const why = `its drain was carried over from ${mark.service}/${mark.slot}`;
  const write = put(key, value, await leaseLike(service, mark));
  await unless(['permissionDenied'], () =>
    writeMark(service, write, { node: nodeOfSlot(to.slot)!, why, compare: [isAbsent(key)] }),
  );
}

/** Drains the new name of a node, and its instances, as the former name is drained. */
export async function copyDrains(service: Service, renaming: Renaming): Promise<void> {
  const { from, to } = renaming;
  const store = storeWithin(service, timeoutMs);
  const [before, after] = await Promise.all([from, to].map((node) => nodeDrainRecords.getRaw(store, node)));
  if (before !== undefined && after === undefined) {
    const key = nodeDrainRecords.key(to);
    const why = `its drain was carried over from ${from}`;
    await writeMark(service, put(key, before.value), { node: to, why, compare: [isAbsent(key)] });
  }
  for (const mark of await marksOnNode(service, from)) {
    const { process, slot } = mark;
    const rest = slot.slice(from.length);
    await copyMark(service, mark, {
      ...mark,
      slot: to + rest,
      process: process && to.toLowerCase() + process.slice(from.length),
    });
    // The key of the instance will have another end, and inherits this mark.
    const id = renamedId(mark, renaming);
    if (id !== undefined)
      await copyMark(service, mark, {
        ...mark,
        slot: `${to}~${id}${slot.slice(slot.lastIndexOf('~'))}`,
        process: undefined,
      });
  }
}

/** The id after the renaming, if it looks like a default: `host-a-web-80`, or for a container `host-a:web:80`. */
function renamedId({ service, slot }: DrainMark, { from, to }: Renaming): string | undefined {
  const id = idOfSlot(slot);
  if (id.startsWith(`${from}:`)) return to + id.slice(from.length);
  const ends = [[], /-(\d{1,5})$/.exec(id)?.slice(1) ?? []];
  const end = ends.find((port) => dnsLabel([from, service, ...port].join('-')) === id);
  return end && dnsLabel([to, service, ...end].join('-'));
}
