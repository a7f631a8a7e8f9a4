// Reads and changes Consul's keys for the `kv` verbs. A change follows the agent's rules (registry/kv), so it keeps
// locks and earlier values. A session with an agent asks that instead (agent-keys.ts). The verbs decide about arguments and output.

import { posix } from 'node:path';
import { retryOnConflict } from '../../common/client/conflicts.ts';
import { silentLogger } from '../../common/log.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { isApiError, unless } from '../../common/wire/api/errors.ts';
import type { RequestOp } from '../../common/wire/api/generated/messages.ts';
import type { ShownEntry } from '../../registry/kv/api-entries.ts';
import { changeRequest } from '../../registry/kv/change-request.ts';
import { isRefusedWrite } from '../../registry/kv/keep-values.ts';
import { KeepingWrites } from '../../registry/kv/keeping-writes.ts';
import type { KeyAccess } from '../../registry/kv/key-access.ts';
import { recordOperations } from '../../registry/kv/key-edits.ts';
import { eachPage, entryOf, type Rows, readKeys, type TreeOptions } from '../../registry/kv/kv-reads.ts';
import { type KvOperation, type KvOutcome, runOperations } from '../../registry/kv/run-operations.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, keyBytes, keyText } from '../../registry/records/kv/kv-records.ts';
import { authorOf } from '../change-author.ts';
import { ExitError, exitCodes, failure, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { agentChanges, agentEntries, agentTree } from './agent-keys.ts';

export const valueBytesMax: number = 512 * 1024;
const attemptsMax = 100;
const pauseMsMax = 20;

/** Whether a URL of Consul's API leads to this key, and not to another one. */
export function isReachable(key: string): boolean {
  return posix.normalize(`/${key}`) === `/${key}`;
}

export function operation(verb: KvOperation['verb'], key: string, more: Partial<KvOperation> = {}): KvOperation {
  return { verb, key, value: Buffer.alloc(0), flags: 0n, index: 0n, session: '', ...more };
}

export function readEntries(session: Session, keys: readonly string[]): Promise<ShownEntry[]> {
  const { agent } = session;
  if (agent !== undefined) return agentEntries({ agent, session }, keys.map(reachable));
  return withRole(keys, readKeys(session.client, keys.map(dataKey)).then(entriesOf));
}

export function readPrefix(session: Session, prefix: string, options: TreeOptions = {}): Promise<ShownEntry[]> {
  const { agent } = session;
  if (agent !== undefined) return agentTree({ agent, session }, reachable(prefix), options);
  const entries: KvEntry[] = [];
  const read = eachPage(session.client, dataKey(prefix), options, (page) => entries.push(...page.map(entryOf)));
  return withRole(
    [prefix],
    read.then(() => entries),
  );
}

/** Resolves with false if the condition of an operation does not hold. In the cluster, all are one transaction. */
export function changeKeys(session: Session, operations: readonly KvOperation[]): Promise<boolean> {
  const [{ agent }, keys] = [session, operations.map(({ key }) => key)];
  if (agent !== undefined)
    return agentChanges(
      { agent, session },
      operations.map((it) => ({ ...it, key: reachable(it.key) })),
    );
  return withRole(keys, commit(session, operations));
}

function reachable(key: string): string {
  if (isReachable(key)) return key;
  throw failure(`the agent cannot reach ${keyText(key)}, because it has "//", "." or ".." as a part`);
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
    const send = async (success: readonly RequestOp[]): Promise<true | undefined> => {
      const request = changeRequest({ ...change, more: { compare: [], success } }, attempt > 0)!;
      return (await writes.commit(request, basis, { ...request, changes })).succeeded || undefined;
    };
    const record = operations.length === 1 ? await authorRecord(session, operations[0]!, entries) : [];
    return send(record).catch((error) =>
      record.length > 0 && isRefusedWrite(error) ? send([]) : Promise.reject(error),
    );
  });
}

/** Names the author of a change of one key for `kv history`, if the user may write such records. */
async function authorRecord(
  session: Session,
  { key, verb }: KvOperation,
  before: ReadonlyMap<string, KvEntry>,
): Promise<readonly RequestOp[]> {
  if (verb === 'delete-tree') return [];
  const done = verb.startsWith('delete') ? 'deleted' : before.has(key) ? 'changed' : 'created';
  const edit = {
    key: keyBytes(dataKey(key)),
    scope: 'entry',
    verb: done,
    by: authorOf(session),
    atMs: session.clock.wallMs(),
  } as const;
  return (await unless(['permissionDenied'], () => recordOperations(keyAccessOf(session), edit))) ?? [];
}

export function keyAccessOf(session: Session): KeyAccess {
  return { service: session.client, call: () => session.call() };
}

/** An editor may not delete the note of a lock. It ends with its session, as after the deletion of a tree. */
function withoutEndingLocks(entries: Map<string, KvEntry>, changes: KvOutcome['changes']): Map<string, KvEntry> {
  return new Map(Array.from(entries, ([key, it]) => [key, changes.get(key) ? it : { ...it, holder: undefined }]));
}

function entriesOf({ rows }: Rows): KvEntry[] {
  return rows.map(entryOf);
}

/** A refusal names the role for the folder that has all these keys. */
export function withRole<T>(keys: readonly string[], work: Promise<T>): Promise<T> {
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
