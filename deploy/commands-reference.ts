// Makes the lists of docs/reference/commands.md, in which each command has the summary of its help.

import { type CommandSummary, ownSummaries } from '../bin/help.ts';
import { roles, syncNames } from '../bin/roles.ts';
import { isEtcdctls } from '../cli/command-names.ts';
import { loadVerbs } from '../cli/verbs.ts';

/** By the beginning of a command's name: the page that describes it. The first match counts. */
const pages: Readonly<Record<string, string>> = {
  server: 'server-settings',
  host: 'host-settings',
  agent: 'host-settings',
  dns: 'host-settings',
  proxy: 'host-settings',
  guard: 'guard',
  'sync kubernetes': 'kubernetes-sync',
  'sync consul': 'consul-bridge',
  dev: 'dev',
  run: 'run',
  validate: 'files',
  status: 'operations',
  explain: '../runbooks/troubleshooting',
  doctor: '../runbooks/troubleshooting',
  debug: '../runbooks/report-a-bug',
  apply: 'settings-files',
  export: 'settings-files',
  'service wait': 'drains',
  'service drain': 'drains',
  'node drain': 'drains',
  'service release': 'holds',
  'service retire': 'usage',
  'service callers': 'usage',
  'service traffic': 'usage',
  'service history': 'history',
  'service watch': 'history',
  'service policy': 'policies',
  'service rules': 'traffic-rules',
  'service split': 'splits',
  'service alias': 'aliases',
  'node forget': 'joining',
  'node reset': 'joining',
  'join-token': 'joining',
  'kv history': 'earlier-values',
  'kv rollback': 'earlier-values',
  'earlier-values': 'earlier-values',
  kv: 'kv',
  intention: 'intentions',
  datacenter: 'datacenters',
  acl: 'acls',
  access: 'roles',
  'auth setup': 'own-ca',
  'auth passwords': 'security',
  'cert rotate': 'certificates',
  cert: 'own-ca',
  token: 'agent-api',
  'sign-on': 'sign-on',
  login: 'sign-on',
  logout: 'sign-on',
  profile: 'client',
  dashboard: 'dashboard',
  resolver: 'dns-forwarding',
  virtual: 'virtual-addresses',
  xds: 'xds',
  coredns: 'kubernetes',
  lock: 'lock',
  snapshot: 'backup',
};

export async function commandLists(): Promise<Map<string, string>> {
  const verbs = (await loadVerbs()).toSorted((one, other) => one.name.localeCompare(other.name, 'en'));
  const syncs = syncNames.map((name) => ({ name, summary: roles[name].summary }));
  return new Map([
    ['processes', list(ownSummaries.flatMap((command) => (command.name === 'sync' ? syncs : [command])))],
    ['own commands', list(verbs.filter(({ name }) => !isEtcdctls(name)))],
    ['commands of etcdctl', list(verbs.filter(({ name }) => isEtcdctls(name)))],
  ]);
}

function list(commands: readonly CommandSummary[]): string {
  const lines = commands.map(({ name, summary }) => {
    const page = Object.entries(pages).find(([start]) => `${name} `.startsWith(`${start} `))?.[1];
    return `- ${page === undefined ? `\`${name}\`` : `[\`${name}\`](${page}.md)`}: ${summary}\n`;
  });
  return lines.join('');
}
