// Reads and changes the key-value pairs of Consul's clients. A change reads what it concerns,
// decides in memory (run-operations.ts), and is written in one transaction that fails if any of it
// has changed since; then it starts again. So every change is atomic, through any agent, and a lock
// never has two holders.

import { isApiError } from '../../common/api/errors.ts';
import { type Compare, type RequestOp, TxnRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { dataKey, delayKey, lockKey, sessionKey } from '../../registry/model/kv-layout.ts';
import type { EndedLocks } from './ended-locks.ts';
import { type KvEntry, type LockHolder, storedValue } from './kv-entry.ts';
import { callTimeoutMs, entryOf, readKeys, readTree } from './kv-reads.ts';
import type { RecentDeletions } from './recent-deletions.ts';
import { type KvOperation, type KvOutcome, type KvState, pendingIndex, runOperations } from './run-operations.ts';
import { holderOf, readSession } from './session.ts';
import {
  hasNothingNewer,
  isAbsent,
  isUnchanged,
  noParts,
  put,
  remove,
  removeTree,
  type TxnParts,
} from './txn-parts.ts';

/** Attempts to change keys that other clients write all the time. */
const attemptsMax = 100;
const pauseMsMax = 20;
/** etcd's default --max-txn-ops. */
const partsMax = 128;

export class KvLimitError extends Error {
  override readonly name = 'KvLimitError';
}

export interface KvStoreOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly endedLocks: EndedLocks;
  /** Gets the deletions of this agent before their clients get an answer. */
  readonly deletions: RecentDeletions;
}

export interface KvEntries {
  readonly entries: readonly KvEntry[];
  /** At which they were read. */
  readonly revision: number;
}

interface ReadState extends KvState {
  readonly revision: number;
  readonly leases: ReadonlyMap<string, bigint>;
}

export class KvStore {
  readonly #options: KvStoreOptions;
  /** Reads that have not begun. Requests that arrive in the same turn share them. */
  readonly #planned = new Map<string, Promise<KvEntries>>();
  /** Changes that met another one run one at a time, so that each of them succeeds in the end. */
  #contended: Promise<unknown> = Promise.resolve();

  constructor(options: KvStoreOptions) {
    this.#options = options;
  }

  /** With every write that was acknowledged before. Keys are in latin1. */
  key(key: string): Promise<KvEntries> {
    return this.#shared(`key ${key}`, () => this.#settled(() => readKeys(this.#options.service, [dataKey(key)])));
  }

  /** Ordered by key. Rejects with a TreeTooLargeError. */
  tree(prefix: string): Promise<KvEntries> {
    return this.#shared(`tree ${prefix}`, () => this.#settled(() => readTree(this.#options.service, dataKey(prefix))));
  }

