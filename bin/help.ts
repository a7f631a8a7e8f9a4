// The output of `rollcall <command> --help` for roles and the other commands that are not verbs.

import { environmentName } from '../common/config/environment.ts';
import type { OptionTable } from '../common/config/option.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { roleNames, roles, type ServingName, syncNames } from './roles.ts';

export interface CommandSummary {
  readonly name: string;
  readonly summary: string;
}

export const devSummary = 'a server and a host in one process, for a laptop, Compose or tests';
export const validateSummary = 'checks definition files, routes and settings, without a cluster';
export const guardSummary = 'applies intentions in the kernel of this machine; needs root';
export const runSummary = 'wraps one process: registers it, passes signals on, deregisters it';

const syncSummary = 'registers the services of another system';

/** The commands that are not verbs. */
export const ownSummaries: readonly CommandSummary[] = [
  ...roleNames.map((name) => ({ name, summary: roles[name].summary })),
  { name: 'guard', summary: guardSummary },
  { name: 'sync', summary: syncSummary },
  { name: 'dev', summary: devSummary },
  { name: 'run', summary: runSummary },
  { name: 'validate', summary: validateSummary },
  { name: 'help', summary: 'shows the help of a command' },
];

export function syncHelp(): string {
  const lines = syncNames.map((name) => `  rollcall ${name} [flags]   ${roles[name].summary}`);
  return [
    `rollcall sync - ${syncSummary}`,
    '',
    'Usage:',
    ...lines,
    '',
    'rollcall sync SOURCE --help shows the flags.',
    '',
  ].join('\n');
}

export function roleHelp(name: ServingName, table: OptionTable): string {
  const { summary, prefixes, mostUsed = [] } = roles[name];
  const first = mostUsed.map((flag) => [flag, { ...table[flag]!, section: 'Most used' }] as const);
  const others = Object.entries(table).filter(([flag]) => !mostUsed.includes(flag));
  const variable = environmentName(prefixes[0]!, Object.keys(table)[0]!);
  const also = prefixes.length > 1 ? `, or ${environmentName(prefixes[1]!, Object.keys(table)[0]!)}` : '';
  return [
    `rollcall ${name} - ${summary}`,
    '',
    `Usage: rollcall ${name} [flags]`,
    '',
    flagsHelp(Object.fromEntries([...first, ...others])),
    '',
    `Each flag is also an environment variable (--${Object.keys(table)[0]!} is ${variable}${also}) and a key of the`,
    'file that --config-file names. Flags override the environment, which overrides the file.',
    '',
  ].join('\n');
}

export function runHelp(table: OptionTable): string {
  return [
    `rollcall run - ${runSummary}`,
    '',
    'Usage: rollcall run [flags] -- COMMAND ARGS…',
    '',
    flagsHelp(table),
    '',
  ].join('\n');
}

export function devHelp(table: OptionTable): string {
  return [
    `rollcall dev - ${devSummary}`,
    '',
    'Usage: rollcall dev [flags] [-- COMMAND ARGS…]',
    '',
    flagsHelp(table),
    '',
  ].join('\n');
}
