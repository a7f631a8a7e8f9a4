// Says in the journal who changed the registry with a client command, and with which one.

import { ownUserName } from '../common/host/own-user-name.ts';
import { type Compare, type RequestOp, TxnRequest, type TxnResponse } from '../common/wire/api/generated/messages.ts';
import { noteOperation, withOptionalNote } from '../registry/model/change-note.ts';
import { ownNodeName } from '../registry/model/own-node-name.ts';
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
  const note = noteOperation(`cli-${host}`, { by: `${userOf(session)} on ${host}`, why });
  const change = withOptionalNote(note, (notes) =>
    client.txn(TxnRequest.create({ compare, success: [...operations, ...notes] }), session.call()),
  );
  return orExit(change);
}

function userOf({ env, global }: Session): string {
  const person = ownUserName(env);
  const [user = ''] = global.user.split(':');
  return user === '' ? person : `${person} (as ${user})`;
}
