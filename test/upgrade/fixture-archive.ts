// Keeps the machine that writes a fixture out of that fixture.

import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Scope } from '../harness/rollcall.ts';
import { withScope } from './installation.ts';

/** Starts this script again with a host name and a boot id of its own, and calls `write` there. */
export async function runAsFixtureMachine(write: (t: Scope) => Promise<void>): Promise<void> {
  if (hostname() === 'fixture') return withScope(write);
  const setUp = `hostname fixture && mount -t tmpfs fixture /dev/shm && echo fixture > /dev/shm/boot-id &&
    mount --bind /dev/shm/boot-id /proc/sys/kernel/random/boot_id && exec "$@"`;
  const command = ['sh', '-c', setUp, 'sh', ...process.argv];
  execFileSync('unshare', ['--uts', '--mount', ...command], { stdio: 'inherit', timeout: 600_000 });
}

export function packFixture(directory: string, file: string): void {
  // RocksDB's text logs are no data, and describe this machine.
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (/\/LOG(\.old\.\d+)?$/.test(name)) rmSync(join(directory, name));
  }
  execFileSync('tar', ['czf', file, '--numeric-owner', '--sort=name', '--exclude=*.sock', '-C', directory, '.']);
}
