// Says in the journal who changed the registry with a client command, and with which one.

import { ownUserName } from '../common/host/own-user-name.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { type Compare, type RequestOp, TxnRequest } from '../common/wire/api/generated/messages.ts';
import { noteOperation } from '../registry/model/change-note.ts';
import { ownNodeName } from '../registry/model/own-node-name.ts';
import { orExit } from './exit-error.ts';
import type { Session } from './session.ts';

/**
 * Carries out the operations together with a note. A user who may change services but not write
 * notes is not refused for that. Resolves with whether the conditions held.
 */
export async function changeWithNote(
  session: Session,
  operations: readonly RequestOp[],
  why: string,
  compare: Compare[] = [],
): Promise<boolean> {
  const { client } = session;
  const host = ownNodeName();
  const note = noteOperation(`cli-${host}`, { by: `${userOf(session)} on ${host}`, why });
  try {
    return (await client.txn(TxnRequest.create({ compare, success: [...operations, note] }), session.call())).succeeded;
  } catch (error) {
    if (!isApiError(error, 'permissionDenied')) return orExit(Promise.reject(error));
    return (await orExit(client.txn(TxnRequest.create({ compare, success: [...operations] }), session.call())))
      .succeeded;
  }
}

function userOf({ env, global }: Session): string {
  const person = ownUserName(env);
  const [user = ''] = global.user.split(':');
  return user === '' ? person : `${person} (as ${user})`;
}
