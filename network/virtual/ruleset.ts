// The nftables table behind virtual addresses. Operators save their firewall with `nft list ruleset`, so use only what
// every nft from 0.9.8 on can print and read again. Pure. The table has three groups of chains:
//
// - `basicChains` lead each TCP connection to the range to the proxy, which listens at the gateway address. They make
//   the dialed address its source, so that the proxy knows which service is meant.
// - `refusalChains` refuse a connection while its service has no instance.
// - `recoveryChains` keep open connections alive when somebody flushes the kernel's connection tracking.

import { createHash } from 'node:crypto';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';
import { deleteTable } from '../nft/script.ts';
import type { Setup } from './machine-setup.ts';

export const table = 'ip rollcall';
export const withoutTable: string = deleteTable(table);

/** The keepalive of the proxy renews the entry of an open connection twice a minute. */
const mapOptions = 'flags dynamic, timeout; timeout 2m;';
/** The connections that the maps have noted in the last half minute. Their packets cost one lookup instead of four updates. */
const recentSet = 'noted_lately';
const connectionsMax = 65_536;
/** These versions read the elements of all tables for any listing, so large maps would stall the guard. */
const slowNft = { versions: /\bv(0\.|1\.0\.[01]\b)/, connectionsMax: 4_096 } as const;

export interface NatRuleset {
  /** The input of `nft -f`, which replaces the table. */
  readonly script: string;
  /** An empty chain that is named after a digest of the rest. */
  readonly marker: string;
  readonly ruleCount: number;
}

export interface Abilities {
  /** Without the rules that a kernel may not know. */
  readonly isBasic?: boolean;
  /** The output of `nft --version`. */
  readonly nftVersion?: string;
}

/** One connection: its client as the proxy sees that, and both ends as the client sees them. */
export interface Ends {
  readonly seen: Endpoint;
  readonly client: Endpoint;
  readonly dialed: Endpoint;
}

/** Addresses and ports have separate maps, because nft before 1.0.6 prints only half of a joined value. */
const maps = [
  { name: 'client_addresses', type: 'ipv4_addr', field: 'ip saddr', of: ({ client }: Ends) => client.address },
  { name: 'client_ports', type: 'inet_service', field: 'proto-src', of: ({ client }: Ends) => client.port },
  { name: 'dialed_addresses', type: 'ipv4_addr', field: 'ip daddr', of: ({ dialed }: Ends) => dialed.address },
  { name: 'dialed_ports', type: 'inet_service', field: 'proto-dst', of: ({ dialed }: Ends) => dialed.port },
] as const;

/** A chain, a set or a map. Give a new one a name with an underscore: nft's keywords change, but have none. */
interface Part {
  readonly text: string;
  readonly rules: readonly string[];
}

function chain(name: string, hook: string | undefined, rules: readonly string[]): Part {
  const lines = hook === undefined ? rules : [`type ${hook}`, ...rules];
  return { rules, text: `  chain ${name} {\n${lines.map((line) => `    ${line}\n`).join('')}  }\n` };
}

function basicChains({ interfaces, port, range, users }: Setup): Part[] {
  const { gateway } = range;
  const redirect = `ip daddr ${range} meta l4proto tcp dnat to ${gateway}:${port}`;
  const answers = `ip saddr ${gateway} tcp sport ${port} tcp flags & (syn | ack) == syn | ack`;
  // Only these users may be the proxy.
  const ofOtherUsers =
    users.length === 0 ? [] : [`${answers} meta skuid { ${users.join(', ')} } accept`, `${answers} drop`];
  return [
    chain('programs', 'nat hook output priority -110', [redirect]),
    chain(
      'containers',
      'nat hook prerouting priority -110',
      interfaces.map((name) => `iifname "${name}" ${redirect}`),
    ),
    chain('sources', 'nat hook postrouting priority 90', [
      `oifname "lo" ip daddr ${gateway} tcp dport ${port} snat to ct original ip daddr`,
    ]),
    chain('output', 'filter hook output priority -10', [
      ...ofOtherUsers,
      `ip daddr ${range} meta l4proto != tcp reject`,
      // The kernel never translates a connection that began while the rules were missing.
      `ip daddr ${range} ip daddr != ${gateway} tcp flags & (syn | ack) == syn reject with tcp reset`,
    ]),
    chain('input', 'filter hook input priority -10', [
      // A program that listens on all addresses of the machine is not the proxy.
      `ip daddr ${gateway} tcp flags & syn == syn socket wildcard 1 reject with tcp reset`,
      `ip daddr ${gateway} ct status snat,dnat accept`,
      `ip daddr ${gateway} iifname != "lo" meta l4proto tcp reject with tcp reset`,
      `ip daddr ${gateway} iifname != "lo" drop`,
    ]),
    chain('forward', 'filter hook forward priority -10', [`ip daddr ${range} reject`]),
  ];
}

