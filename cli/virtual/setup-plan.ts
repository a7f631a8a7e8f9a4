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

export function rulesOf({ interfaces, port, range, users }: Setup): string {
  const { gateway } = range;
  const redirect = `ip daddr ${range} meta l4proto tcp dnat to ${gateway}:${port}`;
  const answers = `ip saddr ${gateway} tcp sport ${port} tcp flags & (syn | ack) == syn | ack`;
  const guard = users.length === 0 ? [] : [`${answers} meta skuid { ${users.join(', ')} } accept`, `${answers} drop`];
  const chain = (name: string, hook: string, rules: readonly string[]): string =>
    `  chain ${name} {\n${[`type ${hook}`, ...rules].map((line) => `    ${line}\n`).join('')}  }\n`;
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
      `ip daddr ${gateway} ct status dnat accept`,
      `ip daddr ${gateway} iifname != "lo" meta l4proto tcp reject with tcp reset`,
      `ip daddr ${gateway} iifname != "lo" drop`,
    ]),
    chain('forward', 'filter hook forward priority -10', [`ip daddr ${range} reject`]),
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
}

/** The alias comes last, because it tells the host that everything is there. */
export function setupCommands(setup: Setup, { before, hasBridge, owners }: PlanOptions): Command[] {
  const { gateway } = setup.range;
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
    words(`ip route replace ${setup.range} dev ${virtualBridge} src ${gateway}`),
    { ...words('nft -f -'), input: rulesOf(setup) },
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
