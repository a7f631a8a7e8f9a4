// The commands that prepare a machine for virtual addresses, and those that undo that. Each can be
// repeated without harm to an open connection. registry/virtual/DESIGN.md explains the rules. Pure.

import { virtualBridge } from '../../common/host/host-network.ts';
import { shellWord } from '../../common/shell-word.ts';
import type { Setup } from '../../registry/virtual/machine-setup.ts';
import { aliasOf, ledgerPrefix } from '../../registry/virtual/machine-setup.ts';
import type { Command } from '../../registry/virtual/network-tools.ts';

/** No ordinary user can listen on it while the host is stopped. */
export const privilegedPort = 986;
/** For a host without that privilege. A rule then lets only certain users answer. */
export const guardedPort = 19_860;

const table = 'table ip rollcall';
/** Adding it first makes the deletion work also if there is none. `nft -f` applies a file at once. */
const withoutTable = `add ${table}\ndelete ${table}\n`;

/** The keepalive of the proxy renews the entry of an open connection twice a minute. */
const remembered = 'flags dynamic, timeout; timeout 2m; size 131072;';

function chain(name: string, hook: string | undefined, rules: readonly string[]): string {
  const lines = hook === undefined ? rules : [`type ${hook}`, ...rules];
  return `  chain ${name} {\n${lines.map((line) => `    ${line}\n`).join('')}  }\n`;
}

/** Refuses a connection to an address that has a sign (`signAddressOf`). `socket` looks only at the packet. */
function signRules({ port, range: { gateway } }: Setup): string[] {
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
function memoryRules({ port, range: { gateway } }: Setup): string[] {
  const ofProxy = `ip saddr ${gateway} tcp sport ${port}`;
  const update = (map: string, value: string): string => `update @${map} { ip daddr . tcp dport : ${value} }`;
  const note = (direction: string, ofClient: string): string =>
    `${ofProxy} ct direction ${direction} ct status snat,dnat ` +
    `${update('clients', `ct ${ofClient} ip saddr . ct ${ofClient} proto-src`)} ` +
    update('dialed', `ct ${ofClient} ip daddr . ct ${ofClient} proto-dst`);
  const type = 'type ipv4_addr . inet_service : ipv4_addr . inet_service;';
  return [
    ...['clients', 'dialed'].map((name) => `  map ${name} { ${type} ${remembered} }\n`),
    chain('memory', 'filter hook output priority -150', [note('reply', 'original'), note('original', 'reply')]),
    chain('to_clients', 'nat hook output priority -120', [`${ofProxy} dnat ip to ip daddr . tcp dport map @clients`]),
    chain('from_dialed', 'nat hook postrouting priority 80', [
      `${ofProxy} snat ip to ct original ip daddr . ct original proto-dst map @dialed`,
    ]),
  ];
}

/** `isBasic`: without the rules that an old nft or kernel may not know. */
export function rulesOf(setup: Setup, isBasic = false): string {
  const { interfaces, port, range, users } = setup;
  const { gateway } = range;
  const redirect = `ip daddr ${range} meta l4proto tcp dnat to ${gateway}:${port}`;
  const answers = `ip saddr ${gateway} tcp sport ${port} tcp flags & (syn | ack) == syn | ack`;
  const guard = users.length === 0 ? [] : [`${answers} meta skuid { ${users.join(', ')} } accept`, `${answers} drop`];
  const chains = [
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
      ...guard,
      `ip daddr ${range} meta l4proto != tcp reject`,
      // The kernel never translates a connection that began while the rules were missing.
      `ip daddr ${range} ip daddr != ${gateway} tcp flags & (syn | ack) == syn reject with tcp reset`,
    ]),
    chain('input', 'filter hook input priority -10', [
      // A program that listens on all addresses of the machine is not the proxy.
      `ip daddr ${gateway} meta l4proto tcp socket wildcard 1 reject with tcp reset`,
      `ip daddr ${gateway} ct status snat,dnat accept`,
      `ip daddr ${gateway} iifname != "lo" meta l4proto tcp reject with tcp reset`,
      `ip daddr ${gateway} iifname != "lo" drop`,
    ]),
    chain('forward', 'filter hook forward priority -10', [`ip daddr ${range} reject`]),
    ...(isBasic ? [] : [...signRules(setup), ...memoryRules(setup)]),
  ];
  return `${withoutTable}${table} {\n${chains.join('')}}\n`;
}

export interface PlanOptions {
  /** What the machine has. */
  readonly before: Setup | undefined;
  /** There is a bridge, perhaps of a set-up that was interrupted. */
  readonly hasBridge: boolean;
  /** They get their ledger's directory before anybody else knows its name. */
  readonly owners: readonly number[];
  /** See `rulesOf`. */
  readonly isBasic: boolean;
}

/** The alias comes last, because it tells the host that everything is there. */
export function setupCommands(setup: Setup, { before, hasBridge, isBasic, owners }: PlanOptions): Command[] {
  const { gateway } = setup.range;
  const route = `ip route replace ${setup.range} dev ${virtualBridge} src`;
  const allowLoopback = `(echo 1 > /proc/sys/net/ipv4/conf/${virtualBridge}/route_localnet) 2> /dev/null`;
  const keepsBridge = String(before?.range) === String(setup.range);
  const ledgers = setup.id === before?.id ? [] : owners.map((user) => ({ user, path: ledgerPrefix(setup) + user }));
  return [
    ...ledgers.flatMap(({ path, user }) => [words(`mkdir -m 700 ${path}`), words(`chown ${user} ${path}`)]),
    ...(hasBridge && !keepsBridge ? [words(`ip link delete ${virtualBridge}`)] : []),
    ...(keepsBridge ? [] : [words(`ip link add ${virtualBridge} type bridge`)]),
    words(`ip address replace ${gateway}/32 dev ${virtualBridge} scope link`),
    words(`ip link set ${virtualBridge} up`),
    // Without the rule, a connection fails after a tenth of a second instead of three.
    words(`ip ntable change name arp_cache dev ${virtualBridge} retrans 100 mcast_probes 1`),
    // Linux reuses the ports of closed connections early if they have a loopback source. In a container, the file may be read-only.
    { argv: ['sh', '-c', `if ${allowLoopback}; then ${route} 127.0.0.1; else ${route} ${gateway}; fi`] },
    { ...words('nft -f -'), input: rulesOf(setup, isBasic) },
    { argv: ['ip', 'link', 'set', virtualBridge, 'alias', aliasOf(setup)] },
  ];
}

export function undoCommands({
  hasBridge,
  ledgers,
}: {
  readonly hasBridge: boolean;
  readonly ledgers: readonly string[];
}): Command[] {
  return [
    { ...words('nft -f -'), input: withoutTable },
    ...(hasBridge ? [words(`ip link delete ${virtualBridge}`)] : []),
    ...ledgers.map((path) => ({ argv: ['rm', '-rf', path] })),
  ];
}

export function scriptOf(commands: readonly Command[]): string {
  const line = ({ argv, input }: Command): string =>
    `${argv.map(shellWord).join(' ')}${input === undefined ? '' : ` <<'RULES'\n${input}RULES`}\n`;
  return `#!/bin/sh\nset -e\n${commands.map(line).join('')}`;
}

/** For commands whose words have no spaces. */
function words(text: string): Command {
  return { argv: text.split(' ') };
}