/**
 * The host may not change rules, so it marks an address as closed by listening at its counterpart in 127.0.0.0/8
 * (`signAddressOf`). The chain gives the packet that address, and refuses it if `socket` finds a listener there.
 */
function refusalChains({ port, range: { gateway } }: Setup): Part[] {
  return [
    chain('sign', undefined, [
      'ip daddr set ct original ip daddr & 0.255.255.255 | 127.0.0.0',
      // With br_netfilter, the reset goes straight to the bridge, so it must not need a translation.
      'meta l4proto tcp socket wildcard 0 ip daddr set ct original ip daddr tcp dport set ct original proto-dst reject with tcp reset',
      `ip daddr set ${gateway}`,
    ]),
    chain('closed', 'filter hook input priority -20', [
      `ip daddr ${gateway} tcp dport ${port} tcp flags & (syn | ack) == syn ct status dnat jump sign`,
    ]),
  ];
}

/** Remembers both ends of each connection, so that a packet of the proxy can restore a translation that was flushed. */
function recoveryChains({ port, range: { gateway } }: Setup, size: number): Part[] {
  const ofProxy = `ip saddr ${gateway} tcp sport ${port}`;
  const peer = 'ip daddr . tcp dport';
  const note = (direction: string, ofClient: string): string =>
    `ct direction ${direction} ct status snat,dnat ` +
    maps.map(({ field, name }) => `update @${name} { ${peer} : ct ${ofClient} ${field} } `).join('') +
    `update @${recentSet} { ${peer} }`;
  const place = (end: string, key: string): string => `${key} map @${end}_addresses : ${key} map @${end}_ports`;
  return [
    ...maps.map(({ name, type }) => ({
      text: `  map ${name} { type ipv4_addr . inet_service : ${type}; ${mapOptions} size ${size}; }\n`,
      rules: [],
    })),
    {
      text: `  set ${recentSet} { type ipv4_addr . inet_service; flags dynamic, timeout; timeout 30s; size ${size}; }\n`,
      rules: [],
    },
    chain('note_now', undefined, [note('reply', 'original'), note('original', 'reply')]),
    chain('note_ends', 'filter hook output priority -150', [
      `${ofProxy} ${peer} != @${recentSet} goto note_now`,
      `${ofProxy} tcp flags & syn == syn goto note_now`,
    ]),
    chain('to_clients', 'nat hook output priority -120', [
      `${ofProxy} dnat to ${place('client', peer)}`,
      // The proxy sends it again when the maps have been filled. Untranslated, it would be answered with a reset.
      `${ofProxy} drop`,
    ]),
    chain('from_dialed', 'nat hook postrouting priority 80', [
      `${ofProxy} snat to ${place('dialed', 'ct original ip daddr . ct original proto-dst')}`,
    ]),
  ];
}

function sizeFor(nftVersion: string): number {
  return slowNft.versions.test(nftVersion) ? slowNft.connectionsMax : connectionsMax;
}

/** Adds to what the maps remember. It leaves half of them to new connections. */
export function memoryScript(all: readonly Ends[], nftVersion: string): string {
  const known = all.slice(0, sizeFor(nftVersion) / 2);
  const lines = maps.map(({ name, of }) => {
    const elements = known.map((ends) => `${ends.seen.address} . ${ends.seen.port} : ${of(ends)}`);
    return `add element ${table} ${name} { ${elements.join(', ')} }\n`;
  });
  return known.length === 0 ? '' : lines.join('');
}

export const withoutMemory = `flush set ${table} ${recentSet}\n${maps.map(({ name }) => `flush map ${table} ${name}\n`).join('')}`;

export function rulesetOf(setup: Setup, { isBasic = false, nftVersion = '' }: Abilities = {}): NatRuleset {
  const more = isBasic ? [] : [...refusalChains(setup), ...recoveryChains(setup, sizeFor(nftVersion))];
  const parts = [...basicChains(setup), ...more];
  const body = parts.map(({ text }) => text).join('');
  const marker = `rules_${createHash('sha256').update(body).digest('hex').slice(0, 16)}`;
  return {
    script: `${withoutTable}table ${table} {\n${body}${chain(marker, undefined, []).text}}\n`,
    marker,
    ruleCount: parts.flatMap(({ rules }) => rules).length,
  };
}
