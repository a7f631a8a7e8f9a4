// Finds out from the settings of a machine which files its core node and its backup unit need, and
// which files its host needs. ownership.ts decides who owns them.

import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { options as agentOptions } from '../../agent/options.ts';
import { roles } from '../../bin/roles.ts';
import { globalOptions } from '../../cli/settings/global-options.ts';
import { hostSettingsPath } from '../../cli/settings/host-settings.ts';
import { commonOptions } from '../../common/config/common-options.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { options as dnsOptions } from '../../dns/options.ts';
import { options as hostOptions } from '../../host/options.ts';
import { options as proxyOptions } from '../../proxy/options.ts';
import { options as serverOptions } from '../../server/options/server-options.ts';
import { isEnabled, namesIn, optionTexts, readUnit, statusOf, textOf, type UnitSettings } from './unit-settings.ts';

export type PathUse =
  /** A directory with everything in it. The server writes to `data`, reads `secrets`, and no longer needs `leftover`. */
  | { readonly kind: 'data' | 'secrets' | 'leftover'; readonly path: string }
  /** A directory in which the server creates files whose names begin with `prefix`. Others may use it too. */
  | { readonly kind: 'output'; readonly path: string; readonly prefix: string }
  /** A file that the server reads. The host should not be able to read a `secret`; `settings` may contain one. */
  | { readonly kind: 'secret' | 'settings' | 'public'; readonly path: string };

export interface HostPaths {
  /** Every path in a setting, and every file that a service definition or the file of a datacenter names. */
  readonly named: readonly string[];
  readonly dataDirectories: readonly string[];
}

const hostTables = { host: hostOptions, agent: agentOptions, dns: dnsOptions, proxy: proxyOptions };
export const hostUnits = Object.keys(hostTables).map((role) => `rollcall-${role}`);
/** systemd creates it at each start, and the unit opens the sockets in it to the host. */
const socketDirectory = '/run/rollcall/server';
const packageData = '/var/lib/rollcall';
const packageBackups = '/var/lib/rollcall-backups';
const settingsDirectory = dirname(hostSettingsPath);

/** Empty on a machine that is only a host. Throws a UsageError for invalid settings. */
export function serverUses(unit: UnitSettings): PathUse[] {
  const dataDirectory = unit.variables.ROLLCALL_DATA_DIR ?? '';
  const isChanged = unit.command.length > 2 || 'ROLLCALL_CONFIG_FILE' in unit.variables;
  if (!isEnabled('rollcall-server.service') && !isChanged && namesIn(dataDirectory).length === 0) return [];
  const table = { ...serverOptions, ...commonOptions };
  return usesOf(optionTexts(unit, { table, prefixes: roles.server.prefixes, verb: 'server' }));
}

/** Empty on a machine that saves no backups. Throws a UsageError for invalid settings. */
export function backupUses(unit: UnitSettings, { isCoreNode }: { readonly isCoreNode: boolean }): PathUse[] {
  const [target = packageBackups, ...others] = unit.command.slice(1).flatMap(pathsIn).reverse();
  const isFile = statusOf(realPath(target))?.isFile() ?? false;
  const [directory, prefix] = isFile ? [dirname(target), basename(target)] : [target, 'rollcall-'];
  if (!isCoreNode && !isEnabled('rollcall-backup.timer') && namesIn(directory).length === 0) return [];
  // The unit does not load the shared file: the command reads it, and takes the host's files for TLS from it.
  const shared = textOf(hostSettingsPath).match(/^[ \t]*ROLLCALL_(CACERT|CERT|KEY)=.*/gm) ?? [];
  const reader = { table: globalOptions, prefixes: ['ROLLCALL_', 'ETCDCTL_'] };
  return [
    { kind: 'output', path: directory, prefix },
    ...[hostSettingsPath, ...shared.flatMap(pathsIn)].map((path): PathUse => ({ kind: 'public', path })),
    ...usesOf(optionTexts(unit, reader)),
    ...others.map((path): PathUse => ({ kind: 'secret', path })),
  ];
}

/**
 * What an earlier core node, a restore or a move has left. `uses`: those of the current settings. A
 * directory whose store is open belongs to a second core node, which the operator runs without our unit.
 */
export function leftovers(uses: readonly PathUse[]): PathUse[] {
  const data = [`${packageData}/server`, ...uses.filter(({ kind }) => kind === 'data').map(({ path }) => path)];
  const isOfCoreNode = (path: string): boolean =>
    ['member', 'tls/ca-key.pem'].some((name) => existsSync(join(path, name)));
  const paths = [
    ...[...data, packageBackups].flatMap((path) =>
      entriesOf(dirname(path)).filter((other) => other === path || other.startsWith(`${path}.`)),
    ),
    ...[packageData, ...data.map(dirname)].flatMap(entriesOf).filter(isOfCoreNode),
    '/var/log/rollcall/server',
    '/var/backups/rollcall.db',
    `${settingsDirectory}/ca`,
    ...[settingsDirectory, ...entriesOf(settingsDirectory)].map((path) => join(path, 'ca-key.pem')),
  ];
  const locks = openLocks();
  return [...new Set(paths)]
    .filter((path) => existsSync(path) && !locks.some((lock) => lock.startsWith(`${realPath(path)}/member/`)))
    .map((path) => ({ kind: 'leftover', path }));
}

