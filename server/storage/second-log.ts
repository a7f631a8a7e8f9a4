// Adapter: looks for a second log in the data directory of a member that has --wal-dir.

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { StartError } from '../../common/runtime/role.ts';
import { segmentsOf } from './wal/segment-file.ts';

/**
 * A restore without --wal-dir puts its log into the data directory. Replaying the former one would
 * undo the restore. A log that was copied to --wal-dir and left behind is older, and does no harm.
 */
export async function refuseOlderLog(walDir: string, ownPath: string): Promise<void> {
  if ((await lastWriteMs(ownPath)) <= (await lastWriteMs(walDir))) return;
  throw new StartError(
    `${ownPath} has a newer log than --wal-dir ${walDir}: if it is from a restore, or --wal-dir is new, ` +
      `let its files replace those of ${walDir}; otherwise move them away`,
  );
}

/** In whole seconds, because copies may lose the rest. 0 without a log. */
async function lastWriteMs(walPath: string): Promise<number> {
  const names = await readdir(walPath).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw new StartError(`cannot look for a log in ${walPath}: ${error.message}`, { cause: error });
  });
  const segments = names.filter((name) => segmentsOf([name]).length > 0);
  const times = await Promise.all(segments.map(async (name) => (await stat(join(walPath, name))).mtimeMs));
  return Math.floor(Math.max(0, ...times) / 1000) * 1000;
}
