// A note says who changed the registry, and why, where the change itself cannot: a deletion has no
// value. It is written in the same transaction, so it has the revision of the change, by which the
// keeper finds it. Each writer has one key, which the next note replaces: notes take no space.
//
//     /rollcall/registry/notes/host-a   {"by":"agent on host-a","why":"removed from web.yaml"}

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf, RecordStore } from '../../../common/records/record-keys.ts';
import { isApiError } from '../../../common/wire/api/errors.ts';
import type { RequestOp } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { put } from '../../../common/wire/api/txn.ts';
import { declareRecord } from '../declaration.ts';
import { ownedBy } from '../lifetimes.ts';

const textCharsMax = 300;

/** The note of the latest change of one writer. */
export const noteRecords = declareRecord({
  key: 'registry/notes/NODE',
  description: 'who made the change in the same revision, and why; commands use `cli-HOSTNAME` as their node',
  writers: ['agent', 'sync', 'operator'],
  lifetime: { ...ownedBy('the `/rollcall/nodes/NODE` key of its node', { owners: ['nodes/NODE'] }), withHost: true },
  schema: v.object({
    /** `agent on host-a`, `alice on host-b`. */
    by: field.textUpTo(textCharsMax),
    why: field.textUpTo(textCharsMax),
    /** A host that has lost its name. The journal gets an entry even if no key of it was left. */
    node: field.optionalString,
    /** Nobody has removed the deleted instance, and it may return, so its drain goes on. */
    keepsDrain: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type ChangeNote = RecordOf<typeof noteRecords>;

/** The writer and actor of notes about hosts that have lost their names. No host can have this name. */
export const clusterActor = 'the cluster';

/** `writer` is the name of a host, so that an agent may write only its own. */
export function noteKey(writer: string, prefix?: string): string {
  return `${noteRecords.under(prefix).prefix}${writer.replaceAll('/', '-')}`;
}

/** The operation to add to the transaction of the change. */
export function noteOperation(writer: string, note: ChangeNote, prefix?: string): RequestOp {
  return put(noteKey(writer, prefix), noteRecords.format(note));
}

/**
 * Calls `change` with the note, and again with none if the note may be why it is refused. A user may
 * lack the right to write notes, and a full store takes deletions but no put.
 */
export async function withOptionalNote<Result>(
  note: RequestOp | undefined,
  change: (notes: readonly RequestOp[]) => Result | Promise<Result>,
): Promise<Result> {
  try {
    if (note !== undefined) return await change([note]);
  } catch (error) {
    if (!isApiError(error, 'permissionDenied') && !isApiError(error, 'noSpace')) throw error;
  }
  return change([]);
}

type Store = RecordStore<'range' | 'txn'>;

/** The same store, whose transactions also write the note if they may. */
export function storeWithNote(store: Store, note: RequestOp): Store {
  const { service } = store;
  const txn: Service['txn'] = (request) =>
    withOptionalNote(note, (notes) =>
      service.txn({ ...request, success: [...request.success, ...notes] }, store.call()),
    );
  return { service: { range: (request, call) => service.range(request, call), txn }, call: () => store.call() };
}
