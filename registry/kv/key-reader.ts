// Reads single keys for the page, with their earlier values and their lease. Every request has a
// limited number of calls, whatever the store contains.

import { isUtf8 } from 'node:buffer';
import { type KeyValue, LeaseTimeToLiveRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { scopeOf } from '../records/key-owner.ts';
import { contentOf, type KeyAccess } from './key-access.ts';
import { editsOfKey } from './key-edits.ts';
import { earlierValues, storedAt } from './key-history.ts';
import type { CurrentValue, KeyDetails, KeyValueText, LeaseDetails } from './key-messages.ts';

const valueBytesMax = 64 * 1024;
const earlierBytesMax = 16 * 1024;
const dumpBytesMax = 1024;
const leaseKeysMax = 50;

export interface KeyReading {
  /** Decides about the other keys of its lease. */
  readonly sees: (key: Buffer) => boolean;
  readonly nowMs: number;
  /** Otherwise, only the latest earlier values are read. */
  readonly wantsAll?: boolean;
}

export async function readKey(access: KeyAccess, key: Buffer, reading: Partial<KeyReading> = {}): Promise<KeyDetails> {
  const { nowMs = 0, sees = () => true, wantsAll = false } = reading;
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
    const first = seen.slice(0, leaseKeysMax);
    const keyIds = first.every((key) => isUtf8(key)) ? {} : { keyIds: first.map((key) => key.toString('base64url')) };
    return { id, ttl, grantedTtl, keys: first.map(String), ...keyIds, keysTotal: seen.length };
  } catch {
    // Somebody who may read the key may not read all keys of the lease.
    return { id, keys: [], keysTotal: 0 };
  }
}
