// Reads and changes the key-value pairs of Consul's clients. A change reads what it concerns,
// decides in memory (registry/kv), and is written in one transaction that fails if any of it
// has changed since; then it starts again. So every change is atomic, through any agent, and a lock
// never has two holders.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { TxnResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { noParts, remove } from '../../common/wire/api/txn.ts';
import { type Change, changeRequest, partsMax, stateAtWrite } from '../../registry/kv/change-request.ts';
import { type ChangeBasis, KeepingWrites } from '../../registry/kv/keeping-writes.ts';
import { eachPage, entryOf, type ReadOptions, readKeys, readTree } from '../../registry/kv/kv-reads.ts';
import {
  isReadOperation,
  isTree,
  type KvOperation,
  type KvOutcome,
  type KvState,
  pendingIndex,
  runOperations,
} from '../../registry/kv/run-operations.ts';
import type { KvEntry, LockHolder } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, delayKey, keyBytes, sessionKey } from '../../registry/records/kv/kv-records.ts';
import { restoreDroppedLocks } from './dropped-locks.ts';
import type { EndedLocks } from './ended-locks.ts';
import type { RecentDeletions } from './recent-deletions.ts';
import { holderOf, readSession, type Session } from './session.ts';
import { type TreeAnswer, TreeListing, type TreeQuestion } from './tree-listing.ts';

/** Attempts to change keys that other clients write all the time. */
const attemptsMax = 100;
const pauseMsMax = 20;
/** How often a read starts again because it has found locks of sessions that have ended. */
const readsMax = 10;

const endingLocks = 'sessions that lock these keys end all the time';

export class KvLimitError extends Error {
  override readonly name = 'KvLimitError';
}

export interface KvStoreOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly endedLocks: EndedLocks;
  /** Gets the deletions of this agent before their clients get an answer. */
  readonly deletions: RecentDeletions;
  /** Gets the session of each lock that is read, and the revision at which it existed. */
  readonly onSession: (session: Session, revision: number) => void;
  /** A session that existed at this revision asks for a lock. */
  readonly onLocking: (revision: number) => void;
}

export interface KvEntries {
  readonly entries: readonly KvEntry[];
  /** At which they were read. */
  readonly revision: number;
  /** The sessions whose locks are left out although they are still stored. */
  readonly ended?: readonly string[];
}

export type KvTree = TreeAnswer & Omit<KvEntries, 'entries'>;

type Read<T> = (reading: ReadOptions) => Promise<T | undefined>;

interface ReadState extends KvState, ChangeBasis {
  readonly leases: ReadonlyMap<string, bigint>;
}

/** A read that several requests share. It ends when all their clients have left. */
interface PlannedRead {
  readonly answer: Promise<unknown>;
  readonly unwanted: AbortController;
  clients: number;
}

export class KvStore {
  readonly #options: KvStoreOptions;
  readonly #writes: KeepingWrites;
  /** Reads that have not begun. Requests that arrive in the same turn share them. */
  readonly #planned = new Map<string, PlannedRead>();
  readonly #turns = new KeyTurns();

  constructor(options: KvStoreOptions) {
    this.#options = options;
    this.#writes = new KeepingWrites(options);
  }

