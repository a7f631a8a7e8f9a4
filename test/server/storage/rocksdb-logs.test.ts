// The files that a power failure can leave of a real RocksDB, put together from copies: a store
// opens with a prefix of its batches, whatever has become of its logs.

import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import RocksDB from 'rocksdb';
import type { KeyValueStore } from '../../../server/storage/key-value-store.ts';
import { encodeSafeU64 } from '../../../server/storage/keys.ts';
import { openRocksdbStore } from '../../../server/storage/rocksdb-store.ts';
import { appliedIndexKey, appliedTermKey } from '../../../server/storage/row-store.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

const batches = [1, 2, 3, 4, 5, 6, 7];
const keys = batches.map((batch) => Buffer.from(`row ${batch}`));
const present = (values: readonly (Buffer | null)[]): number[] => batches.filter((_, at) => values[at] !== null);

function write(store: KeyValueStore, batch: number): Promise<void> {
  return store.write([
    { kind: 'put', key: keys[batch - 1]!, value: Buffer.alloc(100) },
    { kind: 'put', key: appliedIndexKey, value: encodeSafeU64(batch) },
    { kind: 'put', key: appliedTermKey, value: encodeSafeU64(9) },
  ]);
}

const newestLog = (directory: string): string =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.log'))
    .sort()
    .at(-1)!;

interface Crashed {
  readonly path: string;
  /** Oldest first. Each has two records of the same size. */
  readonly logs: readonly string[];
}

/** Batch 1 is in the tables. Three logs have the batches 2 and 3, 4 and 5, and 6 and 7. */
async function crashed(t: ExecutionContext): Promise<Crashed> {
  const [live, path] = [memoryDirectory(t), memoryDirectory(t)];
  const store = await openRocksdbStore({ path: live });
  await write(store, 1);
  await store.flush();
  await store.close();
  cpSync(live, path, { recursive: true });
  const again = await openRocksdbStore({ path: live });
  const logs: string[] = [];
  for (const first of [2, 4, 6]) {
    await write(again, first);
    await write(again, first + 1);
    logs.push(join(path, newestLog(live)));
    cpSync(join(live, newestLog(live)), logs.at(-1)!);
    await again.flush();
  }
  await again.close();
  return { path, logs };
}

async function opened(path: string): Promise<{ batches: number[]; reached: number }> {
  const store = await openRocksdbStore({ path });
  const found = present(await store.getMany(keys));
  await store.close();
  return { batches: found, reached: store.reached.index };
}

async function recoveredByRocksdb(path: string): Promise<number[]> {
  const db = new RocksDB(path, { readOnly: true });
  const read = db.read({ capacity: keys.length, autoDestroy: true });
  const [values] = await Promise.all([Promise.all(keys.map((key) => read.get(key))), read.flush()]);
  await db.close();
  return present(values);
}

const halve = (log: string): void => truncateSync(log, statSync(log).size / 2);
const faults: [string, (logs: readonly string[]) => void, number[]][] = [
  ['all logs are whole', () => {}, batches],
  ['the oldest log ends after a record', ([oldest]) => halve(oldest!), [1, 2, 4, 5, 6, 7]],
  ['the oldest log ends within a record', ([oldest]) => truncateSync(oldest!, 200), [1, 2]],
  ['the oldest log is empty', ([oldest]) => truncateSync(oldest!), [1, 4, 5, 6, 7]],
  ['the oldest log is missing', ([oldest]) => rmSync(oldest!), [1, 4, 5, 6, 7]],
  ['the middle log reads as zeros', ([, middle]) => writeFileSync(middle!, Buffer.alloc(300)), [1, 2, 3, 6, 7]],
  ['every log has lost a record', (logs) => logs.forEach(halve), [1, 2, 4, 6]],
];

for (const [title, damage, byRocksdb] of faults) {
  test(`${title}: the store has the flushed batches, and knows how far it had come`, async (t) => {
    const { path, logs } = await crashed(t);
    damage(logs);
    t.deepEqual(await recoveredByRocksdb(path), byRocksdb);
    t.deepEqual(await opened(path), { batches: [1], reached: byRocksdb.at(-1) });
    t.deepEqual(await recoveredByRocksdb(path), [1]);
  });
}

test('a second crash, while the logs are deleted or during the replay, changes nothing', async (t) => {
  const { path, logs } = await crashed(t);
  const middle = readFileSync(logs[1]!);
  await opened(path);
  writeFileSync(logs[1]!, middle);
  t.deepEqual(await opened(path), { batches: [1], reached: 7 });

  const store = await openRocksdbStore({ path });
  await write(store, 2);
  await store.flush();
  await write(store, 3);
  await store.close();
  t.deepEqual(await opened(path), { batches: [1, 2], reached: 7 });
});

test('a refused second open leaves the log of the first alone', async (t) => {
  const path = memoryDirectory(t);
  const store = await openRocksdbStore({ path });
  t.teardown(() => store.close());
  await write(store, 1);
  await t.throwsAsync(openRocksdbStore({ path }), { name: 'DataDirectoryLocked' });
  t.deepEqual(await recoveredByRocksdb(path), [1]);
  t.false(readdirSync(path).includes('reached'));
});

test('a store that has lost its catalog is not taken for a new one, and keeps its logs', async (t) => {
  const { path, logs } = await crashed(t);
  rmSync(join(path, 'CURRENT'));
  await t.throwsAsync(opened(path), { message: /CURRENT: does not exist/ });
  t.true(logs.every((log) => statSync(log).size > 0));
});

test('a damaged record of the position is refused, with the repair', async (t) => {
  const { path } = await crashed(t);
  writeFileSync(join(path, 'reached'), '\0\0\0\0');
  await t.throwsAsync(opened(path), { name: 'StoreCorrupted', message: /reached is damaged; remove it/ });
  rmSync(join(path, 'reached'));
  t.deepEqual(await opened(path), { batches: [1], reached: 7 });
});
