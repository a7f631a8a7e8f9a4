// The settings of `rollcall host`, made from the tables of its three parts, and the way back to the
// values of each part. Shared settings and the agent's keep their names; the others get a prefix.

import { aclOptions } from '../access/acl/acl-options.ts';
import { joinOptions } from '../access/trust/join-options.ts';
import { options as agentOptions } from '../agent/options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { type Environment, environmentName } from '../common/config/environment.ts';
import {
  defineOptions,
  type Option,
  type OptionTable,
  type OptionValues,
  propertyName,
} from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { options as dnsOptions } from '../dns/options.ts';
import { defaultGuardSocket } from '../network/intentions/plan.ts';
import { options as proxyOptions } from '../proxy/options.ts';
import { registryOptions } from '../registry/catalog/registry-options.ts';

export const tables = { agent: agentOptions, dns: dnsOptions, proxy: proxyOptions } as const;

export type PartName = keyof typeof tables;

const part = (help: string) => ({ kind: 'boolean', default: true, section: 'Parts', help }) as const;

export const shared = defineOptions({
  ...registryOptions,
  ...clientOptions,
  ...aclOptions,
  join: { ...joinOptions.join, env: ['ROLLCALL_JOIN'] },
  'join-file': { ...joinOptions['join-file'], env: ['ROLLCALL_JOIN_FILE'], section: 'Cluster' },
  init: {
    ...rowsIn('Cluster').flag(
      'join the cluster that the core node on this machine bootstraps, with the token in --own-host-token; ignored if other settings name a cluster',
    ),
    env: ['ROLLCALL_INIT'],
  },
  'own-host-token': {
    ...joinOptions['join-file'],
    env: ['ROLLCALL_OWN_HOST_TOKEN'],
    section: 'Cluster',
    help: 'with --init: file to which the core node on this machine writes the join token for this host',
  },
  'data-dir': {
    ...agentOptions['data-dir'],
    help: 'directory for registrations and a copy of the registry; you can reuse the data directory of "rollcall agent"',
  },
  'drop-expired': agentOptions['drop-expired'],
  prefix: {
    ...registryOptions.prefix,
    help: 'key prefix of the registry; a prefix other than the default needs --agent=false',
  },
  domain: dnsOptions.domain,
  'xds-listen': { ...proxyOptions['xds-listen'], section: 'xDS' },
  'virtual-range': {
    ...rowsIn('Parts').text(
      'RANGE',
      'range of virtual IP addresses for names like db.virtual.rollcall.internal, such as 198.18.0.0/16; use the range that you gave to "rollcall virtual setup"',
    ),
    env: ['ROLLCALL_VIRTUAL_RANGE'],
  },
  callers: rowsIn('Intentions').list(
    'NAME[=USER]',
    'names by which intentions know the callers on this machine: "billing=alice" is a Unix user, "batch=172.17.0.2" is an address on a network bridge, and "report" is the whole machine',
  ),
  'calls-via': rowsIn('Intentions').list(
    'INTERFACE',
    'admit other machines to the ports of enforced services only from these network interfaces, such as wg0 of a VPN',
  ),
  'guard-socket': {
    kind: 'string',
    default: defaultGuardSocket,
    env: ['ROLLCALL_GUARD_SOCKET'],
    placeholder: 'PATH',
    section: 'Intentions',
    help: 'Unix socket of "rollcall guard", the optional process that enforces intentions with nftables',
  },
  agent: part('run the agent; --agent=false turns it off'),
  dns: part('run the DNS responder'),
  proxy: part('run the proxy'),
});

export type HostValues = OptionValues<typeof shared> & {
  /** The operator has set --proxy-listen-addr, perhaps to its default. */
  readonly isEtcdPortChosen?: boolean;
  /** The command, if it is not `host`. */
  readonly preset?: PartName;
};

/** What most hosts need. --help begins with these. */
const usual = [
  'join',
  'endpoints',
  'data-dir',
  'config-dir',
  'node',
  'advertise',
  'dns-listen',
  'virtual-range',
  'proxy-http-listen',
  'proxy-route',
];

const titles: Readonly<Record<PartName, string>> = { agent: 'Agent', dns: 'DNS', proxy: 'Proxy' };

/** `listen` of the DNS responder is `dns-listen`. */
export function hostFlag(name: PartName, flag: string): string {
  return name === 'agent' || Object.hasOwn(shared, flag) || !Object.hasOwn(tables[name], flag)
    ? flag
    : `${name}-${flag}`;
}

/** A text of a part, with its flags as the host has them. */
export function withHostFlags(name: PartName, text: string): string {
  return text.replace(/(?<![\w-])--([a-z][a-z-]*)/g, (_, flag: string) => `--${hostFlag(name, flag)}`);
}

function rowsOf(name: PartName): (readonly [string, Option])[] {
  const own = Object.entries<Option>(tables[name]).filter(([flag]) => !Object.hasOwn(shared, flag));
  return own.map(([flag, option]) => {
    const part = option.section.replace(/^(?!Consul)[A-Z](?=[a-z])/, (letter) => letter.toLowerCase());
    const section = option.section === titles[name] ? option.section : `${titles[name]}, ${part}`;
    if (name === 'agent') return [flag, { ...option, section }];
    const { aliases: _aliases, env: _env, fileKeys: _fileKeys, short: _short, ...rest } = option;
    // The port serves the metrics of the whole host, so it also has the name that it has on a core node.
    const aliases = flag === 'listen-metrics-urls' ? { aliases: [flag] } : {};
    return [hostFlag(name, flag), { ...rest, ...aliases, section, help: withHostFlags(name, option.help) }];
  });
}

function hostTable(): OptionTable {
  const { agent, dns, proxy, domain, ...rest } = shared;
  const names = { domain: { ...domain, section: 'Registry' } };
  const parts = Object.fromEntries([...rowsOf('agent'), ...rowsOf('dns'), ...rowsOf('proxy')]);
  const all: OptionTable = { agent, dns, proxy, ...rest, ...names, ...parts };
  const first = usual.map((flag) => [flag, { ...all[flag]!, section: 'Most used' }] as const);
  return Object.fromEntries([...first, ...Object.entries(all).filter(([flag]) => !usual.includes(flag))]);
}

export const options = hostTable();

export function valuesOf<N extends PartName>(name: N, values: HostValues): OptionValues<(typeof tables)[N]> {
  const byProperty: Readonly<Record<string, unknown>> = values;
  const rows = Object.keys(tables[name]).map((flag) => [
    propertyName(flag),
    byProperty[propertyName(hostFlag(name, flag))],
  ]);
  return Object.fromEntries(rows);
}

/**
 * Warnings about settings that were made for the separate roles. One that is lost in a move to
 * `host` may be the name of the node, or a token.
 */
export function environmentWarnings(env: Environment): readonly string[] {
  return (Object.keys(tables) as PartName[]).flatMap((name) =>
    Object.keys(tables[name]).flatMap((flag) => {
      const separate = environmentName(`ROLLCALL_${name.toUpperCase()}_`, flag);
      const own = environmentName('ROLLCALL_HOST_', hostFlag(name, flag));
      return env[separate] && !env[own] ? [`${separate}: ignored; "rollcall host" reads ${own}`] : [];
    }),
  );
}
