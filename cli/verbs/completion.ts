// `completion bash|zsh|fish`: prints a script that completes verbs and flags.

import { commandTree } from '../completion/command-tree.ts';
import { completionScript, shells } from '../completion/shell-scripts.ts';
import { badArgs } from '../exit-error.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';

/** `verbs` is called when the script is created, because this verb is one of them. */
export function completionOf(verbs: () => Promise<readonly Verb[]>): Verb {
  return defineVerb({
    name: 'completion',
    usage: shells.join('|'),
    summary: 'prints a completion script for a shell',
    options: noOptions,
    words: shells,
    async run({ args, session }) {
      const shell = shells.find((name) => args.length === 1 && name === args[0]);
      if (shell === undefined) {
        throw badArgs(`completion command needs one shell as its argument: ${shells.join(', ')}`);
      }
      session.out.write(completionScript(shell, commandTree(await verbs(), session.otherCommands)));
      return 0;
    },
  });
}
