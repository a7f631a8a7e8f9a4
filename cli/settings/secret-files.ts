// Adapter: the files that keep passwords and tokens.

import { appendFile, stat, truncate, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { readUserBytesLater, readUserTextLater } from '../../common/files/user-file.ts';
import { encodedLike } from '../../common/files/user-text.ts';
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
export async function writeSecretFile(path: string, text: string): Promise<void> {
  await makeDirectory(dirname(path))
    .then(() => replaceFile(path, text))
    .catch(failed);
}

/**
 * Keeps the owner and the mode of the file, so that its readers can still read it. A new one can be
 * read by everybody.
 */
export async function appendToFile(path: string, text: string): Promise<void> {
  const present = await readUserBytesLater(path).catch(() => Buffer.alloc(0));
  const absent = (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? { size: 0 } : failed(error));
  const { size } = await stat(path).catch(absent);
  // A full disk leaves half a line, and an agent refuses a file with that.
  const undo = (error: Error): Promise<never> =>
    truncate(path, size).then(
      () => failed(error),
      () => failed(error),
    );
  await appendFile(path, encodedLike(present, text), { mode: 0o644 }).catch(undo);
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
