// Creates a data directory offline, where none existed. If a later step fails, `discard` removes
// everything that was created.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { ensureDirectory } from '../../common/runtime/disk/durable-files.ts';
import { StartError } from '../../common/runtime/role.ts';
import { DataDirectory } from './data-directory.ts';

export interface NewDataDirectory {
  readonly directory: DataDirectory;
  readonly walPath: string;
  /** Removes everything that was created. */
  discard(): Promise<void>;
}

/**
 * An empty `walDir` puts the log inside the data directory. Rejects existing directories with
 * etcd's messages.
 */
export async function makeDataDirectory(dataDir: string, walDir: string): Promise<NewDataDirectory> {
  const found = await namesIn(dataDir);
  if (found === 'unreadable' || (found !== undefined && found.length > 0)) {
    throw new StartError(`data-dir ${JSON.stringify(dataDir)} not empty or could not be read`);
  }
  if (walDir !== '' && (await namesIn(walDir)) !== undefined) {
    throw new StartError(`wal-dir ${JSON.stringify(walDir)} exists`);
  }
  const member = path.join(path.resolve(dataDir), 'member');
  const made = [found === undefined ? path.resolve(dataDir) : member, ...(walDir === '' ? [] : [path.resolve(walDir)])];
  const discard = async (): Promise<void> => {
    for (const directory of made) await fs.rm(directory, { recursive: true, force: true });
  };
  try {
    const directory = await DataDirectory.prepare(dataDir);
    if (walDir !== '') await ensureDirectory(walDir);
    return { directory, walPath: walDir === '' ? directory.walPath : path.resolve(walDir), discard };
  } catch (error) {
    await discard();
    throw error;
  }
}

/** Undefined if the directory does not exist. */
async function namesIn(directory: string): Promise<readonly string[] | 'unreadable' | undefined> {
  try {
    return await fs.readdir(directory);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : 'unreadable';
  }
}
