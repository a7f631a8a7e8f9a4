// A Debian with systemd as its first process, in a container without a network: how packages and
// units behave on a real host. It needs root, and cgroups of its own: otherwise systemd would move
// the processes of the machine that runs the tests.

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { type DebianKind, debianRoot } from './download-cache.ts';
import { eventually } from './eventually.ts';
import { execute, type Output, type Scope, spawnProgram, temporaryDirectory } from './rollcall.ts';
import { isRoot, missingTools } from './tools.ts';

const cgroups = '/sys/fs/cgroup';
const installMs = 600_000;
const reasonCharsMax = 300;

/** Enters the groups that follow the root directory, and becomes a container there. */
const enter = 'for group in "$@"; do echo $$ > "$group/cgroup.procs"; done; exec systemd-nspawn -D "$0"';
const flags = '--private-network --register=no --keep-unit --link-journal=no';

/** Why no machine can be booted here, or undefined. */
export async function missingMachine(): Promise<string | undefined> {
  if (!isRoot) return 'needs root';
  return missingTools('debootstrap', 'systemd-nspawn', 'nsenter', 'unshare') ?? (await missingContainer());
}

/** Tries a container that has only this machine's programs, which takes half a second. */
async function missingContainer(): Promise<string | undefined> {
  const ends: (() => void | Promise<void>)[] = [];
  const scope: Scope = { teardown: (end) => void ends.unshift(end) };
  const root = temporaryDirectory(scope);
  for (const name of ['usr', 'etc', 'proc', 'dev', 'sys', 'tmp', 'run', 'var']) mkdirSync(join(root, name));
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name));
  writeFileSync(join(root, 'etc/os-release'), 'ID=probe\n');
  try {
    const { name, groups } = ownCgroups(scope);
    const command = `${enter} ${flags} --machine=${name} --bind-ro=/usr /usr/bin/true`;
    const { code, stderr } = await execute('sh', ['-c', command, root, ...groups]);
    return code === 0 ? undefined : `no container starts here: ${stderr.slice(-reasonCharsMax)}`;
  } catch (error) {
    return `no container starts here: ${(error as Error).message}`;
  } finally {
    for (const end of ends) await end();
  }
}

export interface BootedMachine {
  /** Its root directory. */
  readonly root: string;
  /** Runs a shell command in it, as root. */
  run(command: string): Promise<Output>;
  /** Resolves when it has booted again, in a new network namespace. */
  reboot(): Promise<void>;
}

/** Installs and boots a Debian with PostgreSQL. At each boot, `plugIn` gets the id of its first process. */
export async function bootMachine(t: Scope, plugIn?: (pid: number) => Promise<unknown>): Promise<BootedMachine> {
  return bootDebian(t, await installDebian(t, 'host'), plugIn);
}

/** Resolves with the root directory. */
export async function installDebian(t: Scope, kind: DebianKind): Promise<string> {
  const root = join(temporaryDirectory(t), 'debian');
  const { code, stderr } = await execute('cp', ['-a', await debianRoot(kind), root], { timeoutMs: installMs });
  if (code !== 0) throw new Error(stderr.slice(-reasonCharsMax));
  return root;
}

export async function bootDebian(
  t: Scope,
  root: string,
  plugIn?: (pid: number) => Promise<unknown>,
): Promise<BootedMachine> {
  let current = await boot(t, root, plugIn);
  const reboot = async (): Promise<void> => {
    await current.end('reboot');
    current = await boot(t, root, plugIn);
  };
  return { root, run: (command) => current.run(command), reboot };
}

interface Boot extends Pick<BootedMachine, 'run'> {
  /** With --keep-unit, systemd-nspawn exits at a reboot too. */
  end(how: 'poweroff' | 'reboot'): Promise<void>;
}

async function boot(t: Scope, root: string, plugIn?: (pid: number) => Promise<unknown>): Promise<Boot> {
  const { name, groups } = ownCgroups(t);
  const container = spawnProgram(t, ['sh', '-c', `${enter} ${flags} --machine=${name} --boot`, root, ...groups]);
  const init = await eventually('the first process', () => firstProcess(container.pid));
  // Another process may have its number later, and a command must never run on this machine.
  const isRunning = (): boolean => existsSync(`/proc/${container.pid}`) && firstProcess(container.pid) === init;
  const run = async (command: string): Promise<Output> => {
    if (!isRunning()) throw new Error(`the machine has ended; cannot run ${command}`);
    const target = ['--all', '--root', '--wd', `--target=${init}`];
    return execute('nsenter', [...target, 'sh', '-c', command], { timeoutMs: installMs });
  };
  const end: Boot['end'] = async (how) => {
    if (isRunning()) await run(`systemctl ${how}`);
    await container.ended;
  };
  t.teardown(() => end('poweroff'));
  await plugIn?.(init);
  await eventually('the end of booting', async () =>
    /running|degraded/.test((await run('systemctl is-system-running')).stdout),
  );
  return { run, end };
}

interface OwnCgroups {
  /** Unique on this machine. */
  readonly name: string;
  /** One in each hierarchy, or one in all if there is only the unified one. */
  readonly groups: readonly string[];
}

let containers = 0;

function ownCgroups(t: Scope): OwnCgroups {
  const name = `rollcall-${process.pid}-${containers++}`;
  const hierarchies = existsSync(join(cgroups, 'cgroup.procs'))
    ? [cgroups]
    : readdirSync(cgroups).map((hierarchy) => join(cgroups, hierarchy));
  const groups: string[] = [];
  t.teardown(() => {
    for (const group of groups) removeCgroup(group);
    // systemd-nspawn leaves it where /run is on a disk.
    rmSync(`/run/systemd/nspawn/propagate/${name}`, { recursive: true, force: true });
  });
  for (const hierarchy of hierarchies) {
    if (!existsSync(join(hierarchy, 'cgroup.procs'))) continue;
    const own = join(hierarchy, name);
    mkdirSync(own, { recursive: true });
    groups.push(own);
    // A new group of this controller accepts no process before it has processors and memory.
    for (const file of ['cpuset.cpus', 'cpuset.mems']) {
      if (existsSync(join(own, file))) writeFileSync(join(own, file), readFileSync(join(hierarchy, file)));
    }
  }
  return { name, groups };
}

function removeCgroup(directory: string): void {
  if (!existsSync(directory)) return;
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) removeCgroup(join(directory, entry.name));
  }
  rmdirSync(directory);
}

/** The process below `pid` that is process 1 of its own namespace. */
export function firstProcess(pid: number): number | undefined {
  for (const child of readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ')) {
    if (child === '') continue;
    const ids = /^NSpid:\s*(.*)$/m.exec(readFileSync(`/proc/${child}/status`, 'utf8'))?.[1]?.split(/\s+/) ?? [];
    const found = ids.length > 1 && ids.at(-1) === '1' ? Number(child) : firstProcess(Number(child));
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Runs a test's script in a machine that has the package, and no other Node.js. */
export const packagedNode = '/usr/bin/env LD_LIBRARY_PATH=/usr/lib/rollcall/lib /usr/lib/rollcall/bin/node';
