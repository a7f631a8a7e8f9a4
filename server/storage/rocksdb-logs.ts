// Adapter: the log files in a RocksDB directory. RocksDB never syncs its logs for us, and replays a
// newer one even if an older one has lost its end (facebook/rocksdb#12488). So they are deleted
// before the store opens. Only the position that they had reached is kept, in the file `reached`.
// DESIGN.md has the rules.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { replaceFile, syncDirectory } from '../../common/runtime/disk/durable-files.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StoreCorrupted } from './key-value-store.ts';
import { furthest, noPosition, positionKeys } from './reached-position.ts';
import type { LogPosition } from './wal/log-entry.ts';

/** Neither call changes the store. */
export interface ClosedStore {
  /** Rejects with DataDirectoryLocked if the store is in use. */
  checkLock(): Promise<void>;
  /** Reads rows as RocksDB would recover them from its logs. */
  readWithLogs(keys: readonly Buffer[]): Promise<(Buffer | null)[]>;
}

/** One line with an index and its term, such as `4711 3`. RocksDB ignores files that it does not know. */
const reachedFile = 'reached';
/** Info logs of earlier starts to keep; RocksDB itself would keep a thousand. */
const oldInfoLogsMax = 5;

/** Resolves with `KeyValueStore.reached`. A crash may interrupt this at any point. */
export async function discardLogs(directory: string, store: ClosedStore): Promise<LogPosition> {
  const logs = await logsWithBatches(directory);
  if (logs.length === 0) return readReached(directory);
  await store.checkLock();
  const rows = await store.readWithLogs(positionKeys).catch((error: unknown) => {
    // Damaged logs are of no use. If the damage is in the tables, the real open reports it.
    if (error instanceof StoreCorrupted) return [];
    throw error;
  });
  const reached = furthest(await readReached(directory), rows);
  const file = path.join(directory, reachedFile);
  await replaceFile(file, `${reached.index} ${reached.term}\n`).catch((error: unknown) => {
    throw new Error(`${file} cannot be written, so the store stays as it is: ${messageOf(error)}`, { cause: error });
  });
  // Newest first, so that an interruption leaves no new gap for an earlier release.
  for (const log of logs.reverse()) {
    await fs.rm(log, { force: true });
    await syncDirectory(directory);
  }
  return reached;
}

/** Oldest first. A clean stop leaves only an empty log. */
async function logsWithBatches(directory: string): Promise<string[]> {
  const names = (await fs.readdir(directory)).filter((name) => /^\d+\.log$/.test(name));
  const logs: string[] = [];
  for (const name of names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))) {
    const log = path.join(directory, name);
    // A process that has the store open may delete a log at any time.
    const stats = await fs.stat(log).catch(unlessMissing);
    if (stats !== undefined && stats.size > 0) logs.push(log);
  }
  return logs;
}

async function readReached(directory: string): Promise<LogPosition> {
  const file = path.join(directory, reachedFile);
  const text = await fs.readFile(file, 'utf8').catch(unlessMissing);
  if (text === undefined) return noPosition;
  const match = /^(\d{1,15}) (\d{1,15})\n$/.exec(text);
  if (match !== null) return { index: Number(match[1]), term: Number(match[2]) };
  throw new StoreCorrupted(`${file} is damaged; remove it, as it only serves to check the write-ahead log`);
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

export async function pruneInfoLogs(directory: string): Promise<void> {
  const names = await fs.readdir(directory);
  const old = names.filter((name) => name.startsWith('LOG.old.')).sort();
  for (const name of old.slice(0, -oldInfoLogsMax)) await fs.rm(path.join(directory, name), { force: true });
}
