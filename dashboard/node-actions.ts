// Drains a node from the dashboard, and takes that back, with the marks of `rollcall node drain`.

import type { RecordStore } from '../common/records/record-keys.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { TxnRequest } from '../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { put, remove } from '../common/wire/api/txn.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import { callsOf } from '../registry/records/call-limits.ts';
import {
  type DrainMark,
  drainedKey,
  endsWithNode,
  formatDrainedMark,
  nodeDrainRecords,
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
  // The command also sets a mark for each instance.
  const ofNode = catalog.drains.ofNode(node);
  const isEnding = (mark: DrainMark): boolean => nodeOfSlot(mark.slot) === node && endsWithNode(mark, ofNode);
  const marks = verb === 'drain' ? [] : [...catalog.drains.all()].filter(isEnding);
  for (const { service, slot } of marks) client.permit(toChangeInstance(service, drainedKey(service, slot)));
  const key = nodeDrainRecords.key(node);
  const operations =
    verb === 'drain'
      ? [put(key, ofNode ?? formatDrainedMark(nowMs))]
      : [remove(key), ...marks.map(({ service, slot }) => remove(drainedKey(service, slot)))];
  const note = noteOperation(writer, {
    by: client.name,
    why: `${verb === 'drain' ? 'drained' : 'put back'} on the dashboard`,
  });
  try {
    for (const part of callsOf(operations)) {
      await withOptionalNote(note, (notes) =>
        client.service.txn(TxnRequest.create({ success: [...part, ...notes] }), client.call()),
      );
    }
  } catch (error) {
    if (!isApiError(error, 'permissionDenied')) throw error;
    throw new ApiError(
      Status.PERMISSION_DENIED,
      'this page may not drain this node; use the dashboard of a core node, as an operator',
    );
  }
}
