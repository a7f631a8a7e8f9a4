// Says in the journal who changed the registry with a client command, and with which one.

import { ownUserName } from '../common/host/own-user-name.ts';
import { type Compare, type RequestOp, TxnRequest, type TxnResponse } from '../common/wire/api/generated/messages.ts';
import { keyOfDrained } from '../registry/records/drains/drained-instances.ts';
import { noteOperation, withOptionalNote } from '../registry/records/journal/change-note.ts';
import { nodeOfSlot } from '../registry/records/layouts/instance-slot.ts';
import { parseKey } from '../registry/records/layouts/key-layout.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';
import { orExit } from './exit-error.ts';
import type { Session } from './session.ts';

/** Carries out the operations, with a note if the cluster takes it. Resolves with whether the conditions held. */
export async function changeWithNote(...change: Parameters<typeof txnWithNote>): Promise<boolean> {
  return (await txnWithNote(...change)).succeeded;
}

export function txnWithNote(
  session: Session,
  operations: readonly RequestOp[],
  why: string,
  compare: Compare[] = [],
): Promise<TxnResponse> {
  const { client } = session;
  const host = ownNodeName();
  const noteOf = (writer: string): RequestOp => noteOperation(writer, { by: `${userOf(session)} on ${host}`, why });
  const commit = (notes: readonly RequestOp[]) =>
    client.txn(TxnRequest.create({ compare, success: [...operations, ...notes] }), session.call());
  // The user of a host may change only its own instances, and write only its own note.
  const node = nodeOf(operations[0]);
  const change = withOptionalNote(noteOf(`cli-${host}`), (notes) =>
    notes.length > 0 || node === undefined ? commit(notes) : withOptionalNote(noteOf(node), commit),
  );
  return orExit(change);
}

/** That of the instance which the operation changes or drains. */
function nodeOf(operation: RequestOp | undefined): string | undefined {
  const key = String((operation?.requestPut ?? operation?.requestDeleteRange)?.key);
  const place = parseKey(keyOfDrained(key) ?? key);
  return place.kind === 'instance' ? nodeOfSlot(place.id) : undefined;
}

function userOf({ env, global }: Session): string {
  const person = ownUserName(env);
  const [user = ''] = global.user.split(':');
  return user === '' ? person : `${person} (as ${user})`;
}
