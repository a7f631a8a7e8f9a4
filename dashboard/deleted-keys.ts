// Lists the deleted keys whose last value is kept. The tree of keys does not have them any more.

import { unless } from '../common/wire/api/errors.ts';
import { get } from '../common/wire/api/txn.ts';
import { keyOfFolder, validValues } from '../registry/kv/kept-records.ts';
import { historiesBelow, sendAll } from '../registry/kv/kept-store.ts';
import { entryVersionsPrefix, plainVersionsPrefix } from '../registry/model/key-kinds.ts';
import type { KeyAccess } from './key-access.ts';
import type { EditedScope } from './key-edits.ts';
import type { DeletedKeys } from './key-messages.ts';

const listedMax = 100;
/** Each costs a read, because it may have been created again. */
const checkedMax = 5_000;
const areas = { entry: entryVersionsPrefix, plain: plainVersionsPrefix } as const;

export async function deletedKeys(
  access: KeyAccess,
  scopes: readonly EditedScope[],
  isWanted: (key: Buffer) => boolean,
  nowMs: number,
): Promise<DeletedKeys> {
  const found: { readonly key: Buffer; readonly atMs: number }[] = [];
  for (const scope of scopes) {
    const histories = await unless(['permissionDenied'], () => historiesBelow(access, areas[scope]));
    for (const [folder, history] of histories ?? []) {
      const [last] = validValues(history, nowMs);
      const key = keyOfFolder(folder);
      if (last?.isDeleted && isWanted(key)) found.push({ key, atMs: last.atMs });
    }
  }
  found.sort((a, b) => b.atMs - a.atMs);
  const absent: typeof found = [];
  for (let checked = 0; found.length > 0 && checked < checkedMax && absent.length < listedMax; checked += listedMax) {
    const part = found.splice(0, listedMax);
    const responses = await sendAll(
      access,
      part.map(({ key }) => get({ key, countOnly: true })),
    );
    absent.push(...part.filter((_, at) => responses[at]?.responseRange?.count === 0));
  }
  const keys = absent.slice(0, listedMax).map(({ atMs, key }) => ({ key: key.toString('base64url'), atMs }));
  return { keys, hasMore: found.length + absent.length > keys.length };
}
