// The help of a verb, of a group of verbs, and of the flags that all verbs share.

import { flagsHelp, wrap } from '../common/config/option-text.ts';
import { aliases } from './aliases.ts';
import { withExamples } from './examples.ts';
import { globalOptions } from './settings/global-options.ts';
import type { Verb } from './verb.ts';
import { groupSummaries, loadVerbs } from './verbs.ts';

export async function groupHelp(group: string): Promise<string> {
  const members = await loadVerbs(group);
  return [
    `rollcall ${group} - ${groupSummaries[group]}`,
    '',
    ...members.map(({ name, summary }) => {
      const alias = [...aliases].find(([, target]) => target === name)?.[0];
      return `  ${name.padEnd(22)} ${summary}${alias === undefined ? '' : ` (also "${alias}")`}`;
    }),
    '',
  ].join('\n');
}

export function verbHelp({ name, usage, summary, details, options, isOffline }: Verb): string {
  const names = Object.entries(globalOptions).map(([flag, option]) =>
    'short' in option ? `-${option.short}|--${flag}` : `--${flag}`,
  );
  const shared = wrap(isOffline ? '-w|--write-out' : names.join(' '), 98).map((line) => `  ${line}`);
  const paragraphs = [
    `rollcall ${name} - ${summary}`,
    `Usage: rollcall ${name} ${usage}`.trimEnd(),
    details,
    flagsHelp(options),
    ['Global flags, which "rollcall help flags" explains:', ...shared].join('\n'),
  ];
  return withExamples(`${paragraphs.filter(Boolean).join('\n\n')}\n`);
}

export function globalFlagsHelp(): string {
  const title = 'The flags of all client commands. Each is also a variable: --endpoints is ROLLCALL_ENDPOINTS.';
  return `${title}\n\n${flagsHelp(globalOptions)}\n`;
}