  /** The same without values, flags and locks. */
  names(prefix: string): Promise<KvEntries> {
    return this.#shared(`names ${prefix}`, async () => {
      const { rows, revision } = await readTree(this.#options.service, dataKey(prefix), { keysOnly: true });
      return { entries: rows.map(entryOf), revision };
    });
  }

  /** Rejects with a KvLimitError, or with the error of the cluster if nobody knows the outcome. */
  async run(operations: readonly KvOperation[]): Promise<KvOutcome> {
    const [only] = operations;
    if (operations.length === 1 && only?.verb === 'delete-tree') return this.#deleteTree(only.key);
    const outcome = await this.attempt(operations);
    if (outcome !== undefined) return outcome;
    const retried = this.#contended.then(() => this.#retry(operations));
    // The caller gets the error; the next retry begins anyway.
    this.#contended = retried.catch(() => {});
    return retried;
  }

  async #retry(operations: readonly KvOperation[]): Promise<KvOutcome> {
    const { clock, random } = this.#options;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const outcome = await this.attempt(operations);
      if (outcome !== undefined) return outcome;
      // Agents that wait for each other must not meet again.
      await new Promise<void>((resolve) => clock.after(random.next() * Math.min(attempt, pauseMsMax), resolve));
    }
    throw new KvLimitError('other clients write these keys all the time; nothing was changed');
  }

  /**
   * The same once, in one transaction with changes of others (`more`). Resolves with undefined if
   * something was changed at the same time.
   */
  async attempt(operations: readonly KvOperation[], more = noParts): Promise<KvOutcome | undefined> {
    const state = await this.#read(operations);
    const outcome = runOperations(state, operations);
    if (outcome.failures.length > 0 || outcome.changes.size + more.success.length === 0) return outcome;
    const revision = await this.#write(state, operations, outcome, more);
    return revision === undefined ? undefined : withRevision(outcome, revision);
  }

  /** Needs no reading, however large the tree is. */
  async #deleteTree(prefix: string): Promise<KvOutcome> {
    const request = TxnRequest.create({ success: [removeTree(dataKey(prefix))] });
    const { header, responses } = await this.#options.service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
    const deleted = responses[0]?.responseDeleteRange?.deleted ?? 0;
    if (deleted > 0) this.#options.deletions.tree(dataKey(prefix), header?.revision ?? 0);
    return { results: [], failures: [], changes: new Map() };
  }

  async #read(operations: readonly KvOperation[]): Promise<ReadState> {
    const { service } = this.#options;
    const named = new Set(operations.filter(({ verb }) => !isTree(verb)).map(({ key }) => key));
    const locking = operations.filter(({ verb, session }) => verb === 'lock' && session !== '');
    const sessions = new Set(locking.map(({ session }) => sessionKey(session)));
    const delays = new Set(locking.map(({ key }) => delayKey(key)));
    for (;;) {
      const { rows, revision } = await readKeys(service, [...[...named].map(dataKey), ...sessions, ...delays]);
      const entries = new Map<string, KvEntry>();
      const holders = new Map<string, LockHolder>();
      const leases = new Map<string, bigint>();
      const delayed = new Set<string>();
      for (const row of rows) {
        if (delays.has(row.key)) {
          delayed.add(row.key.slice(delayKey('').length));
        } else if (sessions.has(row.key)) {
          const session = readSession(row);
          holders.set(session.id, holderOf(session));
          leases.set(session.id, session.lease);
        } else {
          const entry = entryOf(row);
          entries.set(entry.key, entry);
        }
      }
      let at = revision;
      for (const { verb, key } of operations) {
        if (!isTree(verb)) continue;
        const tree = await readTree(service, dataKey(key), { revision: at });
        at = tree.revision;
        for (const entry of tree.rows.map(entryOf)) entries.set(entry.key, entry);
      }
      if (await this.#freeEnded(entries.values())) continue;
      return { entries, sessions: holders, leases, delayed, revision: at };
    }
  }

  /**
   * Returns the revision of the change, or undefined if it was refused because something has
   * changed since.
   */
  async #write(
    state: ReadState,
    operations: readonly KvOperation[],
    { changes }: KvOutcome,
    more: TxnParts,
  ): Promise<number | undefined> {
    const compare = [...more.compare, ...this.#conditions(state, operations)];
    const success: RequestOp[] = [...more.success];
    const written = [...changes].filter(([, entry]) => entry !== undefined).map(([key]) => key);
    const emptied = operations
      .filter(({ verb, key }) => verb === 'delete-tree' && !written.some((each) => each.startsWith(key)))
      .map(({ key }) => key);
    for (const prefix of new Set(emptied)) {
      // The cluster refuses ranges that overlap with others.
      if (!emptied.some((other) => other !== prefix && prefix.startsWith(other)))
        success.push(removeTree(dataKey(prefix)));
    }
    for (const [key, entry] of changes) {
      const before = state.entries.get(key)?.holder?.session;
      const holder = entry?.holder?.session;
      if (entry !== undefined) success.push(put(dataKey(key), storedValue(entry)));
      else if (!emptied.some((prefix) => key.startsWith(prefix))) success.push(remove(dataKey(key)));
      if (before !== undefined && before !== holder) success.push(remove(lockKey(before, key)));
      if (holder === undefined || before === holder) continue;
      // Fails if the session has ended.
      success.push(put(lockKey(holder, key), Buffer.alloc(0), state.leases.get(holder)));
      compare.push(isAbsent(delayKey(key)));
    }
    if (compare.length > partsMax || success.length > partsMax) {
      throw new KvLimitError(
        `the transaction needs more than ${partsMax} conditions or changes in the cluster; ` +
          'lock and unlock count twice, and get-tree counts every key',
      );
    }
    const { deletions, service } = this.#options;
    try {
      const request = TxnRequest.create({ compare, success });
      const { header, succeeded } = await service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
      if (!succeeded) return undefined;
      const revision = header?.revision ?? 0;
      for (const [key, entry] of changes) if (entry === undefined) deletions.key(dataKey(key), revision);
      return revision;
    } catch (error) {
      if (isApiError(error, 'leaseNotFound')) return undefined;
      throw error;
    }
  }

  /** Nothing that the operations depend on has changed. A deleted tree depends on nothing. */
  *#conditions(state: ReadState, operations: readonly KvOperation[]): Iterable<Compare> {
    const keys = new Set(operations.filter(({ verb }) => !isTree(verb)).map(({ key }) => key));
    for (const { verb, key: prefix } of operations) {
      if (verb !== 'get-tree') continue;
      yield hasNothingNewer(dataKey(prefix), state.revision);
      for (const key of state.entries.keys()) if (key.startsWith(prefix)) keys.add(key);
    }
    for (const key of keys) yield isUnchanged(dataKey(key), state.entries.get(key)?.modifyIndex ?? 0);
  }

  /** Reads until no key is locked by a session that has ended. */
  async #settled(read: () => ReturnType<typeof readKeys>): Promise<KvEntries> {
    for (;;) {
      const { rows, revision } = await read();
      const entries = rows.map(entryOf);
      if (!(await this.#freeEnded(entries))) return { entries, revision };
    }
  }

  /** Returns whether there were any. */
  async #freeEnded(entries: Iterable<KvEntry>): Promise<boolean> {
    const { endedLocks, service } = this.#options;
    const locked = [...entries].flatMap(({ key, holder }) => (holder === undefined ? [] : [{ key, ...holder }]));
    if (locked.length === 0) return false;
    const wanted = new Set(locked.map(({ session }) => sessionKey(session)));
    const found = new Set((await readKeys(service, [...wanted])).rows.map(({ key }) => key));
    const ended = locked.filter(({ session }) => !found.has(sessionKey(session)));
    await Promise.all(ended.map(({ key, session }) => endedLocks.free(key, session)));
    return ended.length > 0;
  }

  #shared(name: string, read: () => Promise<KvEntries>): Promise<KvEntries> {
    let planned = this.#planned.get(name);
    if (planned === undefined) {
      planned = new Promise((resolve, reject) => {
        this.#options.clock.atTurnEnd(() => {
          this.#planned.delete(name);
          read().then(resolve, reject);
        });
      });
      this.#planned.set(name, planned);
    }
    return planned;
  }
}

function isTree(verb: KvOperation['verb']): boolean {
  return verb === 'get-tree' || verb === 'delete-tree';
}

function withRevision(outcome: KvOutcome, revision: number): KvOutcome {
  const settle = (index: number): number => (index === pendingIndex ? revision : index);
  const results = outcome.results.map(({ entry, ...result }) => ({
    ...result,
    entry: { ...entry, createIndex: settle(entry.createIndex), modifyIndex: settle(entry.modifyIndex) },
  }));
  return { ...outcome, results, revision };
}
