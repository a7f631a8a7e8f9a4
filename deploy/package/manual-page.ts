// The manual page rollcall(1), from the tables that also make the help texts.

import { devSummary, guardSummary, runSummary } from '../../bin/help.ts';
import { roleNames, roles, syncNames } from '../../bin/roles.ts';
import { verbSummaries } from '../../cli/verbs.ts';
import { productVersion } from '../../common/version.ts';

interface Item {
  readonly name: string;
  readonly summary: string;
}

export async function manualPage(): Promise<string> {
  const commands = [
    ...[...roleNames, ...syncNames].map((name) => ({ name, summary: roles[name].summary })),
    { name: 'guard', summary: guardSummary },
    { name: 'dev', summary: devSummary },
    { name: 'run', summary: runSummary },
  ];
  return [
    `.TH ROLLCALL 1 "" "rollcall ${productVersion}" "User Commands"`,
    '.SH NAME',
    'rollcall \\- service discovery on an etcd v3 core',
    '.SH SYNOPSIS',
    '.B rollcall\n.I COMMAND\n[\\fIflags\\fR]',
    '.SH DESCRIPTION',
    'Programs register their services with an agent on their host, resolve services over DNS, and reach them',
    'through a local proxy. One process on each host, rollcall host, is all three. Three or five core nodes keep',
    'the registry. All parts speak the etcd v3 protocol.',
    '.PP',
    'The command',
    '.B rollcall help\n.I COMMAND',
    'shows all flags of a command. Each flag is also an environment variable.',
    '.SH ROLES',
    ...commands.flatMap(definition),
    '.SH CLIENT COMMANDS',
    'Those that etcdctl has take its flags, and print what it prints.',
    ...(await verbSummaries()).flatMap(definition),
    '.SH FILES',
    ...files.flatMap(definition),
    '.SH EXIT STATUS',
    '0 after success, another number after a failure; the reason is on standard error.',
    '.SH SEE ALSO',
    'The guides in /usr/share/doc/rollcall. Start with docs/README.md.',
    '',
  ].join('\n');
}

const files: readonly Item[] = [
  {
    name: '/etc/rollcall/rollcall.env',
    summary: 'settings of all roles on this host; client commands find the cluster here',
  },
  { name: '/etc/rollcall/rollcall-ROLE.env', summary: 'settings of one role, with their defaults' },
  { name: '/etc/rollcall/services/', summary: 'services of this host, read by rollcall host or the agent' },
  { name: '/var/lib/rollcall/', summary: 'data of the roles' },
  { name: '/var/lib/rollcall-guard/', summary: 'the last plan of the guard, which "rollcall guard open" suspends' },
];

function definition({ name, summary }: Item): string[] {
  return ['.TP', `.B ${escaped(name)}`, escaped(summary)];
}

/**
 * groff would take a leading dot for a request, a backslash for an escape, and a dash for a hyphen.
 */
function escaped(text: string): string {
  return text.replaceAll('\\', '\\e').replaceAll('-', '\\-').replace(/^[.']/, '\\&$&');
}
