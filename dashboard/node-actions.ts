// Drains a node from the dashboard, and takes that back, with the marks of `rollcall node drain`.

import type { RecordStore } from '../common/records/record-keys.ts';
import { grantDiscoveryLease } from '../common/wire/api/discovery-lease.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { LeaseGrantRequest, type RequestOp, TxnRequest } from '../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { isUnchanged, put, remove } from '../common/wire/api/txn.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { InstanceEntry } from '../registry/catalog/selection.ts';
import { confirmationSpreadMs } from '../registry/presence/drain-progress.ts';
import { callsOf } from '../registry/records/call-limits.ts';
import {
  type DrainMark,
  drainedKey,
  drainedTtlSeconds,
  endsWithNode,
  formatDrainedMark,
  nextMark,
  nodeDrainRecords,
  runsOn,
} from '../registry/records/drains/drained-instances.ts';
import { noteOperation, withOptionalNote } from '../registry/records/journal/change-note.ts';
import { nodeOfSlot } from '../registry/records/layouts/instance-slot.ts';
import { agentReleases, leaseRecords } from '../registry/records/leases/lease-record.ts';
import type { NodeExtras } from './messages.ts';
import type { PageCaller } from './page-caller.ts';
import { toChangeInstance, toDrainNode } from './page-needs.ts';

export interface NodeAction {
  readonly verb: string;
  readonly node: string;
  /** The process that makes the change, as the owner of the note. */
  readonly writer: string;
  readonly nowMs: number;
}

/** `reader` shows only the nodes that `client` may see. */
export async function nodeExtras(client: PageCaller, reader: RecordStore): Promise<NodeExtras> {
  const releases = [...agentReleases(await leaseRecords.values(reader))];
  return {
    releases: releases.flatMap(([node, release]) => (release === undefined ? [] : [[node, release] as const])),
    mayDrain: client.mayWrite && client.access().may(toDrainNode()),
  };
}

export function membersOfNode(catalog: Catalog, node: string): readonly InstanceEntry[] {
  return catalog.membersOn(node).filter(({ instance }) => runsOn(instance, node));
}

/** Rejects with an ApiError. */
export async function changeNode(
  client: PageCaller,
  catalog: Catalog,
  { node, nowMs, verb, writer }: NodeAction,
): Promise<void> {
  if (verb !== 'drain' && verb !== 'resume') throw new ApiError(Status.NOT_FOUND, 'expected drain or resume');
  client.permit(toDrainNode(node));
  const isKnown = (catalog.node(node) ?? catalog.failed.node(node))?.name === node || catalog.drains.hasNode(node);
  if (!isKnown) throw new ApiError(Status.NOT_FOUND, 'this node is not registered');
  const note = noteOperation(writer, {
    by: client.name,
    why: `${verb === 'drain' ? 'drained' : 'put back'} on the dashboard`,
  });
  try {
    const steps = verb === 'drain' ? await drainSteps(client, catalog, node, nowMs) : undoSteps(client, catalog, node);
    for (const part of callsOf(steps)) {
      const compare = part.flatMap(({ key, revision }) => (revision === undefined ? [] : isUnchanged(key, revision)));
      const operations = part.map(({ operation }) => operation);
      const { succeeded } = await withOptionalNote(note, (notes) =>
        client.service.txn(TxnRequest.create({ compare, success: [...operations, ...notes] }), client.call()),
      );
      if (!succeeded) throw new ApiError(Status.ABORTED, 'the drains on this node have just changed: try again');
    }
  } catch (error) {
    if (!isApiError(error, 'permissionDenied')) throw error;
    throw new ApiError(
      Status.PERMISSION_DENIED,
      'this page may not drain this node; use the dashboard of a core node, as an operator',
    );
  }
}

interface Step {
  readonly key: string;
  readonly operation: RequestOp;
  /** The key must still have this revision, or be absent if that is 0. */
  readonly revision?: number;
}

/** Readers confirm the marks of instances. That of the node comes last, so a page that sees it can ask for all of them. */
async function drainSteps(client: PageCaller, catalog: Catalog, node: string, nowMs: number): Promise<Step[]> {
  const [key, ofNode] = [nodeDrainRecords.key(node), catalog.drains.ofNode(node)];
  const last = { key, operation: put(key, ofNode ?? formatDrainedMark(nowMs)) };
  const instances = membersOfNode(catalog, node)
    .map(({ instance }) => instance)
    .filter(({ service, slot }) => client.access().may(toChangeInstance(service, drainedKey(service, slot))));
  if (instances.length === 0) return [last];
  const spreadMs = await confirmationSpreadMs(client.service, instances, client.call());
  const grant = LeaseGrantRequest.create({ ttl: drainedTtlSeconds });
  const lease = (await grantDiscoveryLease(client.service, grant, client.call())).id;
  const marks = new Map(Array.from(catalog.drains.all(), (mark) => [drainedKey(mark.service, mark.slot), mark]));
  const isOfNode = (mark: DrainMark): boolean => ofNode !== undefined && endsWithNode(mark, ofNode);
  const steps = instances.map((instance): Step => {
    const own = drainedKey(instance.service, instance.slot);
    const value = nextMark(instance, marks.get(own), { isOfNode, nowMs, spreadMs });
    return { key: own, operation: put(own, value, lease), revision: marks.get(own)?.modRevision ?? 0 };
  });
  return [...steps, last];
}

function undoSteps(client: PageCaller, catalog: Catalog, node: string): Step[] {
  const ofNode = catalog.drains.ofNode(node);
  const own = new Set(membersOfNode(catalog, node).map(({ instance }) => drainedKey(instance.service, instance.slot)));
  const steps = [...catalog.drains.all()].flatMap((mark) => {
    const key = drainedKey(mark.service, mark.slot);
    if (!(nodeOfSlot(mark.slot) === node || own.has(key)) || !endsWithNode(mark, ofNode)) return [];
    client.permit(toChangeInstance(mark.service, key));
    return { key, operation: remove(key), revision: mark.modRevision };
  });
  return [{ key: nodeDrainRecords.key(node), operation: remove(nodeDrainRecords.key(node)) }, ...steps];
}
