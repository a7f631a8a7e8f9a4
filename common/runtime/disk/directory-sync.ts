// How a directory is synced on this platform. Windows flushes only what was opened for writing, and
// not on every file system. Where it cannot, a rename is still atomic, but may be lost with the power.

import { codeOf } from '../error-text.ts';

const isWindows = process.platform === 'win32';
const unsupportedCodes: readonly unknown[] = ['EPERM', 'EACCES', 'EISDIR', 'EINVAL', 'ENOTSUP'];

export const directoryOpenFlags = isWindows ? 'r+' : 'r';

/** Throws the error of opening or syncing a directory, unless it only says that Windows cannot do that. */
export function rethrowSyncError(error: unknown): void {
  if (!isWindows || !unsupportedCodes.includes(codeOf(error))) throw error;
}
