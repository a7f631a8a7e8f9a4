// Changes the registry for a client command, and says in the journal who did that, and with which command.

import { X509Certificate } from 'node:crypto';
import { loginUserOf } from '../access/sign-on/login-user.ts';
import { type ConflictPolicy, retryOnConflict } from '../common/client/conflicts.ts';
import { ownUserName } from '../common/host/own-user-name.ts';
import type { Patch, RecordKeys, StoredRecord } from '../common/records/record-keys.ts';
import { backoffMs } from '../common/runtime/backoff.ts';
import { sleep } from '../common/runtime/wait.ts';
import { commonNameOf } from '../common/tls/certificate-rules.ts';
import {
  type Compare,
  type KeyValue,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../common/wire/api/generated/messages.ts';
import { isUnchanged, remove } from '../common/wire/api/txn.ts';
import { keyOfDrained, nodeDrainRecords } from '../registry/records/drains/drained-instances.ts';
import { noteOperation, withOptionalNote } from '../registry/records/journal/change-note.ts';
import { nodeOfSlot } from '../registry/records/layouts/instance-slot.ts';
import { parseKey } from '../registry/records/layouts/key-layout.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';
import { storeOf } from './cluster-call.ts';
import { failure, orExit } from './exit-error.ts';
import { loginFiles } from './profile.ts';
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
  const noteOf = (writer: string): RequestOp => noteOperation(writer, { by: authorOf(session), why });
  const commit = (notes: readonly RequestOp[]) =>
    client.txn(TxnRequest.create({ compare, success: [...operations, ...notes] }), session.call());
  // The user of a host may change only its own instances, and write only its own note.
  const node = nodeOf(operations[0]);
  const change = withOptionalNote(noteOf(`cli-${host}`), (notes) =>
    notes.length > 0 || node === undefined ? commit(notes) : withOptionalNote(noteOf(node), commit),
  );
  return orExit(change);
}

/** The node that the operation drains, or whose instance it changes or drains. */
function nodeOf(operation: RequestOp | undefined): string | undefined {
  const key = String((operation?.requestPut ?? operation?.requestDeleteRange)?.key);
  if (key.startsWith(nodeDrainRecords.prefix)) return nodeDrainRecords.nameOf(key);
  const place = parseKey(keyOfDrained(key) ?? key);
  return place.kind === 'instance' ? nodeOfSlot(place.id) : undefined;
}

/** `alice on host-a`, or with a user of the cluster `alice (as deploy) on host-a`. */
export function authorOf({ env, global, readFile }: Session): string {
  const isLogin = global.user === '' && global.cert === loginFiles(env)?.cert;
  const login = isLogin ? loginUserOf(commonNameOf(new X509Certificate(readFile(global.cert))) ?? '') : undefined;
  const user = login?.person ?? global.user.split(':')[0]!;
  return `${ownUserName(env)}${user === '' ? '' : ` (as ${user})`} on ${ownNodeName()}`;
}

/** Each conflict means that another command has succeeded, so this many may run together. */
const attemptsMax = 50;
const pauses = { minMs: 20, maxMs: 500 } as const;

/** A record that operators own. */
export interface Setting<T> {
  readonly kind: RecordKeys<T, 'error'>;
  readonly name: string;
  /** `the rules of web` */
  readonly subject: string;
  /** For the journal, which finds out by itself what has changed. */
  readonly why?: string | undefined;
  readonly isAlwaysWritten?: boolean | undefined;
}

/** `update` with a note for the journal. */
export function updateSetting<T>(
  session: Session,
  { isAlwaysWritten, kind, name, subject, why = '' }: Setting<T>,
  patchOf: (stored: StoredRecord<T> | undefined) => Patch<T>,
): Promise<{ readonly before: T | undefined; readonly after: T | undefined }> {
  const { call, service } = storeOf(session);
  const txn = ({ compare, success }: TxnRequest) => txnWithNote(session, success, why, compare);
  const options = { ...conflictsOf(session, subject), isAlwaysWritten };
  return kind.update({ service: { ...service, txn }, call }, name, patchOf, options);
}

/** Deletes the key, also if its value is unreadable, unless `check` throws. Resolves with that value. */
export async function removeSetting<T>(
  session: Session,
  { kind, name, subject, why = '' }: Setting<T>,
  check: (stored: KeyValue | undefined) => void = () => {},
): Promise<Buffer | undefined> {
  const key = kind.key(name);
  const { stored } = await retryOnConflict(conflictsOf(session, subject), async () => {
    const stored = await kind.getRaw(storeOf(session), name);
    check(stored);
    const isDone = await changeWithNote(session, [remove(key)], why, [isUnchanged(key, stored?.modRevision ?? 0)]);
    return isDone ? { stored } : undefined;
  });
  return stored?.value;
}

function conflictsOf({ clock, random }: Session, subject: string): ConflictPolicy {
  return {
    attemptsMax,
    pause: (attempt) => sleep(clock, backoffMs(attempt, { ...pauses, random })),
    exhausted: () => failure(`others keep changing ${subject}; this command has changed nothing`),
  };
}
