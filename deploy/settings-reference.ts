// Makes the tables of docs/reference/settings.md and of the pages of server and host, in which each setting has one row. Options of several roles are one
// setting if they have the same flag and the same help. The roles that have a setting decide its table.

import { loadRole, roleNames, roles, roleTable, type ServingName, syncNames } from '../bin/roles.ts';
import { environmentNames } from '../common/config/load-options.ts';
import type { Option } from '../common/config/option.ts';
import { defaultTextOf, placeholderOf } from '../common/config/option-text.ts';
import { type PartName, withHostFlags } from '../host/options.ts';

/** A setting as one role has it. */
interface Use {
  readonly role: ServingName;
  readonly flag: string;
  readonly option: Option;
}

/** All uses of one setting. The first one gives the row its text. */
type Setting = readonly Use[];

/** The host is first, so that rows use its flags. */
const allRoles: readonly ServingName[] = ['host', ...roleNames.filter((name) => name !== 'host'), ...syncNames];
const parts: readonly PartName[] = ['agent', 'dns', 'proxy'];

/** Each table has the settings of exactly these roles. All others are in the table `several roles`. */
export const rolesOfTables: ReadonlyMap<string, readonly ServingName[]> = new Map([
  ['every role', allRoles],
  ['clients', allRoles.filter((name) => name !== 'server')],
  ['server', ['server']],
  ['host', ['host']],
  ['agent', ['host', 'agent']],
  ['dns', ['host', 'dns']],
  ['proxy', ['host', 'proxy']],
  ['all parts', ['host', ...parts]],
  ['syncs', syncNames],
  ...syncNames.map((name): [string, ServingName[]] => [name, [name]]),
]);

export async function settingTables(): Promise<Map<string, string>> {
  const tables = new Map<string, Setting[]>([...rolesOfTables.keys()].map((name) => [name, []]));
  const others: Setting[] = [];
  for (const setting of await loadSettings()) {
    const having = rolesOf(setting).join();
    const name = [...rolesOfTables].find(([, wanted]) => wanted.join() === having)?.[0];
    (name === undefined ? others : tables.get(name)!).push(setting);
  }
  others.sort((one, other) => one[0]!.flag.localeCompare(other[0]!.flag, 'en'));
  return new Map([
    ...[...tables].map(([name, settings]): [string, string] => [name, table(settings, { namesRoles: false })]),
    ['several roles', table(others, { namesRoles: true })],
  ]);
}

async function loadSettings(): Promise<Setting[]> {
  const uses: Use[] = [];
  for (const role of allRoles) {
    for (const [name, option] of Object.entries<Option>(roleTable(await loadRole(role)))) {
      if (option.hidden !== true) uses.push({ role, flag: `--${name}`, option });
    }
  }
  const settings = new Map<string, Use[]>();
  for (const use of uses) {
    const atHost = uses.find((other) => other.role === 'host' && textOf(other) === textOf(use));
    const key = textOf((atHost && uses.find((other) => isPartOf(atHost, other))) ?? use);
    settings.set(key, [...(settings.get(key) ?? []), use]);
  }
  return [...settings.values()];
}

function textOf({ flag, option }: Use): string {
  return `${flag} ${option.help}`;
}

/** Whether the host has this setting from the other role, perhaps with a prefix. */
function isPartOf(host: Use, { flag, option, role }: Use): boolean {
  const part = parts.find((name) => name === role);
  return (
    part !== undefined &&
    withHostFlags(part, flag) === host.flag &&
    withHostFlags(part, option.help) === host.option.help
  );
}

function rolesOf(setting: Setting): ServingName[] {
  return [...new Set(setting.map(({ role }) => role))];
}

function table(settings: readonly Setting[], { namesRoles }: { readonly namesRoles: boolean }): string {
  const titles = ['flag', ...(namesRoles ? ['roles'] : []), 'default', 'meaning'];
  const rows = settings.map((setting) =>
    [flagsOf(setting), ...(namesRoles ? [rolesOf(setting).join(', ')] : []), defaultsOf(setting), meaningOf(setting)]
      .map((cell) => cell.replaceAll('|', '\\|'))
      .join(' | '),
  );
  return [`| ${titles.join(' | ')} |`, `|${'---|'.repeat(titles.length)}`, ...rows.map((row) => `| ${row} |`), ''].join(
    '\n',
  );
}

function flagsOf(setting: Setting): string {
  const [first, ...more] = new Set(setting.map(({ flag }) => flag));
  return [`${first} ${placeholderOf(setting[0]!.option)}`.trim(), ...more].map((flag) => `\`${flag}\``).join(', ');
}

/** Names the roles only if they differ. */
function defaultsOf(setting: Setting): string {
  const defaults = [...new Set(setting.map(({ option }) => defaultTextOf(option)))];
  if (defaults.length === 1) return defaults[0] === '' ? '' : `\`${defaults[0]}\``;
  const having = (text: string): Setting => setting.filter(({ option }) => defaultTextOf(option) === text);
  return defaults.map((text) => `${rolesOf(having(text)).join(', ')}: ${text ? `\`${text}\`` : 'none'}`).join('; ');
}

/** With the further variables that all its roles read. */
function meaningOf(setting: Setting): string {
  const { env = [], help } = setting[0]!.option;
  const variables = setting.map(({ flag, option, role }) =>
    environmentNames(flag.slice(2), option, roles[role].prefixes),
  );
  const shared = env.filter((variable) => variables.every((names) => names.includes(variable)));
  return [help, ...shared.map((variable) => `also \`${variable}\``)].join('; ');
}
