// Adapter: reads the links and routes of this machine, which needs no privilege, and finds its ledgers.

import { readFileSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import { virtualBridge } from '../../common/host/host-network.ts';
import { runTool } from '../../common/host/run-tool.ts';
import * as field from '../../common/records/fields.ts';
import { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import { realDisk } from '../../common/runtime/disk/real-disk.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import type { Random } from '../../common/runtime/random.ts';
import { type IpRoute, type Link, ledgerPrefix, type Setup, setupIn } from './machine-setup.ts';
import { parseStoredAddress, type StoredAddress } from './virtual-name.ts';

const ledgerFile = 'addresses.log';
const claimBytesMax = 8 * 1024;

const listedLinkSchema = v.object({
  ifname: field.optionalString,
  ifalias: field.optionalString,
  addr_info: field.optionalList(
    v.object({ local: v.string(), prefixlen: v.number(), deprecated: field.optional(v.boolean()) }),
  ),
});

export async function readLinks(): Promise<Link[]> {
  const listed = parseJson(
    v.array(listedLinkSchema),
    await runTool({ argv: ['ip', '-details', '-json', 'address', 'show'] }),
  );
  return listed.map(({ addr_info: addresses = [], ifalias = '', ifname = '' }) => ({
    name: ifname,
    alias: ifalias,
    addresses: addresses.map(({ deprecated = false, local, prefixlen }) => ({
      address: local,
      bits: prefixlen,
      isDeprecated: deprecated,
    })),
  }));
}

/** The IPv4 routes of all tables. */
export async function readRoutes(): Promise<IpRoute[]> {
  const output = await runTool({ argv: ['ip', '-4', '-json', 'route', 'show', 'table', 'all'] });
  const listed = parseJson(v.array(v.object({ dst: field.string, dev: field.optionalString })), output || '[]');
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
