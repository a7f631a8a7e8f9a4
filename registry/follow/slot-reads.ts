// Reads everything about some slots of a service at one revision: the instance, its held record, its
// mark, and whether its lease has expired. slot-doubts.ts decides when, and what follows from it.

import { outgoingCall, requireLeader } from '../../common/client/outgoing-call.ts';
import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { progressOf, progressRecord } from '../records/keeper/keeper-keys.ts';

/** Five reads for each, within etcd's 128 operations. */
export const slotsPerCall = 25;
const timeoutMs = 5_000;

export interface SlotQuestion {
  /** Those of the instance, of its held record and of its mark. */
  readonly keys: readonly [Buffer, Buffer, Buffer];
  /** The record of its lease, if that is of interest. Without `deletedAt`, the history is compacted. */
  readonly lease?: { readonly record: Buffer; readonly deletedAt: number | undefined } | undefined;
}

export interface SlotState {
  readonly instance: m.KeyValue | undefined;
  readonly held: m.KeyValue | undefined;
  readonly mark: m.KeyValue | undefined;
  /** False if the lease is known not to have expired together with the deletion. */
  readonly mayHaveExpired: boolean;
}

export interface SlotStates {
  readonly states: readonly SlotState[];
  readonly revision: number;
  /** The keeper's progress. */
  readonly decided: number;
}

export async function readSlots(
  service: Service,
  prefix: string,
  questions: readonly SlotQuestion[],
): Promise<SlotStates> {
  const reads = questions.map(readsOf);
  const request = m.TxnRequest.create({
    success: [read(Buffer.from(progressRecord.under(prefix).key())), ...reads.flat()],
  });
  const { header, responses } = await service.txn(request, outgoingCall({ metadata: requireLeader, timeoutMs }));
  const [progress, ...found] = responses.map(({ responseRange }) => responseRange?.kvs.map(copyOfKeyValue)[0]);
  const states = reads.map(({ length }) => {
    const [instance, held, mark, ...records] = found.splice(0, length);
    const mayHaveExpired = records.at(-1) === undefined && (records.length < 2 || records[0] !== undefined);
    return { instance, held, mark, mayHaveExpired };
  });
  return { states, revision: header?.revision ?? 0, decided: progress === undefined ? 0 : progressOf(progress.value) };
}

/** The record of the lease is read before and after the deletion, or only as it is now. */
function readsOf({ keys, lease }: SlotQuestion): readonly m.RequestOp[] {
  const now = keys.map((key) => read(key));
  if (lease === undefined) return now;
  const { deletedAt, record } = lease;
  return [
    ...now,
    ...(deletedAt === undefined ? [read(record)] : [read(record, deletedAt - 1), read(record, deletedAt)]),
  ];
}

function read(key: Buffer, revision = 0): m.RequestOp {
  return get({ key, revision });
}
