// The roles that bin/ can start: their modules, their summaries for --help, and the environment
// variables that configure them. A role's code is loaded only when needed: a DNS responder must not
// load RocksDB.

import { commonOptions } from '../common/config/common-options.ts';
import type { OptionTable } from '../common/config/option.ts';
import type { RoleModule } from './role-module.ts';

export const roleNames = ['server', 'host', 'agent', 'dns', 'proxy'] as const;
export type RoleName = (typeof roleNames)[number];

/** They start like roles, but have no unit, because a machine may run one for each of many sources. */
export const syncNames = ['sync kubernetes', 'sync consul'] as const;
export type ServingName = RoleName | (typeof syncNames)[number];

export interface RoleInfo {
  readonly summary: string;
  /**
   * In order of precedence, highest first. The server also accepts etcd's own variables, so an
   * etcd.conf works unchanged.
   */
  readonly prefixes: readonly string[];
  /** The flags with which --help begins, if the option table does not begin with them. */
  readonly mostUsed?: readonly string[];
}

export const roles: Readonly<Record<ServingName, RoleInfo>> = {
  server: {
    summary: 'core node: serves the etcd v3 API from a Raft log and RocksDB',
    prefixes: ['ROLLCALL_', 'ETCD_'],
    mostUsed: ['init', 'join', 'join-file', 'address', 'name', 'data-dir', 'config-file', 'log-level'],
  },
  host: {
    summary: 'agent, DNS responder and proxy in one process: runs on every host',
    prefixes: ['ROLLCALL_HOST_'],
  },
  agent: {
    summary: 'agent: registers and checks the services of a host, and serves the HTTP API',
    prefixes: ['ROLLCALL_AGENT_'],
  },
  dns: {
    summary: 'DNS responder: answers from the registry',
    prefixes: ['ROLLCALL_DNS_'],
  },
  proxy: {
    summary: 'proxy: balances connections and requests over the instances of services',
    prefixes: ['ROLLCALL_PROXY_'],
  },
  'sync kubernetes': {
    summary: 'registers the Services of a Kubernetes cluster',
    prefixes: ['ROLLCALL_SYNC_'],
  },
  'sync consul': {
    summary:
      "keeps Consul's services and ours in both; --hand-over, --copy-services, --copy-keys and --remove run once",
    prefixes: ['ROLLCALL_SYNC_'],
  },
};

/** Written out, because bundle.ts only follows imports that it can read. */
const modules: Readonly<Record<ServingName, () => Promise<unknown>>> = {
  server: () => import('../server/main.ts'),
  host: () => import('../host/host.ts'),
  agent: () => preset('agent'),
  dns: () => preset('dns'),
  proxy: () => preset('proxy'),
  'sync kubernetes': () => import('../sync/kubernetes/main.ts'),
  'sync consul': () => import('../sync/consul/main.ts'),
};

async function preset(name: 'agent' | 'dns' | 'proxy'): Promise<unknown> {
  return (await import('../host/presets.ts')).preset(name);
}

export async function loadRole(name: ServingName): Promise<RoleModule> {
  return (await modules[name]()) as RoleModule;
}

/** A role's own options and the common ones. */
export function roleTable(module: RoleModule): OptionTable {
  return { ...module.options, ...commonOptions };
}

/**
 * Variables named ROLLCALL_… that are not the server's: those of other roles, of the client verbs,
 * of our tests, and those that `rollcall run` sets for its command. They may be in the same
 * environment without being mistakes.
 */
export function isForeignVariable(variable: string): boolean {
  const parts =
    'HOST|AGENT|DNS|PROXY|SYNC|DEV|RUN|JOB|ENDPOINTS|CACERT|CERT|KEY|USER|PASSWORD|WATCH|SERVICE|INSTANCE|ADDRESS|DIST|TEST|ZONE|VIRTUAL|DATACENTER';
  return new RegExp(`^ROLLCALL_(${parts})(_|$)`).test(variable);
}
