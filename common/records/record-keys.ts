// Reads and writes the records below one prefix, or in one key, through etcd's API. A codec converts the values.
// registry/records/declaration.ts makes one of these for each kind of record that Rollcall stores.

import { type ConflictPolicy, retryOnConflict } from '../client/conflicts.ts';
import { outgoingCall } from '../client/outgoing-call.ts';
import { eachKey, type ReadPage } from '../client/pages.ts';
import { type KeyRange, prefixRange } from '../client/prefix-range.ts';
import { type FollowedKeys, type FollowKeysOptions, followKeys } from '../client/watch/follow-keys.ts';
import { objectIn, type Parsed } from '../runtime/json-in.ts';
import type { Call } from '../wire/api/call.ts';
import {
  DeleteRangeRequest,
  type KeyValue,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { isUnchanged, put, remove } from '../wire/api/txn.ts';

/** A cluster, and the way to call it: the call has the timeout and the credentials. */
export interface RecordStore<Method extends keyof Service = 'range'> {
  readonly service: Pick<Service, Method>;
  readonly call: () => Call;
}

/** A store whose calls have only a timeout. */
export function storeWithin<Client>(service: Client, timeoutMs: number): { service: Client; call: () => Call } {
  return { service, call: () => outgoingCall({ timeoutMs }) };
}

/**
 * What a value means that the codec cannot read.
 * - `absent`: the same as no key.
 * - `empty`: a record whose fields all have their defaults.
 * - `error`: nothing may be concluded from it, so reading it throws UnreadableRecord.
 */
export type Unreadable = 'absent' | 'empty' | 'error';

export interface RecordCodec<T, Meaning extends Unreadable = Unreadable> {
  /** `name` is the part of the key after the prefix. */
  read(value: Buffer | string, name: string): Parsed<T>;
  format(record: T): string;
  readonly unreadable: Meaning;
}

/** A record with its key, revisions and lease. */
export interface StoredRecord<T> extends KeyValue {
  /** The part of the key after the prefix. */
  readonly name: string;
  readonly record: T;
}

export type RecordOf<Keys extends { format(record: never): string }> = Parameters<Keys['format']>[0];

/** The fields that an update replaces. It removes those that are undefined. */
export type Patch<T> = { readonly [Name in keyof T]?: T[Name] | undefined };

export interface ListOptions extends Partial<Pick<RangeRequest, 'revision' | 'serializable'>> {
  /** Only the records whose names begin with this. */
  readonly below?: string;
  /** Only so many keys are read. */
  readonly limit?: number;
  /** The number of keys in one response, for large records. */
  readonly pageKeys?: number;
}

export interface FollowOptions extends Omit<FollowKeysOptions<never>, 'prefix' | 'isOneKey' | 'parse'> {}

export interface UpdateOptions extends Partial<ConflictPolicy> {
  /** The key gets a new revision even if its value stays the same. */
  readonly isAlwaysWritten?: boolean | undefined;
}

/** Its message is the problem. */
export class UnreadableRecord extends Error {
  override readonly name = 'UnreadableRecord';
}

/** An update would have written a value that nobody can read. Its message is the problem. */
export class InvalidUpdate extends Error {
  override readonly name = 'InvalidUpdate';
}

const updateAttemptsMax = 5;

export class RecordKeys<T, Meaning extends Unreadable = Unreadable> {
  /** `/rollcall/registry/leases/`. Without a slash at its end, it is the only key. */
  readonly prefix: string;
  readonly #codec: RecordCodec<T, Meaning>;
  readonly #suffix: string;

  /** `suffix` follows the name in each key. Such records are read one by one, by `get`. */
  constructor(prefix: string, codec: RecordCodec<T, Meaning>, suffix = '') {
    this.prefix = prefix;
    this.#codec = codec;
    this.#suffix = suffix;
  }

  get range(): KeyRange {
    return prefixRange(this.prefix);
  }

  // These five are properties, so they may be passed on as callbacks.
  readonly key = (name = ''): string => this.prefix + name + this.#suffix;

  /** The inverse of `key`. */
  readonly nameOf = (key: Buffer | string): string =>
    key.toString().slice(this.prefix.length, this.#suffix === '' ? undefined : -this.#suffix.length);

  /** The record, or why the value is none. */
  readonly read = (value: Buffer | string, name = ''): Parsed<T> => this.#codec.read(value, name);

  /** The record, or what the codec says that an unreadable value means. */
  readonly parse = (value: Buffer | string | undefined, name = ''): Meaning extends 'absent' ? T | undefined : T => {
    let parsed = this.read(value ?? '', name);
    if ('problem' in parsed && this.#codec.unreadable === 'empty') parsed = this.read('{}', name);
    if ('problem' in parsed && this.#codec.unreadable !== 'absent') throw new UnreadableRecord(parsed.problem);
    return ('value' in parsed ? parsed.value : undefined) as never;
  };

  readonly format: RecordCodec<T>['format'] = (record) => this.#codec.format(record);

  /** The key as it is stored, whether its value is readable or not. */
  async getRaw({ call, service }: RecordStore, name = '', options: ListOptions = {}): Promise<KeyValue | undefined> {
    return (await service.range(RangeRequest.create({ ...options, key: Buffer.from(this.key(name)) }), call())).kvs[0];
  }

  async get(store: RecordStore, name = '', options?: ListOptions): Promise<StoredRecord<T> | undefined> {
    const kv = await this.getRaw(store, name, options);
    return kv && this.#stored(kv);
  }

  /** In the order of their keys, and all at one revision. */
  async list(store: RecordStore, options: ListOptions = {}): Promise<StoredRecord<T>[]> {
    const all: StoredRecord<T>[] = [];
    await this.#each(store, options, (kv) => {
      const stored = this.#stored(kv);
      if (stored !== undefined) all.push(stored);
    });
    return all;
  }

  /** Like `list`, without keys and revisions. */
  async values(store: RecordStore, options?: ListOptions): Promise<T[]> {
    return (await this.list(store, options)).map(({ record }) => record);
  }

  /** The revision of the last change of each key, by name. It reads no values. */
  async revisions(store: RecordStore, options?: ListOptions): Promise<Map<string, number>> {
    const all = new Map<string, number>();
    await this.#each(store, { ...options, keysOnly: true }, (kv) => all.set(this.nameOf(kv.key), kv.modRevision));
    return all;
  }

  /** Keeps a map of the records up to date, by name. With `select`, the map has what that returns for each. */
  follow(options: FollowOptions): FollowedKeys<T>;
  follow<U>(options: FollowOptions, select: (stored: StoredRecord<T>) => U | undefined): FollowedKeys<U>;
  follow(options: FollowOptions, select = ({ record }: StoredRecord<T>): unknown => record): FollowedKeys<unknown> {
    const parse = (kv: KeyValue): unknown => {
      const stored = this.#stored(kv);
      return stored && select(stored);
    };
    return followKeys({ ...options, prefix: this.prefix, isOneKey: !this.prefix.endsWith('/'), parse });
  }

  /** Replaces the whole value. With a lease, the key ends when that does. */
  async put({ call, service }: RecordStore<'put'>, name: string, record: T, lease = 0n): Promise<void> {
    const [key, value] = [Buffer.from(this.key(name)), Buffer.from(this.format(record))];
    await service.put(PutRequest.create({ key, value, lease }), call());
  }

  /** Resolves with whether the key has existed. */
  async delete({ call, service }: RecordStore<'deleteRange'>, name = ''): Promise<boolean> {
    const request = DeleteRangeRequest.create({ key: Buffer.from(this.key(name)) });
    return (await service.deleteRange(request, call())).deleted > 0;
  }

  /**
   * Changes some fields of a JSON record without a lease. All other fields stay, also those of later releases, and
   * a record without fields is deleted. `patchOf` is called again if somebody else has written the key meanwhile.
   * It returns undefined to change nothing.
   */
  update(
    store: RecordStore<'range' | 'txn'>,
    name: string,
    patchOf: (stored: StoredRecord<T> | undefined) => Patch<T> | undefined,
    { isAlwaysWritten, ...policy }: UpdateOptions = {},
  ): Promise<{ readonly before: T | undefined; readonly after: T | undefined }> {
    const key = this.key(name);
    const exhausted = (): Error => new Error(`others keep changing ${key}`);
    return retryOnConflict({ attemptsMax: updateAttemptsMax, exhausted, ...policy }, async () => {
      const kv = await this.getRaw(store, name);
      const stored = kv && this.#stored(kv);
      const [before, patch] = [stored?.record, patchOf(stored)];
      if (patch === undefined) return { before, after: before };
      const value = JSON.stringify({ ...(stored && objectIn(stored.value)), ...patch });
      const parsed = value === '{}' ? { value: undefined } : this.read(value, name);
      if ('problem' in parsed) throw new InvalidUpdate(parsed.problem);
      const change = { before, after: parsed.value };
      if (change.after !== undefined && value === kv?.value.toString() && !isAlwaysWritten) return change;
      const success = [change.after === undefined ? remove(key) : put(key, value)];
      const request = TxnRequest.create({ compare: [isUnchanged(key, kv?.modRevision ?? 0)], success });
      return (await store.service.txn(request, store.call())).succeeded ? change : undefined;
    });
  }

  #stored(kv: KeyValue): StoredRecord<T> | undefined {
    const name = this.nameOf(kv.key);
    const record: T | undefined = this.parse(kv.value, name);
    return record === undefined ? undefined : { ...kv, name, record };
  }

  async #each(
    { call, service }: RecordStore,
    { below = '', limit, pageKeys, ...options }: ListOptions & { readonly keysOnly?: true },
    visit: (kv: KeyValue) => void,
  ): Promise<void> {
    const range = { ...prefixRange(this.prefix + below), ...options };
    const read: ReadPage = (request) => service.range(request, call());
    if (limit === undefined) await eachKey(read, { ...range, ...(pageKeys && { limit: pageKeys }) }, visit);
    else for (const kv of (await read(RangeRequest.create({ ...range, limit }))).kvs) visit(kv);
  }
}
