// The words before `bin/rollcall` with which a process runs as it does in its systemd unit.

import { guardFlags, hostFlags, nodeFlag } from '../../deploy/package/node-flag.ts';

const node = ['env', 'MALLOC_ARENA_MAX=1', 'MALLOC_TRIM_THRESHOLD_=131072', process.execPath, nodeFlag];

/** Replaces the Node.js in a command. */
export function asUnit(kind: 'host' | 'privileged', argv: readonly string[]): string[] {
  const flags = kind === 'host' ? hostFlags : guardFlags;
  return argv.flatMap((word) => (word === process.execPath ? [...node, ...flags] : word));
}
