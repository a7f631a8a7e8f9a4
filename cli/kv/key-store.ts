// Reads and changes Consul's keys for the `kv` verbs. A change follows the agent's rules (registry/kv), so it keeps
// locks and earlier values. The verbs decide about arguments and output.

import { posix } from 'node:path';
import { retryOnConflict } from '../../common/client/conflicts.ts';
import { silentLogger } from '../../common/log.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { noParts } from '../../common/wire/api/txn.ts';
import { changeRequest } from '../../registry/kv/change-request.ts';
import { KeepingWrites } from '../../registry/kv/keeping-writes.ts';
import { entryOf, type Rows, readKeys, readTree } from '../../registry/kv/kv-reads.ts';
import { type KvOperation, type KvOutcome, runOperations } from '../../registry/kv/run-operations.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, keyBytes } from '../../registry/records/kv/kv-records.ts';
import { ExitError, exitCodes, failure, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

export const valueBytesMax: number = 512 * 1024;
const attemptsMax = 100;
const pauseMsMax = 20;

/** Keys are in latin1 here, as in registry/kv. */
export function keyText(key: string): string {
  return keyBytes(key).toString();
}

/** Whether a URL of Consul's API leads to this key, and not to another one. */
export function isReachable(key: string): boolean {
  return posix.normalize(`/${key}`) === `/${key}`;
}

export function operation(verb: KvOperation['verb'], key: string, more: Partial<KvOperation> = {}): KvOperation {
  return { verb, key, value: Buffer.alloc(0), flags: 0n, index: 0n, session: '', ...more };
}

export function readEntries(session: Session, keys: readonly string[]): Promise<KvEntry[]> {
  return withRole(keys, readKeys(session.client, keys.map(dataKey)).then(entriesOf));
}

export function readPrefix(session: Session, prefix: string, { keysOnly = false } = {}): Promise<KvEntry[]> {
  return withRole([prefix], readTree(session.client, dataKey(prefix), { keysOnly }).then(entriesOf));
}

/** All operations in one transaction. Resolves with false if the condition of one does not hold. */
export function changeKeys(session: Session, operations: readonly KvOperation[]): Promise<boolean> {
  const keys = operations.map(({ key }) => key);
  return withRole(keys, commit(session, operations));
}

async function commit(session: Session, operations: readonly KvOperation[]): Promise<boolean> {
  const { client: service, clock, out, random } = session;
  const log = { ...silentLogger, warn: (text: string): void => out.complain(`Warning: ${text}`) };
  // An editor may not read which prefixes are chosen, so all its changes are kept, as on the dashboard.
  const writes = new KeepingWrites({ service, clock, log, chosenIfHidden: [''] });
  const exhausted = (): Error => failure('other clients write these keys all the time; nothing was changed');
  const pause = (attempt: number) => sleep(clock, random.next() * Math.min(attempt, pauseMsMax));
  return retryOnConflict({ attemptsMax, exhausted, pause }, async (attempt) => {
    const basis = await writes.read(operations.map(({ key }) => dataKey(key)));
    const entries = new Map(entriesOf(basis).map((entry) => [entry.key, entry]));
    const state = { ...basis, entries, sessions: new Map(), delayed: new Set<string>(), leases: new Map() };
    const { changes, failures } = runOperations(state, operations);
    if (failures.length > 0) return false;
    if (changes.size === 0 && operations.every(({ verb }) => verb !== 'delete-tree')) return true;
    const change = { state: { ...state, entries: withoutEndingLocks(entries, changes) }, operations, changes };
    const request = changeRequest({ ...change, more: noParts }, attempt > 0)!;
    return (await writes.commit(request, basis, { ...request, changes })).succeeded || undefined;
  });
}

/** An editor may not delete the note of a lock. It ends with its session, as after the deletion of a tree. */
function withoutEndingLocks(entries: Map<string, KvEntry>, changes: KvOutcome['changes']): Map<string, KvEntry> {
  return new Map(Array.from(entries, ([key, it]) => [key, changes.get(key) ? it : { ...it, holder: undefined }]));
}

function entriesOf({ rows }: Rows): KvEntry[] {
  return rows.map(entryOf);
}

/** A refusal names the role for the folder that has all these keys. */
function withRole<T>(keys: readonly string[], work: Promise<T>): Promise<T> {
  const explained = work.catch((cause: unknown) => {
    if (!isApiError(cause, 'permissionDenied')) throw cause;
    let shared = keys[0] ?? '';
    for (const key of keys) while (!key.startsWith(shared)) shared = shared.slice(0, -1);
    const role = `editor:${keyText(shared.slice(0, shared.lastIndexOf('/') + 1) || shared) || '*'}`;
    const advice = `root gives it with "rollcall access grant"; a host needs a join token with --kv`;
    throw new ExitError(exitCodes.error, `permission denied: this needs the role ${role} (${advice})`, { cause });
  });
  return orExit(explained);
}
