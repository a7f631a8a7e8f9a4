// Reads and writes Rollcall's side of a copy of Consul's keys. Each write fails if a client has written
// any key since the read or the write before it.

import { isApiError } from '../../common/wire/api/errors.ts';
import { type RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { isOlder, put, remove } from '../../common/wire/api/txn.ts';
import { entryOf, readKeys, readTree } from '../../registry/kv/kv-reads.ts';
import { storedValue } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, keyBytes, kvRecords, sessionKey, sessionRecords } from '../../registry/records/kv/kv-records.ts';
import { type KeysRecord, keysCopiedRecords, keysWrittenRecords } from '../../registry/records/sync/consul-bridge.ts';
import { batchesOf, type KeyChange, type StoredKeys } from './key-plan.ts';
import type { Bridge } from './mode.ts';

export interface StoredReading extends StoredKeys {
  readonly revision: number;
}

export interface SessionLock {
  readonly key: string;
  readonly session: string;
  readonly node: string | undefined;
}

export async function readStoredKeys({ node, session }: Bridge): Promise<StoredReading> {
  const [row] = (await readKeys(session.client, [keysWrittenRecords.key(node)])).rows;
  const { rows, revision } = await readTree(session.client, kvRecords.prefix);
  const record = keysCopiedRecords.parse(row?.value);
  return { entries: rows.map(entryOf), revision, written: record && { revision: row!.modRevision, keys: record.keys } };
}

/** A key still names a session that has ended, until an agent reads it. */
export async function storedLocks({ session }: Bridge, { entries }: StoredKeys): Promise<readonly SessionLock[]> {
  const named = entries.flatMap(({ holder, key }) => (holder === undefined ? [] : { key, session: holder.session }));
  const { rows } = await readKeys(session.client, [...new Set(named.map((lock) => sessionKey(lock.session)))]);
  const nodes = new Map(rows.map(({ key, value }) => [key, sessionRecords.parse(value).node]));
  return named
    .filter((lock) => nodes.has(sessionKey(lock.session)))
    .map((lock) => ({ ...lock, node: nodes.get(sessionKey(lock.session)) }));
}

/** Resolves with the keys that are too large for the cluster. */
export async function writeChanges(
  bridge: Bridge,
  stored: StoredReading,
  changes: readonly KeyChange[],
): Promise<readonly string[]> {
  const { node, session } = bridge;
  const tooLarge: string[] = [];
  let { revision } = stored;
  let keys = stored.entries.length;
  for (const batch of batchesOf(changes)) {
    const after = batch.reduce((sum, { kind }) => sum + { add: 1, replace: 0, delete: -1 }[kind], keys);
    const record = keysCopiedRecords.format({ at: session.clock.wallMs(), keys: after });
    const writes = batch.map(({ key, wanted }) =>
      wanted ? put(keyBytes(dataKey(key)), storedValue(wanted)) : remove(keyBytes(dataKey(key))),
    );
    try {
      revision = await commit(bridge, revision, [
        ...writes,
        put(keysWrittenRecords.key(node), record),
        remove(keysCopiedRecords.key(node)),
      ]);
      keys = after;
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      tooLarge.push(...batch.map(({ key }) => key));
    }
  }
  return tooLarge;
}

/** Records that these keys are equal to Consul's. */
export async function markCopied(
  bridge: Bridge,
  { entries, revision }: StoredReading,
  indexes: Pick<KeysRecord, 'index' | 'queriesIndex'>,
): Promise<void> {
  const record = keysCopiedRecords.format({ at: bridge.session.clock.wallMs(), keys: entries.length, ...indexes });
  await commit(bridge, revision, [
    put(keysWrittenRecords.key(bridge.node), record),
    put(keysCopiedRecords.key(bridge.node), record),
  ]);
}

async function commit({ session }: Bridge, revision: number, success: RequestOp[]): Promise<number> {
  const request = TxnRequest.create({ compare: [isOlder(kvRecords.range, revision + 1)], success });
  const { header, succeeded } = await session.client.txn(request, session.call());
  if (!succeeded) throw new Error("a client has written Rollcall's keys during the copy; stop it, and run this again");
  return header!.revision;
}

/** Far beyond the cluster's limit, the transport refuses a request before the service sees it. */
function isTooLarge(error: unknown): boolean {
  const isExhausted = error instanceof ApiError && error.status === Status.RESOURCE_EXHAUSTED;
  return isApiError(error, 'requestTooLarge') || (isExhausted && /larger than max/.test(String(error)));
}