  /** By default, with every write that was acknowledged before. Keys are in latin1. */
  key(key: string, reading: ReadOptions = {}): Promise<KvEntries> {
    return this.#shared(`key ${key}`, reading, async (shared) => {
      const { revision, rows } = await readKeys(this.#options.service, [dataKey(key)], shared);
      const settled = await this.#withoutEnded(rows.map(entryOf), shared);
      return settled && { ...settled, revision };
    });
  }

  /** Rejects with a TreeTooLargeError. */
  tree(question: TreeQuestion, reading: ReadOptions = {}): Promise<KvTree> {
    const { isPretty, prefix, reader, separator } = question;
    // A folder is listed if the client may see any of its keys, so folders are skipped only if it sees all.
    const asked = { keysOnly: separator !== undefined, separator: (reader === undefined && separator) || '' };
    return this.#shared(JSON.stringify([prefix, separator, isPretty, reader?.name]), reading, async (shared) => {
      const listing = new TreeListing(question);
      const options = { ...shared, ...asked };
      const revision = await eachPage(this.#options.service, dataKey(prefix), options, (page) => listing.add(page));
      const settled = await this.#withoutEnded(listing.locked, shared);
      return settled && { ...listing.answer(settled.entries), ended: settled.ended ?? [], revision };
    });
  }

  /**
   * Rejects with a KvLimitError, or with the error of the cluster if nobody knows the outcome. Only
   * operations that change nothing may read stale data.
   */
  async run(operations: readonly KvOperation[], reading: ReadOptions = {}): Promise<KvOutcome> {
    const [only] = operations;
    if (operations.length === 1 && only?.verb === 'delete-tree') return this.#deleteTree(only.key);
    // A client need not wait for the answer to a change, so only the retries end with it.
    const outcome =
      (await this.attempt(operations, noParts, operations.every(isReadOperation) ? reading : {})) ??
      (await this.attempt(operations, noParts, reading, { isContended: true }));
    const keys = operations.map(({ key }) => key);
    return outcome ?? this.#turns.run(keys, () => this.#retry(operations, reading));
  }

  #retry(operations: readonly KvOperation[], reading: ReadOptions): Promise<KvOutcome> {
    const { clock, random } = this.#options;
    // Agents that wait for each other must not meet again.
    const pause = (attempt: number) => sleep(clock, random.next() * Math.min(attempt, pauseMsMax));
    const exhausted = (): Error => new KvLimitError('other clients write these keys all the time; nothing was changed');
    return retryOnConflict({ attemptsMax, exhausted, pause }, () =>
      this.attempt(operations, noParts, reading, { isContended: true }),
    );
  }

  /**
   * Tries the operations once, in one transaction with changes of others (`more`). Resolves with undefined if
   * something was changed at the same time. With `isContended`, a new value of a key that is only overwritten
   * does not count.
   */
  async attempt(
    operations: readonly KvOperation[],
    more = noParts,
    reading: ReadOptions = {},
    { isContended = false }: { readonly isContended?: boolean } = {},
  ): Promise<KvOutcome | undefined> {
    const state = await this.#read(operations, reading);
    if (state.sessions.size > 0) this.#options.onLocking(state.revision);
    const outcome = { ...runOperations(state, operations), readAt: state.revision };
    if (outcome.failures.length > 0 || outcome.changes.size + more.success.length === 0) return outcome;
    const change = { state, operations, changes: outcome.changes, more };
    const response = await this.#write(change, isContended);
    if (response === undefined) return undefined;
    const hasListed = operations.some(({ verb }) => verb === 'get-tree');
    const { results } = hasListed ? runOperations(stateAtWrite(change, response.responses), operations) : outcome;
    return withRevision({ ...outcome, results }, response.header?.revision ?? 0);
  }

  /** Reads only the parts of the tree whose values are kept. */
  async #deleteTree(prefix: string): Promise<KvOutcome> {
    // The deletion must not be repeated, so a read finds a member that answers.
    const basis = await this.#writes.read([sessionKey('')]);
    const change = { compare: [], success: [remove(prefixRange(keyBytes(dataKey(prefix))))] };
    const { header, responses } = await this.#writes.commit(change, basis, { changes: new Map(), trees: [prefix] });
    const deleted = responses[0]?.responseDeleteRange?.deleted ?? 0;
    if (deleted > 0) this.#options.deletions.tree(dataKey(prefix), header?.revision ?? 0);
    return { results: [], failures: [], changes: new Map() };
  }

  async #read(operations: readonly KvOperation[], reading: ReadOptions): Promise<ReadState> {
    const { service } = this.#options;
    const named = new Set(operations.filter(({ verb }) => !isTree(verb)).map(({ key }) => key));
    const locking = operations.filter(({ verb, session }) => verb === 'lock' && session !== '');
    const sessions = new Set(locking.map(({ session }) => sessionKey(session)));
    const delays = new Set(locking.map(({ key }) => delayKey(key)));
    const keys = [...[...named].map(dataKey), ...sessions, ...delays];
    for (let reads = 0; reads < readsMax; reads++) {
      let { chosen, rows, revision }: ChangeBasis = operations.every(isReadOperation)
        ? { ...(await readKeys(service, keys, reading)), chosen: [] }
        : await this.#writes.read(keys, reading);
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
      for (const { verb, key } of operations) {
        if (!isTree(verb)) continue;
        const tree = await readTree(service, dataKey(key), { ...reading, revision });
        [rows, revision] = [rows.concat(tree.rows), tree.revision];
        for (const entry of tree.rows.map(entryOf)) entries.set(entry.key, entry);
      }
      const wanted = operations.flatMap(
        ({ verb, key }) => ((verb === 'lock' || verb === 'unlock') && entries.get(key)) || [],
      );
      if (await restoreDroppedLocks(service, wanted)) continue;
      const settled = await this.#withoutEnded([...entries.values()], reading, operations);
      if (settled === undefined) continue;
      const byKey = new Map(settled.entries.map((entry) => [entry.key, entry]));
      return { entries: byKey, sessions: holders, leases, delayed, revision, rows, chosen };
    }
    throw new Error(endingLocks);
  }

  /** Resolves with undefined if the change was refused because something has changed since. */
  async #write(change: Change & { readonly state: ReadState }, isContended: boolean): Promise<TxnResponse | undefined> {
    const { changes, state } = change;
    const request = changeRequest(change, isContended);
    if (request === undefined) {
      throw new KvLimitError(
        `the transaction needs more than ${partsMax} conditions or changes in the cluster; ` +
          'use fewer operations, above all with lock and unlock',
      );
    }
    const { deletions } = this.#options;
    try {
      const response = await this.#writes.commit(request, state, { ...request, changes });
      if (!response.succeeded) return undefined;
      const revision = response.header?.revision ?? 0;
      for (const [key, entry] of changes) if (entry === undefined) deletions.key(dataKey(key), revision);
      return response;
    } catch (error) {
      if (isApiError(error, 'leaseNotFound')) return undefined;
      throw error;
    }
  }

  /**
   * Frees the locks of sessions that have ended; if there were any, resolves with undefined. A stale
   * read cannot write, and neither can one from a full store, so they get the entries as they will be.
   */
  async #withoutEnded(
    entries: readonly KvEntry[],
    reading: ReadOptions,
    operations: readonly KvOperation[] = [],
  ): Promise<Omit<KvEntries, 'revision'> | undefined> {
    const { endedLocks, onSession, service } = this.#options;
    const wanted = new Set(entries.filter(({ holder }) => holder).map(({ holder }) => sessionKey(holder!.session)));
    if (wanted.size === 0) return { entries };
    const { revision, rows } = await readKeys(service, [...wanted], reading);
    for (const row of rows) onSession(readSession(row), revision);
    const found = new Set(rows.map(({ key }) => key));
    if (found.size === wanted.size) return { entries };
    const hasEnded = ({ holder }: KvEntry): boolean => holder !== undefined && !found.has(sessionKey(holder.session));
    const changes = operations.filter((operation) => !isReadOperation(operation));
    if (!reading.isStale) {
      const freed = entries.filter(hasEnded).map(({ key, holder }) => endedLocks.free(key, holder!.session));
      if ((await Promise.all(freed)).every(Boolean)) return undefined;
      // If room were made now, a write would skip the lock delay.
      if (changes.some(({ verb }) => !verb.startsWith('delete'))) throw apiError('noSpace');
    }
    // A deletion must find the key as it is stored.
    const kept = entries.filter(
      (entry) => !hasEnded(entry) || entry.holder?.behavior !== 'delete' || changes.length > 0,
    );
    return {
      entries: kept.map((entry) => (hasEnded(entry) ? { ...entry, holder: undefined } : entry)),
      ended: [...new Set(entries.filter(hasEnded).map(({ holder }) => holder!.session))],
    };
  }

  /** `read` resolves with undefined if it has freed locks, and is then repeated. `subject` determines its type. */
  async #shared<T>(subject: string, { isStale = false, signal }: ReadOptions, read: Read<T>): Promise<T> {
    signal?.throwIfAborted();
    const name = `${isStale} ${subject}`;
    const planned = this.#planned.get(name) ?? this.#plan(name, isStale, read);
    const leave = (): void => {
      if (--planned.clients > 0) return;
      if (this.#planned.get(name) === planned) this.#planned.delete(name);
      planned.unwanted.abort();
    };
    planned.clients++;
    signal?.addEventListener('abort', leave);
    try {
      return (await planned.answer) as T;
    } finally {
      signal?.removeEventListener('abort', leave);
    }
  }

  #plan(name: string, isStale: boolean, read: Read<unknown>): PlannedRead {
    const unwanted = new AbortController();
    const answer = new Promise((resolve, reject) => {
      this.#options.clock.atTurnEnd(() => {
        if (this.#planned.get(name) === planned) this.#planned.delete(name);
        untilSettled(read, { isStale, signal: unwanted.signal }).then(resolve, reject);
      });
    });
    const planned: PlannedRead = { answer, unwanted, clients: 0 };
    this.#planned.set(name, planned);
    return planned;
  }
}

