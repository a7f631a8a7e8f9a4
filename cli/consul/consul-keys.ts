// Reads all of Consul's keys in one answer of its leader, so that they are those of one moment.

import * as v from 'valibot';
import { type ConsulAnswer, type ConsulApi, ConsulError } from '../../common/consul/consul-api.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import type { KvContent } from '../../registry/records/kv/kv-entry.ts';

/** What Consul's JSON has in place of a byte that is not UTF-8. */
const replacement = '\ufffd';
const nameChecksMax = 1000;

export interface ConsulKey extends KvContent {
  /** In latin1. */
  readonly key: string;
  readonly modifyIndex: bigint;
  /** The session that locks it. `holder` is always undefined. */
  readonly session: string | undefined;
}

export interface ConsulKeys {
  readonly keys: readonly ConsulKey[];
  /** Keys whose true names Consul cannot tell. They are not in `keys`. */
  readonly misnamed: readonly ConsulKey[];
  /** That of the last write or deletion of any key. */
  readonly index: number;
}

const listedKeySchema = v.object({
  Key: v.string(),
  Value: v.nullable(v.string()),
  Flags: v.union([v.number(), v.bigint()]),
  LockIndex: v.union([v.number(), v.bigint()]),
  ModifyIndex: v.union([v.number(), v.bigint()]),
  Session: field.optionalString,
});
type ListedKey = field.Value<typeof listedKeySchema>;

/** Rejects if Consul says that it has left some out. */
export async function readConsulKeys(consul: ConsulApi): Promise<ConsulKeys> {
  const keys: ConsulKey[] = [];
  const misnamed: ConsulKey[] = [];
  let checks = 0;
  const { all, index } = await list(consul);
  for (const listed of all) {
    const isTrue = !listed.Key.includes(replacement) || (++checks <= nameChecksMax && (await exists(consul, listed)));
    (isTrue ? keys : misnamed).push(keyOf(listed));
  }
  return { keys, misnamed, index };
}

/** Consul tells the index also to a token that may read no key, unless lists need a right of their own. */
export function readKeysIndex(consul: ConsulApi): Promise<Pick<ConsulAnswer, 'index' | 'isFiltered'>> {
  return consul.request({ path: 'kv/?keys&consistent' }).catch((error: unknown) => {
    if (error instanceof ConsulError && error.status === 403) return { index: -1, isFiltered: true };
    return noKeys(error);
  });
}

function noKeys(error: unknown): Omit<ConsulAnswer, 'chars'> {
  if (!(error instanceof ConsulError) || error.status !== 404) throw error;
  return { value: [], index: error.index, isFiltered: error.isFiltered };
}

/** The nodes of the sessions that the token may read, by id. */
export async function sessionNodes(consul: ConsulApi): Promise<ReadonlyMap<string, string>> {
  const { value } = await consul.request({ path: 'session/list' });
  const sessions = expected(v.array(v.object({ ID: v.string(), Node: v.string() })), value ?? [], 'a list of sessions');
  return new Map(sessions.map(({ ID, Node }) => [ID, Node]));
}

/** In a transaction that only reads, because Consul refuses a path with a control character. */
async function exists(consul: ConsulApi, { Key, ModifyIndex }: ListedKey): Promise<boolean> {
  const body = [{ KV: { Verb: 'check-index', Key, Index: Number(ModifyIndex) } }];
  try {
    await consul.request({ method: 'PUT', path: 'txn?consistent', body });
    return true;
  } catch (error) {
    if (error instanceof ConsulError && error.status === 409) return false;
    throw error;
  }
}

async function list(consul: ConsulApi): Promise<{ all: readonly ListedKey[]; index: number }> {
  const path = 'kv/?recurse&consistent';
  const { index, isFiltered, value } = await consul.request({ path, isExact: true }).catch(noKeys);
  if (isFiltered)
    throw new Error('the token may not read all keys; it needs key_prefix "" { policy = "read" } and no deny');
  return { all: expected(v.array(listedKeySchema), value, 'a list of keys'), index };
}

function keyOf({ Flags, Key, LockIndex, ModifyIndex, Session, Value }: ListedKey): ConsulKey {
  return {
    key: Buffer.from(Key).toString('latin1'),
    value: Buffer.from(Value ?? '', 'base64'),
    flags: BigInt(Flags),
    // Clients use it to order the holders of a lock, so it must not start again.
    lockIndex: Number(LockIndex),
    holder: undefined,
    modifyIndex: BigInt(ModifyIndex),
    session: Session || undefined,
  };
}
