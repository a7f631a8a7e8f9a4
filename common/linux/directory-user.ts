// Adapter: finds a process that works in a data directory. A running agent keeps files there open.

import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { attempt } from '../runtime/attempt.ts';

/** The id of another process that has a file below `directory` open, as far as this one may see. */
export function directoryUser(directory: string): string | undefined {
  const below = `${realpathSync(directory)}/`;
  const isInside = (link: string): boolean => attempt(() => readlinkSync(link))?.startsWith(below) === true;
  const others = (attempt(() => readdirSync('/proc')) ?? []).filter(
    (it) => /^\d+$/.test(it) && it !== `${process.pid}`,
  );
  const hasFileInside = (pid: string): boolean =>
    attempt(() => readdirSync(`/proc/${pid}/fd`))?.some((it) => isInside(`/proc/${pid}/fd/${it}`)) === true;
  // In a container, the same path may be another directory.
  return others.find((pid) => hasFileInside(pid) && identityOf(`/proc/${pid}/root${below}`) === identityOf(below));
}

function identityOf(path: string): string | undefined {
  const status = attempt(() => statSync(path, { bigint: true }));
  return status && `${status.dev}:${status.ino}`;
}