/** Reads until no key is locked by a session that has ended. */
async function untilSettled<T>(read: Read<T>, reading: ReadOptions): Promise<T> {
  for (let reads = 0; reads < readsMax; reads++) {
    const answer = await read(reading);
    if (answer !== undefined) return answer;
  }
  throw new Error(endingLocks);
}

function withRevision(outcome: KvOutcome, revision: number): KvOutcome {
  const settle = (index: number): number => (index === pendingIndex ? revision : index);
  const results = outcome.results.map(({ entry, ...result }) => ({
    ...result,
    entry: { ...entry, createIndex: settle(entry.createIndex), modifyIndex: settle(entry.modifyIndex) },
  }));
  return { ...outcome, results, revision };
}

/**
 * Runs changes of the same key one at a time, so that each of them succeeds in the end. Changes of other keys do not
 * wait for them.
 */
class KeyTurns {
  /** The end of the last change that has asked for each key. These promises never reject. */
  readonly #last = new Map<string, Promise<unknown>>();

  async run<T>(keys: readonly string[], change: () => Promise<T>): Promise<T> {
    const outcome = Promise.all(keys.map((key) => this.#last.get(key))).then(change);
    // The caller gets the error; the next change begins anyway.
    const ended = outcome.catch(() => {});
    for (const key of keys) this.#last.set(key, ended);
    await ended;
    for (const key of keys) if (this.#last.get(key) === ended) this.#last.delete(key);
    return outcome;
  }
}
