// Directories and small files that survive a power loss: a name is durable only after its directory
// has been synced. For start-up and small state files, not for hot paths.

import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { directoryOpenFlags, rethrowSyncError } from './directory-sync.ts';

/** The directory cannot be created or written to. The message names it. */
export class DirectoryNotWritable extends Error {
  override readonly name = 'DirectoryNotWritable';
}

const probeFile = '.writable';

/**
 * Creates the directory and its missing parents (mode 0700), durably, and writes a probe file to
 * prove that it is writable.
 */
export async function ensureDirectory(directory: string): Promise<void> {
  const absolute = path.resolve(directory);
  try {
    await makeDirectory(absolute);
    const probe = path.join(absolute, probeFile);
    await fs.writeFile(probe, '');
    await fs.rm(probe, { force: true });
  } catch (error) {
    const { message } = error as NodeJS.ErrnoException;
    throw new DirectoryNotWritable(`the directory ${absolute} cannot be written: ${message}`, { cause: error });
  }
}

/**
 * Like mkdir -p (mode 0700), with the new names synced. Does not use fs.mkdir's `recursive`, which
 * retries forever if a directory refuses children with ENOENT (as /proc does).
 */
export async function makeDirectory(directory: string): Promise<void> {
  const missing: string[] = [];
  for (let at = directory; !(await isDirectory(at)); at = path.dirname(at)) missing.push(at);
  for (const made of missing.reverse()) {
    try {
      await fs.mkdir(made, { mode: 0o700 });
    } catch (error) {
      // Another process may create it at the same time; the lock decides later which of the two
      // continues.
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || !(await isDirectory(made))) throw error;
    }
    await syncDirectory(path.dirname(made));
  }
}

async function isDirectory(directory: string): Promise<boolean> {
  try {
    return (await fs.stat(directory)).isDirectory();
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

export async function syncDirectory(directory: string): Promise<void> {
  let handle: fs.FileHandle | undefined;
  try {
    handle = await fs.open(directory, directoryOpenFlags);
    await handle.sync();
  } catch (error) {
    rethrowSyncError(error);
  } finally {
    await handle?.close();
  }
}

/** Replaces a whole file atomically: after a crash, it has either the old content or the new. */
export function replaceFile(file: string, content: string | Uint8Array): Promise<void> {
  return replaceFiles(path.dirname(file), { [path.basename(file)]: content });
}

/**
 * Replaces files of one directory, given by name, each of them atomically and in this order. All of
 * them are on disk before the first is replaced, so a reader finds old beside new only for an
 * instant.
 */
export async function replaceFiles(
  directory: string,
  contents: Readonly<Record<string, string | Uint8Array>>,
): Promise<void> {
  const names = Object.keys(contents);
  const temporary = (name: string): string => path.join(directory, `${name}.tmp`);
  try {
    for (const name of names) await writeDurably(temporary(name), contents[name]!);
  } catch (error) {
    // On a full disk, a part of a file would take space that others need.
    for (const name of names) await fs.rm(temporary(name), { force: true }).catch(() => {});
    throw error;
  }
  for (const name of names) await fs.rename(temporary(name), path.join(directory, name));
  await syncDirectory(directory);
}

async function writeDurably(file: string, content: string | Uint8Array): Promise<void> {
  await using handle = await fs.open(file, 'w', 0o600);
  await handle.writeFile(content);
  await handle.sync();
}

/** Removes the file durably, if it exists. */
export async function removeFile(file: string): Promise<void> {
  await fs.rm(file, { force: true });
  await syncDirectory(path.dirname(file));
}
