// Reads keys for the page: one level of the tree at a time, and single keys with their earlier
// values and their lease. Every request has a limited number of calls, whatever the store contains.

import { prefixRange } from '../common/client/prefix-range.ts';
import type { Call } from '../common/wire/api/call.ts';
import {
  type KeyValue,
  LeaseTimeToLiveRequest,
  RangeRequest,
  type RangeResponse,
} from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { KeyDetails, KeyEntry, KeyLevel, KeyValueText, LeaseDetails } from './key-messages.ts';

/** The cluster as one client may use it. */
export interface KeyAccess {
  readonly service: Pick<Service, 'range' | 'leaseTimeToLive'>;
  /** A new call with the client's credentials. */
  call(): Call;
}

/** A level with more entries is read in several parts. */
const entriesMax = 200;
/** Each call skips at least one folder. */
const callsMax = 250;
const keysPerCall = 100;
const earlierMax = 10;
const valueBytesMax = 64 * 1024;
const earlierBytesMax = 16 * 1024;
const dumpBytesMax = 1024;
const leaseKeysMax = 50;
const slash = 0x2f;
/** Stands for the end of all keys. */
const noEnd: Buffer = Buffer.of(0);

/** `after`: the end of the part that the page already has; empty at the start. */
export async function readLevel(access: KeyAccess, prefix: Buffer, after: Buffer): Promise<KeyLevel> {
  const { key: first, rangeEnd } = prefixRange(prefix);
  const entries: KeyEntry[] = [];
  // Never before the level: the client may not be allowed to see more.
  let from: Buffer = after.compare(first) < 0 ? first : after;
  for (let calls = 0; calls < callsMax; calls++) {
    const request = RangeRequest.create({ key: from, rangeEnd, keysOnly: true, limit: keysPerCall });
    const { kvs, more } = await access.service.range(request, access.call());
    for (const { key } of kvs) {
      // A key in a folder that is listed already.
      if (key.compare(from) < 0) continue;
      if (entries.length === entriesMax) return { entries, next: from.toString('base64url') };
      const entry = entryOf(key, prefix.length);
      entries.push({ name: entry.own.toString(), key: entry.whole.toString('base64url'), isFolder: entry.isFolder });
      from = entry.isFolder ? prefixRange(entry.whole).rangeEnd : Buffer.concat([key, Buffer.of(0)]);
    }
    const isLast = !more || (!rangeEnd.equals(noEnd) && from.compare(rangeEnd) >= 0);
    if (isLast) return { entries };
  }
  return { entries, next: from.toString('base64url') };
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

/** Returns undefined if the key does not exist. */
export async function readKey(access: KeyAccess, key: Buffer): Promise<KeyDetails | undefined> {
  const [current] = await valueAt(access, key, 0).then(({ kvs }) => kvs);
  if (current === undefined) return undefined;
  const earlier: KeyValueText[] = [];
  for (let kv: KeyValue | undefined = current; kv !== undefined && kv.version > 1 && earlier.length < earlierMax; ) {
    // History before the last compaction cannot be read.
    const answer: RangeResponse | undefined = await valueAt(access, key, kv.modRevision - 1).catch(() => undefined);
    kv = answer?.kvs[0];
    if (kv !== undefined) earlier.push(textOf(kv, earlierBytesMax));
  }
  return {
    name: key.toString(),
    createRevision: current.createRevision,
    ...textOf(current, valueBytesMax),
    ...(current.lease === 0n ? {} : { lease: await leaseOf(access, current.lease) }),
    earlier,
  };
}

async function valueAt({ service, call }: KeyAccess, key: Buffer, revision: number): Promise<RangeResponse> {
  return service.range(RangeRequest.create({ key, revision }), call());
}

function textOf({ value, version, modRevision }: KeyValue, bytesMax: number): KeyValueText {
  const isText = isUtf8Text(value);
  const shown = isText ? value.subarray(0, bytesMax).toString() : dump(value.subarray(0, dumpBytesMax));
  return { revision: modRevision, version, value: shown, isText, bytes: value.length };
}

function isUtf8Text(value: Buffer): boolean {
  return !value.includes(0) && Buffer.from(value.toString()).equals(value);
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

async function leaseOf({ service, call }: KeyAccess, lease: bigint): Promise<LeaseDetails> {
  const id = lease.toString(16);
  try {
    const { ttl, grantedTtl, keys } = await service.leaseTimeToLive(
      LeaseTimeToLiveRequest.create({ id: lease, keys: true }),
      call(),
    );
    return { id, ttl, grantedTtl, keys: keys.slice(0, leaseKeysMax).map(String), keysTotal: keys.length };
  } catch {
    // Somebody who may read the key may not read all keys of the lease.
    return { id, keys: [], keysTotal: 0 };
  }
}
