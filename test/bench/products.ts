// The products under comparison: Rollcall, the etcd on PATH, and a server with fixed answers, which
// shows the limit of the load generator. All get the same flags, which are etcd's; everything else
// is each product's default. Node.js has the flags that the packages give it.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostFlags, nodeFlag, serverFlags } from '../../deploy/package/node-flag.ts';

export const root = join(import.meta.dirname, '..', '..');

export interface Product {
  readonly name: 'rollcall' | 'etcd' | 'dnsmasq' | 'haproxy' | 'nginx' | 'consul' | 'ceiling' | 'limit';
  readonly command: string;
  readonly prefix: readonly string[];
  /** SIGKILL, unless it has something to write at its end. */
  readonly closedBy?: 'SIGTERM';
}

export const rollcall: Product = {
  name: 'rollcall',
  command: process.execPath,
  prefix: [nodeFlag, ...serverFlags, join(root, 'bin', 'rollcall'), 'server'],
};

/** The arguments of Node.js before a role of a host. */
export function programOf({ prefix }: Product): string[] {
  const others = prefix.slice(0, -1).filter((argument) => !serverFlags.includes(argument));
  return others.flatMap((argument) => (argument === nodeFlag ? [nodeFlag, ...hostFlags] : argument));
}

export const etcd: Product = { name: 'etcd', command: 'etcd', prefix: [] };

/** What routes are compared with; the suites write their configuration. */
export const haproxy: Product = { name: 'haproxy', command: 'haproxy', prefix: ['-f'] };
export const nginx: Product = { name: 'nginx', command: 'nginx', prefix: ['-c'] };
/** The peer of the DNS responder. */
export const dnsmasq: Product = { name: 'dnsmasq', command: 'dnsmasq', prefix: [] };

/** The peer of the agent. */
export const consul: Product = { name: 'consul', command: 'consul', prefix: [] };

export const canned: Product = {
  name: 'ceiling',
  command: process.execPath,
  prefix: [join(import.meta.dirname, 'canned-server.ts')],
};

/** The least that a Node.js program can do in Rollcall's place. */
export const limit: Product = {
  name: 'limit',
  command: process.execPath,
  prefix: [join(import.meta.dirname, 'limit-server.ts')],
};

export function rollcallVersion(): string {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version;
}

/** How each tool prints its version. */
const versionQueries = {
  etcd: ['--version', /etcd Version: (\S+)/],
  consul: ['version', /Consul v(\S+)/],
  nginx: ['-v', /nginx\/(\S+)/],
  haproxy: ['-v', /version ([\d.]+)/],
  dnsmasq: ['--version', /version (\S+)/],
  h2load: ['--version', /h2load (\S+)/],
  wrk: ['-v', /(\d+\.\d+\.\d+)/],
  dnsperf: ['-h', /Version (\S+)/],
} as const;

export type Tool = keyof typeof versionQueries;
export const tools = Object.keys(versionQueries) as readonly Tool[];

/** Undefined if there is none on PATH. */
export function versionOf(tool: Tool): string | undefined {
  const [flag, pattern] = versionQueries[tool];
  const { error, stdout, stderr } = spawnSync(tool, [flag], { encoding: 'utf8' });
  return error === undefined ? (pattern.exec(stdout + stderr)?.[1] ?? 'of unknown version') : undefined;
}

/** The reason why not all of them can run. */
export function missingOf(...needed: readonly Tool[]): string | undefined {
  const missing = needed.filter((tool) => versionOf(tool) === undefined);
  return missing.length === 0 ? undefined : `not on PATH: ${missing.join(', ')}`;
}

/** The version of Node.js in the packages: `v24.21.0`. */
export function packagedNode(): string {
  return `v${JSON.parse(readFileSync(join(root, 'deploy', 'package', 'parts.json'), 'utf8')).node.version}`;
}
