// Adapter: the files that keep passwords and tokens.

import { randomBytes } from 'node:crypto';
import { appendFile, open, rename, stat, truncate, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { readUserBytesLater, readUserTextLater } from '../../common/files/user-file.ts';
import { makeDirectory, replaceFile } from '../../common/runtime/disk/durable-files.ts';
import { ExitError, exitCodes } from '../exit-error.ts';

/** Undefined if there is no such file. */
export async function textOfFile(path: string): Promise<string | undefined> {
  return readUserTextLater(path).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : failed(error.path ? error : new Error(`${path}: ${error.message}`)),
  );
}

/** Whether the mode or the owner lets another user than root read the file. Windows has neither. */
export async function othersCanRead(path: string): Promise<boolean> {
  if (process.getuid === undefined) return false;
  const { mode, uid } = await stat(path).catch(failed);
  return (mode & 0o044) !== 0 || (uid !== process.getuid() && uid !== 0);
}

/** Creates the file with mode 0600, and its directory with 0700. */
export async function writeSecretFile(path: string, text: string | Uint8Array): Promise<void> {
  await makeDirectory(dirname(path))
    .then(() => replaceFile(path, text))
    .catch(failed);
}

/** More than a certificate with its chain needs. */
const reservedBytes = 16_384;

export interface ReservedFiles {
  /** `texts`: by path. Replaces no file unless all could be written. */
  replace(texts: Readonly<Record<string, string>>): Promise<void>;
  /** Gives the space back, if `replace` has not used it. */
  discard(): Promise<void>;
}

/** Takes the disk space for new contents of these files, which cannot be obtained a second time. */
export async function reserveSecretFiles(paths: readonly string[]): Promise<ReservedFiles> {
  const draft = (path: string): string => `${path}.new`;
  const discard = async (): Promise<void> => void (await Promise.allSettled(paths.map((path) => unlink(draft(path)))));
  try {
    // A file system may compress other contents.
    for (const path of paths) await writeSecretFile(draft(path), randomBytes(reservedBytes));
  } catch (error) {
    await discard();
    throw error;
  }
  const replace = async (texts: Readonly<Record<string, string>>): Promise<void> => {
    for (const path of paths) {
      await using file = await open(draft(path), 'r+');
      await file.writeFile(texts[path]!);
      await file.truncate(Buffer.byteLength(texts[path]!));
      await file.sync();
    }
    for (const path of paths) await rename(draft(path), path);
  };
  return { replace: (texts) => replace(texts).catch(failed), discard };
}

/**
 * Keeps the owner and the mode of the file, so that its readers can still read it. A new one can be
 * read by everybody.
 */
export async function appendToFile(path: string, text: string): Promise<void> {
  const present = await readUserBytesLater(path).catch(() => Buffer.alloc(0));
  if (present.includes(0)) failed(new Error(`${path} is not in UTF-8, so nothing can be added to it`));
  const absent = (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? { size: 0 } : failed(error));
  const { size } = await stat(path).catch(absent);
  // A full disk leaves half a line, and an agent refuses a file with that.
  const undo = (error: Error): Promise<never> =>
    truncate(path, size).then(
      () => failed(error),
      () => failed(error),
    );
  await appendFile(path, text, { mode: 0o644 }).catch(undo);
}

/** Resolves with whether there was such a file. */
export function removeFile(path: string): Promise<boolean> {
  return unlink(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? false : failed(error)),
  );
}

function failed(error: Error): never {
  throw new ExitError(exitCodes.io, error.message);
}
