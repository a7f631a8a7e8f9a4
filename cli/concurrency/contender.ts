// Shared by lock and election, with the same layout as etcd's client library
// (client/v3/concurrency): each contender puts a key NAME/LEASE (the lease's id in hexadecimal)
// attached to its lease. The first-created key is the holder; each other contender waits until all
// keys created before its own are gone. All programs with this layout work together: a lock held by
// etcdctl blocks ours, and the reverse.

import { prefixRange } from '../../common/client/prefix-range.ts';
import {
  EventEventType,
  type KeyValue,
  RangeRequestSortOrder as Order,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  RangeRequestSortTarget as SortTarget,
  TxnRequest,
  type TxnResponse,
  type WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { createdAt, get, isUnchanged, putWith, remove } from '../../common/wire/api/txn.ts';
import { createWatchStream, type WatchRange } from '../etcd/watch-stream.ts';
import { printableBytes } from '../format/byte-text.ts';
import { hexId } from '../format/go-number.ts';
import type { Session } from '../session.ts';
import { holdLeftMs } from './hold.ts';

/** The prefix of all contenders' keys for a name. */
export function contenderPrefix(name: Buffer): Buffer {
  return Buffer.concat([name, Buffer.from('/')]);
}

export function contenderKey(prefix: Buffer, lease: bigint): Buffer {
  return Buffer.concat([prefix, Buffer.from(hexId(lease))]);
}

/** Has the end of the latest hold, from the start of its job on. */
export function holdKey(prefix: Buffer): Buffer {
  return Buffer.concat([prefix, Buffer.from('hold')]);
}

/** Finds the first-created key, which is the holder. */
export function firstCreated(prefix: Buffer): RangeRequest {
  return RangeRequest.create({
    ...prefixRange(prefix),
    limit: 1,
    sortOrder: Order.ASCEND,
    sortTarget: SortTarget.CREATE,
  });
}

export interface Candidacy {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly lease: bigint;
}

/**
 * Puts the contender's key if it does not exist, and reads it otherwise. `also` is executed in both
 * cases.
 */
export async function enter(session: Session, entry: Candidacy, also: readonly RequestOp[]): Promise<TxnResponse> {
  const request = TxnRequest.create({
    compare: [createdAt(entry.key, 0)],
    success: [putWith(entry), ...also],
    failure: [get(entry.key), ...also],
  });
  return await session.client.txn(request, session.call());
}

/** Deletes the key if it is still the one that was put. */
export async function leave(session: Session, key: Buffer, createRevision: number): Promise<void> {
  const request = TxnRequest.create({
    compare: [createdAt(key, createRevision)],
    success: [remove(key)],
  });
  await session.client.txn(request, session.call());
}

/** Resolves when no key under the prefix is left that was created before `createRevision`, and no hold. */
export async function untilFirst(
  session: Session,
  { prefix, createRevision, signal }: { prefix: Buffer; createRevision: number; signal: AbortSignal },
): Promise<void> {
  const lastBefore = RangeRequest.create({
    ...firstCreated(prefix),
    sortOrder: Order.DESCEND,
    maxCreateRevision: createRevision - 1,
  });
  const reads = TxnRequest.create({ success: [get(lastBefore), get(holdKey(prefix))] });
  for (;;) {
    const { header, responses } = await session.client.txn(reads, session.call());
    const [last, hold] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
    const obstacle = last ?? (hold && holdLeftMs(session.clock, hold.value) !== undefined ? hold : undefined);
    if (obstacle === undefined) return;
    const { key, modRevision, value } = obstacle;
    const leftMs = holdLeftMs(session.clock, value);
    if (leftMs === 0) {
      const removal = TxnRequest.create({ compare: [isUnchanged(key, modRevision)], success: [remove(key)] });
      await session.client.txn(removal, session.call());
      continue;
    }
    const over = new AbortController();
    const timer = leftMs === undefined ? undefined : session.clock.after(leftMs, () => over.abort());
    const watch = { range: keyFrom(key, (header?.revision ?? 0) + 1), signal: AbortSignal.any([signal, over.signal]) };
    // A put may turn the key into a hold.
    await watchUntil(session, watch, ({ events }) => events[0])
      .catch((error: unknown) => over.signal.aborted || Promise.reject(error))
      .finally(() => timer?.cancel());
  }
}

/** Resolves when the watched key is deleted. */
export async function untilDeleted(session: Session, watch: Watched): Promise<void> {
  await watchUntil(session, watch, ({ events }) =>
    events.some(({ type }) => type === EventEventType.DELETE) ? true : undefined,
  );
}

/** The range to watch one key. */
export function keyFrom(key: Buffer, startRevision: number): WatchRange {
  return { key, rangeEnd: Buffer.alloc(0), startRevision, prevKv: false, progressNotify: false };
}

export interface Sighting {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue;
}

/**
 * Prints the holder. Names and proposals come from other users, so control characters are made
 * harmless for terminals; the other formats are exact.
 */
export function showHolder({ printer, global }: Session, response: RangeResponse): void {
  const kvs = response.kvs.map((kv) => ({ ...kv, key: printableBytes(kv.key), value: printableBytes(kv.value) }));
  printer.get(printer.format === 'simple' && !global.hex ? { ...response, kvs } : response);
}

interface Watched {
  readonly range: WatchRange;
  readonly signal: AbortSignal;
}

/**
 * Resolves with the first result of `look` for a watch response. Rejects with the signal's reason,
 * or with the reason why the watch ended.
 */
export async function watchUntil<T>(
  session: Session,
  { range, signal }: Watched,
  look: (response: WatchResponse) => T | undefined,
): Promise<T> {
  signal.throwIfAborted();
  using stream = createWatchStream({ service: session.client, clock: session.clock, random: session.random });
  return await new Promise<T>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    stream.add(range, {
      response(response) {
        const found = look(response);
        if (found !== undefined) resolve(found);
      },
      ended: (reason) => reject(new Error(reason)),
    });
  });
}
