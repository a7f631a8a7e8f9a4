// What Consul's KV operations mean. Pure: the state that they concern and the operations in, their
// results and the changes out. Operations of one transaction see the changes of those before them,
// and all of them run, so that the client learns of every failure. A single PUT or DELETE is a
// transaction of one.

import { compareText } from '../../common/runtime/compare-text.ts';
import { isSameContent, type KvContent, type KvEntry, type LockHolder } from '../records/kv/kv-entry.ts';

export const kvVerbs = [
  ...(['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'] as const),
  ...(['get', 'get-or-empty', 'get-tree', 'check-index', 'check-session', 'check-not-exists'] as const),
] as const;

export type KvVerb = (typeof kvVerbs)[number];

/** Fields that the verb does not use have no effect. */
export interface KvOperation {
  readonly verb: KvVerb;
  /** In latin1. A prefix for `get-tree` and `delete-tree`. */
  readonly key: string;
  readonly value: Buffer;
  readonly flags: bigint;
  /** The ModifyIndex that the client expects; 0 for a key that must be absent. */
  readonly index: bigint;
  /** The id of a session; may be empty. */
  readonly session: string;
}

export function isReadOperation({ verb }: KvOperation): boolean {
  return verb.startsWith('get') || verb.startsWith('check');
}

export function isTree(verb: KvVerb): boolean {
  return verb === 'get-tree' || verb === 'delete-tree';
}

/** The part of the store that some operations concern, at one revision. */
export interface KvState {
  readonly entries: ReadonlyMap<string, KvEntry>;
  /** The sessions that exist among those that the operations name. */
  readonly sessions: ReadonlyMap<string, LockHolder>;
  /** Keys whose lock delay is not over. */
  readonly delayed: ReadonlySet<string>;
}

/** In the place of the revision that the changes will get. */
export const pendingIndex = -1;

export interface KvResult {
  /** The position of the operation. */
  readonly operation: number;
  readonly entry: KvEntry;
  /** Results of writes and checks have no value. */
  readonly hasValue: boolean;
}

export interface KvFailure {
  /** The position of the operation. */
  readonly operation: number;
  readonly problem: string;
  /** The session does not exist, which is an error even where a lost race is not. */
  readonly isInvalidSession: boolean;
}

export interface KvOutcome {
  readonly results: readonly KvResult[];
  /** If there are any, nothing may change. */
  readonly failures: readonly KvFailure[];
  /** The new entry of each changed key; undefined if it is deleted. */
  readonly changes: ReadonlyMap<string, KvEntry | undefined>;
  /** The revision of the state; 0 if the operations needed none. */
  readonly readAt?: number;
  /** At which the changes were written. */
  readonly revision?: number;
}

type OwnResult = Omit<KvResult, 'operation'>;

export function runOperations(state: KvState, operations: readonly KvOperation[]): KvOutcome {
  const draft = new Draft(state);
  const results: KvResult[] = [];
  const failures: KvFailure[] = [];
  for (const [index, operation] of operations.entries()) {
    const outcome = draft.run(operation);
    if (typeof outcome === 'string') {
      const isInvalidSession = outcome.startsWith('invalid session') || outcome === missingSession;
      failures.push({ operation: index, problem: outcome, isInvalidSession });
    } else {
      results.push(...outcome.map((result) => ({ ...result, operation: index })));
    }
  }
  return { results, failures, changes: draft.changes };
}

const missingSession = 'missing session';

class Draft {
  readonly changes = new Map<string, KvEntry | undefined>();
  readonly #state: KvState;

  constructor(state: KvState) {
    this.#state = state;
  }