/** The server's Unix sockets that its unit does not open to the host. */
export function closedSockets(unit: UnitSettings): string[] {
  const urls = [...Object.entries(unit.variables).filter(([name]) => name.includes('_LISTEN_')), unit.command].join();
  const paths = [...urls.matchAll(/unixs?:\/\/(\/[^,]+)/g)].map((match) => realPath(match[1]!));
  return paths.filter((path) => dirname(path) !== socketDirectory);
}

export function hostPaths(): HostPaths {
  const named: string[] = [];
  const dataDirectories: string[] = [];
  for (const [role, own] of Object.entries(hostTables)) {
    const unit = readUnit(`rollcall-${role}`);
    const { prefixes } = roles[role as keyof typeof hostTables];
    let texts: Map<string, string[]>;
    try {
      texts = optionTexts(unit, { table: { ...own, ...commonOptions }, prefixes, verb: role });
    } catch {
      // This role cannot start, so it needs no files.
      continue;
    }
    dataDirectories.push(...(texts.get('dataDir') ?? []));
    const folders = ['configDir', 'datacenterDir'].flatMap((name) => texts.get(name) ?? []);
    const definitions = folders.flatMap(entriesOf).map(textOf).join('\n');
    const mentioned = (definitions.match(/(?<![\w./])\/[\w./@+-]+/g) ?? []).map(realPath);
    named.push(...[...texts.values()].flat().flatMap(pathsIn), ...mentioned.filter((path) => statusOf(path)?.isFile()));
  }
  // The units of 0.3.0 hid these two directories, so no working host needs a file in them.
  const isHidden = (path: string): boolean =>
    [`${packageData}/server`, packageBackups].some((directory) => isWithin({ path, directory }));
  return {
    named: named.filter((path) => !isHidden(path)).map(realPath),
    dataDirectories: dataDirectories.map(realPath),
  };
}

export function isWithin({ path, directory }: { readonly path: string; readonly directory: string }): boolean {
  return path === directory || path.startsWith(`${directory}/`);
}

/** Follows links as far as the path exists. */
export function realPath(path: string): string {
  const real = attempt(() => realpathSync(path));
  return real ?? (path === dirname(path) ? path : join(realPath(dirname(path)), basename(path)));
}

function usesOf(texts: ReadonlyMap<string, readonly string[]>): PathUse[] {
  return [...texts]
    .flatMap(([name, values]) => {
      const isPath = /(Dir|File|^auditLog)$/.test(name);
      const paths = isPath ? values.map((value) => resolve('/', value)) : values.flatMap(pathsIn);
      // The other layouts are prefixes of keys, which only look like paths.
      // Nobody opens the file of --joined-file.
      return name.endsWith('Prefix') || name === 'joinedFile' ? [] : paths.map((path) => useOf(name, path));
    })
    .filter(({ path }) => !isWithin({ path: realPath(path), directory: socketDirectory }));
}

function useOf(option: string, path: string): PathUse {
  if (/^(data|wal)Dir$/.test(option)) return { kind: 'data', path };
  if (option === 'configFile') return { kind: 'settings', path };
  if (option === 'initDir') return { kind: 'secrets', path };
  if (/^(auditLog|logOutputs|listen.*Urls)$/.test(option)) {
    return { kind: 'output', path: dirname(path), prefix: basename(path) };
  }
  return { kind: /key|password|token|join|backup/i.test(option) ? 'secret' : 'public', path };
}

/** Finds the paths in `/a`, `unix:///a` and `jwt,priv-key=/a,pub-key=/b`. */
function pathsIn(text: string): string[] {
  return [...text.matchAll(/(?:^|[=,]["']?|unixs?:\/\/)(\/[^,"']*)/g)].map((match) => resolve(match[1]!.trim()));
}

/** RocksDB keeps a file of this name open. */
function openLocks(): string[] {
  const processes = entriesOf('/proc').filter((path) => textOf(`${path}/comm`) === 'rollcall\n');
  const files = processes.flatMap((path) => entriesOf(`${path}/fd`)).map(realPath);
  return files.filter((path) => basename(path) === 'LOCK');
}

function entriesOf(directory: string): string[] {
  return namesIn(directory).map((name) => join(directory, name));
}
