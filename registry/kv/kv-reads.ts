// Reads keys and prefixes at one revision, in pieces that neither the cluster nor this process has
// to fear.

import { type OutgoingCall, outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { folderOf, foldingMetadata } from '../../common/wire/api/folded-range.ts';
import {
  type KeyValue,
  RangeRequest,
  type RangeResponse,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { type KvEntry, readStoredValue } from '../records/kv/kv-entry.ts';
import { kvRecords } from '../records/kv/kv-records.ts';

export const callTimeoutMs = 5000;
/** Options for a write that may go to a second member if the first does not answer. */
export const repeatableCall = { timeoutMs: callTimeoutMs, isRepeatable: true } as const;
/** etcd's default --max-txn-ops is 128. */
const keysPerCall = 100;
const firstPageKeys = 64;
/** A core node sends so many straight from its index, and their objects here die young. */
const pageKeysMax = 1_000;
const pageOctets = 8 * 1024 * 1024;
/** The size of all values and keys in one answer. */
export const treeOctetsMax = 128 * 1024 * 1024;

/** The stored form of a row: keys in latin1. */
export interface StoredRow {
  readonly key: string;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface Rows {
  readonly rows: readonly StoredRow[];
  /** At which they were read. */
  readonly revision: number;
}

/** How a client wants to read. */
export interface ReadOptions {
  /** Any member may answer from what it has, also without a majority. */
  readonly isStale?: boolean;
  /** The client has left: the call in progress is cancelled, and no other follows. */
  readonly signal?: AbortSignal | undefined;
}

export class TreeTooLargeError extends Error {
  override readonly name = 'TreeTooLargeError';
}

/** Reads the keys that exist among these; by default, with every acknowledged write. */
export async function readKeys(
  service: Service,
  keys: readonly string[],
  { revision = 0, ...reading }: ReadOptions & { readonly revision?: number } = {},
): Promise<Rows> {
  const rows: StoredRow[] = [];
  let at = revision;
  for (let start = 0; start < keys.length; start += keysPerCall) {
    const ranges = keys
      .slice(start, start + keysPerCall)
      .map((key) => RangeRequest.create({ key: Buffer.from(key, 'latin1'), revision: at }));
    const answers =
      ranges.length === 1 ? [await range(service, ranges[0]!, reading)] : await rangesAtOnce(service, ranges, reading);
    for (const { kvs, header } of answers) {
      rows.push(...kvs.map(rowOf));
      if (at === 0) at = header?.revision ?? 0;
    }
  }
  return { rows, revision: at };
}

export interface TreeOptions extends ReadOptions {
  /** The values are empty. */
  readonly keysOnly?: boolean;
  readonly revision?: number;
  /** With `keysOnly`: of the keys that have this after the prefix, only those that `foldingMetadata` names are needed. */
  readonly separator?: string;
}

/** Reads a prefix, ordered by key. Rejects with a TreeTooLargeError. */
export async function readTree(service: Service, prefix: string, options: TreeOptions = {}): Promise<Rows> {
  const rows: StoredRow[] = [];
  return { rows, revision: await eachPage(service, prefix, options, (page) => rows.push(...page.map(rowOf))) };
}

/** Like `readTree`, for a caller that keeps less than the rows. Resolves with the revision. */
export async function eachPage(
  service: Service,
  prefix: string,
  { keysOnly = false, revision = 0, separator = '', ...reading }: TreeOptions,
  visit: (page: readonly KeyValue[]) => void,
): Promise<number> {
  const metadata = separator === '' ? undefined : foldingMetadata({ from: prefix.length, separator });
  const { key, rangeEnd } = prefixRange(Buffer.from(prefix, 'latin1'));
  let [count, octets] = [0, 0];
  let at = revision;
  let from = key;
  let limit = keysOnly ? pageKeysMax : firstPageKeys;
  for (;;) {
    const request = RangeRequest.create({ key: from, rangeEnd, revision: at, limit, keysOnly });
    const page = await range(service, request, reading, metadata);
    if (at === 0) at = page.header?.revision ?? 0;
    visit(page.kvs);
    count += page.kvs.length;
    for (const { key, value } of page.kvs) octets += key.length + value.length;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return at;
    if (octets > treeOctetsMax) {
      throw new TreeTooLargeError(`the answer has more than ${treeOctetsMax / 1024 / 1024} MiB; use a longer prefix`);
    }
    // The successor of a key in byte order is the key itself plus a zero byte.
    from = Buffer.concat([last.key, Buffer.of(0)]);
    limit = Math.min(pageKeysMax, Math.max(1, Math.floor((pageOctets * count) / octets)));
  }
}

export async function countTree(service: Service, prefix: string): Promise<number> {
  const tree = prefixRange(Buffer.from(prefix, 'latin1'));
  return (await range(service, RangeRequest.create({ ...tree, countOnly: true }), {})).count;
}

export function entryOf(stored: StoredRow | KeyValue): KvEntry {
  const { createRevision: createIndex, modRevision: modifyIndex } = stored;
  const { flags, holder, lockIndex, value } = readStoredValue(stored.value);
  // Written out, because spreading takes ten times as long, for each key of a tree.
  return { key: entryKeyOf(stored), value, flags, lockIndex, holder, createIndex, modifyIndex };
}

/** The key as Consul's clients name it, in latin1. */
export function entryKeyOf({ key }: StoredRow | KeyValue): string {
  return typeof key === 'string' ? kvRecords.nameOf(key) : key.toString('latin1', kvRecords.prefix.length);
}

async function rangesAtOnce(
  service: Service,
  ranges: readonly RangeRequest[],
  { isStale = false, signal }: ReadOptions,
): Promise<readonly RangeResponse[]> {
  const success = ranges.map((each) => get({ ...each, serializable: isStale }));
  const { header, responses } = await until(signal, (call) => service.txn(TxnRequest.create({ success }), call));
  // Only the answer as a whole has a header with the revision.
  return responses.map(({ responseRange }) => ({ ...responseRange!, header }));
}

async function range(
  service: Service,
  request: RangeRequest,
  reading: ReadOptions,
  metadata?: Call['metadata'],
): Promise<RangeResponse> {
  // etcd's grpc-proxy answers a serializable range from a cache of any age, but no transaction.
  if (reading.isStale) return (await rangesAtOnce(service, [request], reading))[0]!;
  return until(reading.signal, (call) => service.range(request, call), metadata);
}

async function until<T>(
  signal: AbortSignal | undefined,
  send: (call: OutgoingCall) => MaybePromise<T>,
  metadata?: Call['metadata'],
): Promise<T> {
  signal?.throwIfAborted();
  const call = outgoingCall({ timeoutMs: callTimeoutMs, metadata });
  const cancel = (): void => call.cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return await send(call);
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

function rowOf({ createRevision, key, lease, modRevision, value, version }: KeyValue): StoredRow {
  return { key: key.toString('latin1'), value, createRevision, modRevision, version, lease };
}

/** Cuts each key after the first `separator` that follows `prefix`. It gets them in order, and gives each name once. */
export function levelNames(prefix: string, separator: string): (key: string) => string | undefined {
  let last: string | undefined;
  return (key) => {
    const name = separator === '' ? key : (folderOf(key, { from: prefix.length, separator }) ?? key);
    if (name === last) return undefined;
    last = name;
    return name;
  };
}