  /** Returns the results, or why the operation fails, in Consul's words. */
  run(operation: KvOperation): readonly OwnResult[] | string {
    const { verb, key, index, session } = operation;
    const entry = this.#entry(key);
    const name = quoted(key);
    switch (verb) {
      case 'set':
        return this.#set(operation, entry);
      case 'cas':
        return isAt(entry, index) ? this.#set(operation, entry) : `failed to set key ${name}, index is stale`;
      case 'lock':
        return this.#lock(operation, entry);
      case 'unlock':
        if (session === '') return missingSession;
        if (entry?.holder?.session !== session) {
          return `failed to unlock key ${name}, lock isn't held, or is held by another session`;
        }
        return this.#put(key, { ...operation, lockIndex: entry.lockIndex, holder: undefined }, entry);
      case 'delete':
        this.#delete(entry);
        return [];
      case 'delete-cas':
        if (entry !== undefined && !isAt(entry, index)) return `failed to delete key ${name}, index is stale`;
        this.#delete(entry);
        return [];
      case 'delete-tree':
        for (const each of this.#tree(key)) this.#delete(each);
        return [];
      case 'get':
        return entry === undefined ? `key ${name} doesn't exist` : [{ entry, hasValue: true }];
      case 'get-or-empty':
        return [{ entry: entry ?? emptyEntry(key), hasValue: true }];
      case 'get-tree':
        return this.#tree(key).map((each) => ({ entry: each, hasValue: true }));
      case 'check-index':
        if (entry === undefined) return `failed to check index, key ${name} doesn't exist`;
        if (isAt(entry, index)) return [{ entry, hasValue: false }];
        return `failed index check for key ${name}, current modify index ${entry.modifyIndex} != ${index}`;
      case 'check-session': {
        if (entry === undefined) return `failed to check session, key ${name} doesn't exist`;
        const holder = entry.holder?.session ?? '';
        if (holder === session) return [{ entry, hasValue: false }];
        return `failed session check for key ${name}, current session ${quoted(holder)} != ${quoted(session)}`;
      }
      case 'check-not-exists':
        return entry === undefined ? [] : `key ${name} exists`;
    }
  }

  /** Clients may write a locked key; the lock stays. */
  #set(operation: KvOperation, entry: KvEntry | undefined): readonly OwnResult[] {
    const { lockIndex = 0, holder } = entry ?? {};
    return this.#put(operation.key, { ...operation, lockIndex, holder }, entry);
  }

  #lock(operation: KvOperation, entry: KvEntry | undefined): readonly OwnResult[] | string {
    const { key, session } = operation;
    if (session === '') return missingSession;
    const holder = this.#state.sessions.get(session);
    if (holder === undefined) return `invalid session ${quoted(session)}`;
    if (entry?.holder?.session === session) return this.#set(operation, entry);
    if (entry?.holder !== undefined) return `failed to lock key ${quoted(key)}, lock is already held`;
    if (this.#state.delayed.has(key)) return `failed to lock key ${quoted(key)} due to lock delay`;
    return this.#put(key, { ...operation, lockIndex: (entry?.lockIndex ?? 0) + 1, holder }, entry);
  }

  #put(key: string, content: KvContent, before: KvEntry | undefined): readonly OwnResult[] {
    const { value, flags, lockIndex, holder } = content;
    if (before !== undefined && isSameContent(before, content)) return [{ entry: before, hasValue: false }];
    const createIndex = before?.createIndex ?? pendingIndex;
    const entry = { key, value, flags, lockIndex, holder, createIndex, modifyIndex: pendingIndex };
    this.changes.set(key, entry);
    return [{ entry, hasValue: false }];
  }

  #delete(entry: KvEntry | undefined): void {
    if (entry === undefined) return;
    if (this.#state.entries.has(entry.key)) this.changes.set(entry.key, undefined);
    else this.changes.delete(entry.key);
  }

  #entry(key: string): KvEntry | undefined {
    return this.changes.has(key) ? this.changes.get(key) : this.#state.entries.get(key);
  }

  /** In the order of the keys. */
  #tree(prefix: string): readonly KvEntry[] {
    const keys = new Set([...this.#state.entries.keys(), ...this.changes.keys()]);
    return [...keys]
      .filter((key) => key.startsWith(prefix))
      .sort(compareText) // as the store orders bytes
      .map((key) => this.#entry(key))
      .filter((entry) => entry !== undefined);
  }
}

function isAt(entry: KvEntry | undefined, index: bigint): boolean {
  return BigInt(entry?.modifyIndex ?? 0) === index;
}

function emptyEntry(key: string): KvEntry {
  const indexes = { createIndex: 0, modifyIndex: 0, lockIndex: 0 };
  return { key, value: Buffer.alloc(0), flags: 0n, holder: undefined, ...indexes };
}

function quoted(key: string): string {
  return JSON.stringify(Buffer.from(key, 'latin1').toString());
}
