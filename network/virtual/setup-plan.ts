// The commands that prepare a machine for virtual addresses, and those that undo that. Each can be
// repeated without harm to an open connection. network/virtual/DESIGN.md explains the rules. Pure.

import { secondLastLinkIndex } from '../../common/config/hidden-links.ts';
import { virtualBridge } from '../../common/host/host-network.ts';
import { type Command, words } from '../../common/host/run-tool.ts';
import { shellWord } from '../../common/shell-word.ts';
import { loadCommand } from '../nft/nft.ts';
import { bridgeCommands } from './bridge.ts';
import { aliasOf, ledgerPrefix, type Setup } from './machine-setup.ts';
import { type Abilities, rulesetOf, withoutTable } from './ruleset.ts';

/** No ordinary user can listen on it while the host is stopped. */
export const privilegedPort = 986;
/** For a host without that privilege. A rule then lets only certain users answer. */
export const guardedPort = 19_860;

export interface PlanOptions extends Abilities {
  /** What the machine has. */
  readonly before: Setup | undefined;
  /** There is a bridge, perhaps of a set-up that was interrupted. */
  readonly hasBridge: boolean;
  /** They get their ledger's directory before anybody else knows its name. */
  readonly owners: readonly number[];
}

export function setupCommands(setup: Setup, { before, hasBridge, owners, ...abilities }: PlanOptions): Command[] {
  const keepsBridge = String(before?.range) === String(setup.range);
  const ledgers = setup.id === before?.id ? [] : owners.map((user) => ({ user, path: ledgerPrefix(setup) + user }));
  const rules = loadCommand(rulesetOf(setup, abilities).script);
  const alias = { argv: ['ip', 'link', 'set', virtualBridge, 'alias', aliasOf(setup)] };
  return [
    ...ledgers.flatMap(({ path, user }) => [words(`mkdir -m 700 ${path}`), words(`chown ${user} ${path}`)]),
    ...(hasBridge && !keepsBridge ? [words(`ip link delete ${virtualBridge}`)] : []),
    ...(keepsBridge ? [] : [words(`ip link add ${virtualBridge} index ${secondLastLinkIndex} type bridge`)]),
    ...bridgeCommands(setup.range),
    // A first alias tells the host that everything is there. An outdated one would make `virtual maintain` revert the rules.
    ...(keepsBridge ? [alias, rules] : [rules, alias]),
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
    // The bridge goes first, or `virtual maintain` would restore the table.
    ...(hasBridge ? [words(`ip link delete ${virtualBridge}`)] : []),
    loadCommand(withoutTable),
    ...ledgers.map((path) => ({ argv: ['rm', '-rf', path] })),
  ];
}

export function scriptOf(commands: readonly Command[]): string {
  const line = ({ argv, input }: Command): string =>
    `${argv.map(shellWord).join(' ')}${input === undefined ? '' : ` <<'RULES'\n${input}RULES`}\n`;
  return `#!/bin/sh\nset -e\n${commands.map(line).join('')}`;
}
