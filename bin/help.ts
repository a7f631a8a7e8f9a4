// The output of `rollcall help` and `rollcall <command> --help`.

import { environmentName } from '../common/config/environment.ts';
import type { OptionTable } from '../common/config/option.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { productVersion } from '../common/version.ts';
import { roleNames, roles, type ServingName, syncNames } from './roles.ts';

export interface CommandSummary {
  readonly name: string;
  readonly summary: string;
}

export const devSummary = 'a server and a host in one process, to try things out';
export const validateSummary = 'checks definition files, routes and settings, without a cluster';
export const guardSummary = 'applies intentions in the kernel of this machine; needs root';
export const runSummary = 'wraps one process: registers it, passes signals on, deregisters it';

const syncSummary = { name: 'sync', summary: 'registers the services of another system: sync kubernetes, sync consul' };

export function syncHelp(): string {
  const lines = syncNames.map((name) => `  rollcall ${name} [flags]   ${roles[name].summary}`);
  return ['Usage:', ...lines, '', 'rollcall sync SOURCE --help shows the flags.', ''].join('\n');
}

export function roleHelp(name: ServingName, table: OptionTable): string {
  const { summary, prefixes } = roles[name];
  const variable = environmentName(prefixes[0]!, Object.keys(table)[0]!);
  const also = prefixes.length > 1 ? `, or ${environmentName(prefixes[1]!, Object.keys(table)[0]!)}` : '';
  return [
    `rollcall ${name} - ${summary}`,
    '',
    `Usage: rollcall ${name} [flags]`,
    '',
    flagsHelp(table),
    '',
    `Each flag is also an environment variable (--${Object.keys(table)[0]!} is ${variable}${also}) and a key of the`,
    'file that --config-file names. Flags override the environment, which overrides the file.',
    '',
  ].join('\n');
}

export function overview(verbs: readonly CommandSummary[]): string {
  const line = ({ name, summary }: CommandSummary): string => `  ${name.padEnd(12)} ${summary}`;
  return [
    `rollcall ${productVersion} - service discovery on an etcd v3 core`,
    '',
    'Usage: rollcall COMMAND [flags]',
    '',
    'Roles:',
    ...roleNames.map((name) => line({ name, summary: roles[name].summary })),
    line({ name: 'guard', summary: guardSummary }),
    line(syncSummary),
    line({ name: 'dev', summary: devSummary }),
    line({ name: 'run', summary: runSummary }),
    '',
    'Client commands (same flags and output as etcdctl):',
    ...verbs.map(line),
    '',
    'Other:',
    line({ name: 'validate', summary: validateSummary }),
    line({ name: 'help', summary: 'shows this text, or the help of a command' }),
    '',
    'rollcall COMMAND --help shows the help of a command.',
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
  return [`rollcall dev - ${devSummary}`, '', 'Usage: rollcall dev [flags]', '', flagsHelp(table), ''].join('\n');
}
