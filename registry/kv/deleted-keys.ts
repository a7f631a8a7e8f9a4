// Lists the deleted keys whose last value is kept, with the time of their last deletion. The store has no
// times, so only a deletion that has left a copy or a record of its author has an exact one.

import { unless } from '../../common/wire/api/errors.ts';
import { get } from '../../common/wire/api/txn.ts';
import { entryVersionRecords, plainVersionRecords } from '../records/kv/history-records.ts';
import { type KeptValue, keyOfFolder, validValues } from './kept-records.ts';
import { historiesBelow, sendAll } from './kept-store.ts';
import type { KeyAccess } from './key-access.ts';
import { type EditedScope, editsOfKey } from './key-edits.ts';
import { hasLivedSince } from './key-history.ts';
import type { DeletedKey, DeletedKeys } from './key-messages.ts';

const listedMax = 100;
/** Each costs a read, because it may have been created again. */
const checkedMax = 5_000;
const readsAtOnce = 10;
const areas = { entry: entryVersionRecords.prefix, plain: plainVersionRecords.prefix } as const;

interface Candidate {
  readonly key: Buffer;
  readonly last: KeptValue;
}

export async function deletedKeys(
  access: KeyAccess,
  scopes: readonly EditedScope[],
  isWanted: (key: Buffer) => boolean,
  nowMs: number,
): Promise<DeletedKeys> {
  const found: Candidate[] = [];
  for (const scope of scopes) {
    const histories = await unless(['permissionDenied'], () => historiesBelow(access, areas[scope]));
    for (const [folder, history] of histories ?? []) {
      const [last] = validValues(history, nowMs);
      const key = keyOfFolder(folder);
      if (last?.isDeleted && isWanted(key)) found.push({ key, last });
    }
  }
  found.sort((a, b) => b.last.atMs - a.last.atMs);
  const absent: Candidate[] = [];
  for (let checked = 0; found.length > 0 && checked < checkedMax && absent.length < listedMax; checked += listedMax) {
    const part = found.splice(0, listedMax);
    const responses = await sendAll(
      access,
      part.map(({ key }) => get({ key, countOnly: true })),
    );
    absent.push(...part.filter((_, at) => responses[at]?.responseRange?.count === 0));
  }
  const keys: DeletedKey[] = [];
  while (absent.length > 0 && keys.length < listedMax)
    keys.push(...(await Promise.all(absent.splice(0, readsAtOnce).map((each) => lastDeletion(access, each)))));
  return { keys: keys.sort((a, b) => b.atMs - a.atMs), hasMore: found.length + absent.length > 0 };
}

async function lastDeletion(access: KeyAccess, { key, last }: Candidate): Promise<DeletedKey> {
  const [edit] = await editsOfKey(access, key);
  const isRecreated = edit !== undefined && edit.verb !== 'deleted' && edit.revision > last.revision;
  const isLater = isRecreated || (await hasLivedSince(access, key, Math.max(last.revision, edit?.revision ?? 0)));
  return { key: key.toString('base64url'), atMs: Math.max(last.atMs, edit?.atMs ?? 0), ...(isLater && { isLater }) };
}
