// Adapter: runs `ip` and `nft`, and finds the ledgers of this machine. Reading links and routes needs
// no privilege.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { virtualBridge } from '../../common/host/host-network.ts';
import { DurableMap } from '../../common/runtime/durable-map.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { realDisk } from '../../common/runtime/real-disk.ts';
import type { IpRoute, Link, Setup } from './machine-setup.ts';
import { ledgerPrefix, setupIn } from './machine-setup.ts';
import type { StoredAddress } from './virtual-name.ts';
import { parseStoredAddress } from './virtual-name.ts';

export interface Command {
  readonly argv: readonly string[];
  readonly input?: string;
  /** For a command that waits for another program. */
  readonly timeoutMs?: number;
}

/** Ordinary users often lack them in their PATH. */
const systemPath = '/usr/sbin:/sbin:/usr/bin:/bin';
const packages: Readonly<Record<string, string>> = { ip: 'iproute2', nft: 'nftables', ss: 'iproute2' };
const commandMsMax = 10_000;
const outputBytesMax = 64 * 1024 * 1024;
const ledgerFile = 'addresses.log';
const claimBytesMax = 8 * 1024;

export function toolEnvironment(): Readonly<Record<string, string>> {
  // npm adds the programs of its packages to PATH, and one of them is called nft too.
  const paths = (process.env.PATH ?? systemPath).split(':').filter((path) => !path.includes('node_modules'));
  return { PATH: [...paths, ...(process.getuid?.() === 0 ? [] : [systemPath])].join(':'), LC_ALL: 'C' };
}

/** Resolves with the output. Rejects with a message for users, whose code is ENOENT if the program is missing. */
export function runTool({ argv: [program = '', ...args], input, timeoutMs = commandMsMax }: Command): Promise<string> {
  const env = toolEnvironment();
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { env, timeout: timeoutMs, maxBuffer: outputBytesMax }, (error, out, err) => {
      if (error === null) return resolve(out);
      // Some versions of nft cannot read their input from a socket, which is what Node gives them.
      if (program === 'nft' && err.includes('"/dev/stdin"')) {
        return resolve(runTool({ argv: ['sh', '-c', 'cat | "$0" "$@"', program, ...args], input: input ?? '' }));
      }
      const text =
        error.code === 'ENOENT'
          ? `the program ${program} is not in PATH; install the package ${packages[program] ?? program}`
          : `${[program, ...args].join(' ')} failed: ${err.trim().split('\n')[0] || error.message}`;
      reject(Object.assign(new Error(text), { code: error.code }));
    });
    child.stdin?.on('error', () => {}).end(input);
  });
}

interface ListedLink {
  readonly ifname?: string;
  readonly ifalias?: string;
  readonly addr_info?: readonly { readonly local: string; readonly prefixlen: number }[];
}

export async function readLinks(): Promise<Link[]> {
  const listed = JSON.parse(await runTool({ argv: ['ip', '-details', '-json', 'address', 'show'] })) as ListedLink[];
  return listed.map(({ addr_info: addresses = [], ifalias = '', ifname = '' }) => ({
    name: ifname,
    alias: ifalias,
    addresses: addresses.map(({ local, prefixlen }) => ({ address: local, bits: prefixlen })),
  }));
}

/** The IPv4 routes of all tables. */
export async function readRoutes(): Promise<IpRoute[]> {
  const output = await runTool({ argv: ['ip', '-4', '-json', 'route', 'show', 'table', 'all'] });
  const listed = JSON.parse(output || '[]') as { readonly dst: string; readonly dev?: string }[];
  return listed.map(({ dev, dst }) => ({ destination: dst, device: dev }));
}

/** Cheap, because it starts no program. */
export function hasBridge(): boolean {
  try {
    return readFileSync('/proc/self/net/dev', 'latin1').includes(`${virtualBridge}:`);
  } catch (error) {
    // Too many open files say nothing about the bridge.
    return codeOf(error) !== 'ENOENT';
  }
}

export async function readSetup(): Promise<Setup | undefined> {
  return hasBridge() ? setupIn(await readLinks()) : undefined;
}

/** Hosts of all users read it. It is beside the ledgers, and goes with them. */
export async function claimSetup(setup: Setup, claim: string): Promise<string> {
  const path = claimPath(setup);
  try {
    await writeFile(path, claim, { flag: 'wx' });
    await chmod(path, 0o644);
    return claim;
  } catch (error) {
    // A full file system leaves an empty claim, which would keep every host out.
    if (codeOf(error) === 'ENOSPC') await disclaimSetup(setup);
    if (codeOf(error) !== 'EEXIST') throw error;
  }
  const found = await lstat(path);
  if (!found.isFile() || found.size === 0 || found.size > claimBytesMax)
    throw new Error(`${path} is damaged; remove it`);
  return readFile(path, 'utf8');
}

export function disclaimSetup(setup: Setup): Promise<void> {
  return rm(claimPath(setup), { force: true });
}

function claimPath(setup: Setup): string {
  return `${ledgerPrefix(setup)}claim`;
}

/** The directory of this user's ledger is in a place where everybody may write, so it is checked. */
export async function prepareLedger(setup: Setup): Promise<void> {
  const user = process.getuid!();
  const directory = ledgerPrefix(setup) + user;
  await mkdir(directory, { mode: 0o700, recursive: true });
  const found = await lstat(directory);
  if (!found.isDirectory() || found.uid !== user || (found.mode & 0o077) !== 0) {
    throw new Error(`${directory} must be a directory of user ${user} alone; remove it`);
  }
}

export function openLedger(setup: Setup, random: Random): Promise<DurableMap> {
  return DurableMap.open({ path: join(ledgerPrefix(setup) + process.getuid!(), ledgerFile), disk: realDisk, random });
}

/** The directories of the ledgers of all users, and the claim. */
export async function ledgerDirectories(setup: Setup): Promise<string[]> {
  const prefix = ledgerPrefix(setup);
  const names = await readdir(dirname(prefix)).catch(() => []);
  return names.map((name) => join(dirname(prefix), name)).filter((path) => path.startsWith(prefix));
}

/** The entries of the ledger that was written last, by address. Undefined if this user may read none. */
export async function readLedger(setup: Setup, random: Random): Promise<Map<string, StoredAddress> | undefined> {
  const paths = (await ledgerDirectories(setup)).map((directory) => join(directory, ledgerFile));
  const times = await Promise.all(
    paths.map((path) =>
      lstat(path).then(
        ({ mtimeMs }) => mtimeMs,
        () => 0,
      ),
    ),
  );
  const path = paths[times.indexOf(Math.max(1, ...times))];
  if (path === undefined) return process.getuid?.() === 0 ? new Map() : undefined;
  const entries = new Map<string, StoredAddress>();
  for (const [address, value] of await DurableMap.read({ path, disk: realDisk, random })) {
    const stored = parseStoredAddress(value);
    if (stored !== undefined && setup.range.has(address)) entries.set(address, stored);
  }
  return entries;
}
