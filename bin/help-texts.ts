// Renders the help of every command for main.ts, with the functions that the commands use themselves.

import { withExamples } from '../cli/examples.ts';
import { groupHelp, verbHelp } from '../cli/verb-help.ts';
import { groupNames, loadVerbs, verbSummaries } from '../cli/verbs.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { runDev } from './dev.ts';
import { runGuard } from './guard.ts';
import { roleHelp, syncHelp } from './help.ts';
import { overview } from './overview.ts';
import { processShell } from './process-shell.ts';
import { loadRole, roleNames, roleTable, syncNames } from './roles.ts';
import { runWrapped } from './run-wrapped.ts';
import { runValidate } from './validate.ts';

/** By command; the overview has the empty name. */
export async function helpTexts(): Promise<Map<string, string>> {
  const texts = new Map([
    ['', overview(await verbSummaries())],
    ['sync', withExamples(syncHelp())],
  ]);
  for (const group of groupNames) texts.set(group, await groupHelp(group));
  for (const verb of await loadVerbs()) texts.set(verb.name, verbHelp(verb));
  for (const name of [...roleNames, ...syncNames]) {
    texts.set(name, withExamples(roleHelp(name, roleTable(await loadRole(name)))));
  }
  for (const [name, run] of Object.entries({ dev: runDev, guard: runGuard, run: runWrapped, validate: runValidate })) {
    const print = (text: string): 0 => {
      texts.set(name, withExamples(text));
      return 0;
    };
    await run(['--help'], { shell: { ...processShell, env: {}, print }, clock: realClock, random: systemRandom });
  }
  return texts;
}
