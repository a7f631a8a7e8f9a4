// The output of `rollcall --help`: every command on one screen, ordered by task.

import { etcdctlCommands } from '../cli/command-names.ts';
import { wrap } from '../common/config/option-text.ts';
import { productVersion } from '../common/version.ts';
import { type CommandSummary, ownSummaries } from './help.ts';

/** Each of these commands gets a line with its summary. */
const tasks: Readonly<Record<string, readonly string[]>> = {
  'Everyday work': ['status', 'service', 'node', 'explain', 'doctor', 'intention', 'kv', 'apply', 'export', 'debug'],
  'Run Rollcall': ['dev', 'server', 'host', 'run', 'validate'],
  'Give access': ['access', 'profile', 'dashboard', 'join-token'],
};

/** These are only named. A command without a place is listed as `other`. */
const topics: Readonly<Record<string, readonly string[]>> = {
  'host parts': ['agent', 'dns', 'proxy', 'guard'],
  network: ['resolver', 'virtual', 'xds', 'coredns', 'datacenter', 'sync'],
  security: ['acl', 'auth', 'cert', 'token'],
};

export function overview(verbs: readonly CommandSummary[]): string {
  const summaries = new Map([...verbs, ...ownSummaries].map(({ name, summary }) => [name, summary]));
  const known = (names: readonly string[]): string[] => names.filter((name) => summaries.has(name));
  const line = (name: string, text: string): string => `  ${name.padEnd(11)} ${text}`;
  const placed = [...Object.values(tasks), ...Object.values(topics), etcdctlCommands].flat();
  const other = [...summaries.keys()].filter((name) => !placed.includes(name));
  return [
    `rollcall ${productVersion} - service discovery on an etcd v3 core`,
    '',
    'Usage: rollcall COMMAND [flags]       "rollcall COMMAND --help" shows examples and flags',
    ...Object.entries(tasks).flatMap(([task, names]) => [
      '',
      `${task}:`,
      ...known(names).map((name) => line(name, summaries.get(name)!)),
    ]),
    '',
    'More commands:',
    ...Object.entries({ ...topics, other }).map(([topic, names]) => line(`${topic}:`, known(names).join(', '))),
    '',
    'Commands of etcdctl, with the same flags and output:',
    ...wrap(known(etcdctlCommands).join(', '), 98).map((names) => `  ${names}`),
    '',
  ].join('\n');
}
