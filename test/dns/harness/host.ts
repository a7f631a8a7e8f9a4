// A host whose only name server is Rollcall: a network namespace with an /etc/resolv.conf of its
// own.

import { spawn, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ExecutionContext } from 'ava';
import { nextEvent } from '../../harness/next-event.ts';
import { missingTools } from '../../harness/tools.ts';

const hostProgram = join(import.meta.dirname, 'host-program.ts');

/** Why there can be no such host with these programs, or undefined. */
export function hostProblem(...programs: readonly string[]): string | undefined {
  const missing = missingTools(...programs, 'unshare', 'nsenter', 'ip');
  if (missing !== undefined) return missing;
  return spawnSync('unshare', ['--net', '--mount', 'true']).status === 0
    ? undefined
    : 'needs network namespaces (root)';
}

/** Resolves to the process id of a host whose resolv.conf has these lines. */
export async function startHost(
  t: ExecutionContext,
  directory: string,
  resolvConf: readonly string[],
): Promise<number> {
  const file = join(directory, 'resolv.conf');
  writeFileSync(file, `${resolvConf.join('\n')}\n`);
  const script = 'ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$1" "$2"';
  const command = ['--net', '--mount', 'sh', '-c', script, file, process.execPath, hostProgram];
  const child = spawn('unshare', command, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(async () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await nextEvent(child, 'exit');
  });
  for await (const line of createInterface({ input: child.stdout })) if (line === 'ready') return child.pid!;
  throw new Error('the host has ended');
}
