// Which of the program's three bundles has a command.

import { consulModesIn } from '../cli/consul/mode-flags.ts';

/** The first words of all commands that are no client verbs. */
export const otherCommands: readonly string[] = 'server host agent dns proxy guard sync dev run validate help'.split(
  ' ',
);

/** Whether it is `sync consul` with a flag that makes it a client command. */
export function isConsulMode([word, source, ...flags]: readonly string[]): boolean {
  return word === 'sync' && source === 'consul' && consulModesIn(flags).length > 0;
}

export function isMaintain([word, second]: readonly string[]): boolean {
  return word === 'virtual' && second === 'maintain';
}

/** The module of this directory whose function `main` runs the command. */
export function moduleOf(argv: readonly string[]): 'client.ts' | 'privileged.ts' | 'servers.ts' {
  const [word = 'help'] = argv;
  if (word === 'guard' || isMaintain(argv)) {
    // servers.ts has these commands too, with the examples for their help.
    return argv.some((each) => /^--?h(elp)?(=|$)/.test(each)) ? 'servers.ts' : 'privileged.ts';
  }
  return otherCommands.includes(word) && word !== 'help' && !isConsulMode(argv) ? 'servers.ts' : 'client.ts';
}

/** Whether global flags may stand before a command that is no verb. */
export function mayHaveFlagsFirst(argv: readonly string[]): boolean {
  const isFlag = (word: string | undefined): boolean => word?.startsWith('-') === true && word !== '--';
  return isFlag(argv[0]) ? argv.some((word) => otherCommands.includes(word)) : argv[0] === 'sync' && isFlag(argv[1]);
}
