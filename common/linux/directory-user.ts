// Adapter: finds a process that works in a data directory. A running agent keeps files there open.

import { realpathSync, statSync } from 'node:fs';
import { attempt } from '../runtime/attempt.ts';
import { openFilesOf, processIds } from './processes.ts';

/** The id of another process that has a file below `directory` open, as far as this one may see. */
export function directoryUser(directory: string): number | undefined {
  const below = `${realpathSync(directory)}/`;
  const hasFileInside = (pid: number): boolean =>
    pid !== process.pid && openFilesOf(pid).some((it) => it.startsWith(below));
  // In a container, the same path may be another directory.
  return processIds().find(
    (pid) => hasFileInside(pid) && identityOf(`/proc/${pid}/root${below}`) === identityOf(below),
  );
}

function identityOf(path: string): string | undefined {
  const status = attempt(() => statSync(path, { bigint: true }));
  return status && `${status.dev}:${status.ino}`;
}
