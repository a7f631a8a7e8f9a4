// Adapter: the format of a data directory, of every role. The file `format` has its number, which
// covers all other files there; a directory without it has format 1. A build opens every format up
// to its own, and refuses a newer one before it touches anything. docs/reference/upgrading.md lists them.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../log.ts';
import { productVersion } from '../../version.ts';
import { messageOf } from '../error-text.ts';
import { StartError } from '../role.ts';
import { makeDirectory, replaceFile } from './durable-files.ts';

/** Raise it when a build writes something that the one before would misread, or lose. */
export const dataFormat = 2;
const formatFileName = 'format';

/** The file `format` exists, but does not say which format the directory has. */
export class UnknownDataFormat extends StartError {}

/**
 * Returns the format of a directory, which need not exist. Rejects with a StartError if it is
 * newer than this build's, and with UnknownDataFormat.
 */
export async function readDataFormat(directory: string): Promise<number> {
  const path = join(directory, formatFileName);
  const text = await readFile(path, 'latin1').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return '1';
    throw new UnknownDataFormat(`the format of ${directory} cannot be read: ${error.message}`, { cause: error });
  });
  // A later format may add words after the number.
  const format = Number(/^([1-9]\d*)(\s|$)/.exec(text)?.[1] ?? Number.NaN);
  if (Number.isNaN(format)) {
    throw new UnknownDataFormat(
      `${path} must have the number of a format, but has ${JSON.stringify(text.slice(0, 40))}`,
    );
  }
  if (format <= dataFormat) return format;
  throw new StartError(
    `${directory} has data format ${format}, but rollcall ${productVersion} knows only formats up to ${dataFormat}. ` +
      'Nothing was changed: start the newer rollcall that wrote it, or see "Going back" in docs/reference/upgrading.md',
  );
}

export function writeDataFormat(directory: string): Promise<void> {
  return replaceFile(join(directory, formatFileName), `${dataFormat}\n`);
}

/**
 * Checks and marks the directory of an agent, a DNS responder or a proxy. Rejects only for a newer
 * format: these roles work on a disk that is damaged, full or read-only, and report that with the
 * files that they need. The next start tries again.
 */
export async function claimHostDirectory(directory: string, log: Logger): Promise<void> {
  try {
    if ((await readDataFormat(directory)) === dataFormat) return;
  } catch (error) {
    if (!(error instanceof UnknownDataFormat)) throw error;
    // A file that this process may not read could name any format, so it stays.
    if (error.cause !== undefined) return log.debug(error.message);
    log.warn(`${error.message}; assuming format ${dataFormat}`);
  }
  try {
    await makeDirectory(directory);
    await writeDataFormat(directory);
  } catch (error) {
    log.debug('cannot write the format of --data-dir', { directory, error: messageOf(error) });
  }
}
