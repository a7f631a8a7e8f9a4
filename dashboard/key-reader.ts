// Reads keys for the page: one level of the tree at a time, and single keys with their earlier
// values and their lease. Every request has a limited number of calls, whatever the store contains.

import { isUtf8 } from 'node:buffer';
import { prefixRange } from '../common/client/prefix-range.ts';
import { type KeyValue, LeaseTimeToLiveRequest, RangeRequest } from '../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { editsOfKey } from './key-edits.ts';
import { earlierValues, storedAt } from './key-history.ts';
import type { CurrentValue, KeyDetails, KeyEntry, KeyLevel, KeyValueText, LeaseDetails } from './key-messages.ts';
import { nameText } from './key-name.ts';
import { contentOf, type KeyAccess, scopeOf } from './key-scope.ts';

/** A level with more entries is read in several parts. */
const entriesMax = 200;
/** Each call skips at least one folder, or keys that the client may not see. */
const callsMax = 250;
const keysPerCall = 100;
const hiddenKeysPerCall = 1_000;
const valueBytesMax = 64 * 1024;
const earlierBytesMax = 16 * 1024;
const dumpBytesMax = 1024;
const leaseKeysMax = 50;
const slash = 0x2f;
/** Stands for the end of all keys. */
const noEnd: Buffer = Buffer.of(0);

/**
 * `after`: the end of the part that the page already has; empty at the start. A folder is listed if
 * the client `sees` one of its keys.
 */
export async function readLevel(
  access: KeyAccess,
  prefix: Buffer,
  after: Buffer,
  sees: (key: Buffer) => boolean = () => true,
): Promise<KeyLevel> {
  const { key: first, rangeEnd } = prefixRange(prefix);
  const entries: KeyEntry[] = [];
  // Never before the level: the client may not be allowed to see more.
  let from: Buffer = after.compare(first) < 0 ? first : after;
  // Unlike `from`, it never follows from the name of a hidden key.
  let next = from;
  for (let calls = 0; calls < callsMax; calls++) {
    const limit = from === next ? keysPerCall : hiddenKeysPerCall;
    const request = RangeRequest.create({ key: from, rangeEnd, keysOnly: true, limit });
    const { kvs, more } = await access.service.range(request, access.call());
    for (const { key } of kvs) {
      // A key in a folder that is listed already.
      if (key.compare(from) < 0) continue;
      from = Buffer.concat([key, Buffer.of(0)]);
      if (!sees(key)) continue;
      if (entries.length === entriesMax) return { entries, next: next.toString('base64url') };
      const entry = entryOf(key, prefix.length);
      entries.push({ name: nameText(entry.own), key: entry.whole.toString('base64url'), isFolder: entry.isFolder });
      if (entry.isFolder) from = prefixRange(entry.whole).rangeEnd;
      next = from;
    }
    const isLast = !more || (!rangeEnd.equals(noEnd) && from.compare(rangeEnd) >= 0);
    if (isLast) return { entries };
  }
  if (entries.length > 0) return { entries, next: next.toString('base64url') };
  throw new ApiError(Status.RESOURCE_EXHAUSTED, 'too many keys here are hidden from you: go to a folder by its name');
}

/** `/rollcall/nodes/host-a` below nothing is in the folder `/rollcall/`. */
function entryOf(
  key: Buffer,
  start: number,
): { readonly own: Buffer; readonly whole: Buffer; readonly isFolder: boolean } {
  const end = key.indexOf(slash, start + 1) + 1;
  const isFolder = end > 0;
  const whole = isFolder ? key.subarray(0, end) : key;
  return { own: whole.subarray(start), whole, isFolder };
}

export interface KeyReading {
  /** Decides about the other keys of its lease. */
  readonly sees: (key: Buffer) => boolean;
  readonly nowMs: number;
  /** Otherwise, only the latest earlier values are read. */
  readonly wantsAll?: boolean;
}

export async function readKey(access: KeyAccess, key: Buffer, reading: KeyReading): Promise<KeyDetails> {
  const { nowMs, sees, wantsAll = false } = reading;
  const scope = scopeOf(key);
  const now = await storedAt(access, key, 0);
  const edits = await editsOfKey(access, key);
  const { values, ...ends } = await earlierValues(access, key, { now, edits, nowMs, wantsAll });
  return {
    scope,
    ...(now.kv === undefined ? {} : { current: await currentOf(access, now.kv, sees) }),
    earlier: values.map(({ kv, ...source }) => ({ ...textOf(kv, source.readAt, earlierBytesMax), ...source })),
    ...ends,
    edits,
  };
}

/** That of its last change; 0 if the key does not exist. */
export async function readRevision({ service, call }: KeyAccess, key: Buffer): Promise<number> {
  const { kvs } = await service.range(RangeRequest.create({ key, keysOnly: true }), call());
  return kvs[0]?.modRevision ?? 0;
}

async function currentOf(access: KeyAccess, kv: KeyValue, sees: KeyReading['sees']): Promise<CurrentValue> {
  const { flags, holder } = contentOf(kv);
  return {
    ...textOf(kv, kv.modRevision, valueBytesMax),
    createRevision: kv.createRevision,
    ...(kv.lease === 0n ? {} : { lease: await leaseOf(access, kv.lease, sees) }),
    ...(flags === 0n ? {} : { flags: String(flags) }),
    ...(holder === undefined ? {} : { lock: holder.behavior }),
  };
}

function textOf(kv: KeyValue, readAt: number, bytesMax: number): KeyValueText {
  const { value } = contentOf(kv);
  const isText = !value.includes(0) && isUtf8(value);
  const part = value.subarray(0, isText ? bytesMax : dumpBytesMax);
  return {
    revision: kv.modRevision,
    readAt,
    version: kv.version,
    value: isText ? part.toString() : dump(part),
    isText,
    isCut: part.length < value.length,
    bytes: value.length,
  };
}

/** Sixteen octets a line. */
function dump(value: Buffer): string {
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += 16) {
    lines.push(
      value
        .subarray(at, at + 16)
        .toString('hex')
        .replace(/../g, '$& ')
        .trimEnd(),
    );
  }
  return lines.join('\n');
}

async function leaseOf({ service, call }: KeyAccess, lease: bigint, sees: KeyReading['sees']): Promise<LeaseDetails> {
  const id = lease.toString(16);
  try {
    const { ttl, grantedTtl, keys } = await service.leaseTimeToLive(
      LeaseTimeToLiveRequest.create({ id: lease, keys: true }),
      call(),
    );
    const seen = keys.filter((key) => sees(key));
    return { id, ttl, grantedTtl, keys: seen.slice(0, leaseKeysMax).map(String), keysTotal: seen.length };
  } catch {
    // Somebody who may read the key may not read all keys of the lease.
    return { id, keys: [], keysTotal: 0 };
  }
}
