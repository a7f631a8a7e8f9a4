// Reads from the files of a machine what a unit of the package will run with: its user, and the values
// of its options. It does not ask systemd, because packages are also installed where none runs.

import { existsSync, lstatSync, readdirSync, readFileSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { loadOptions } from '../../common/config/load-options.ts';
import type { OptionTable } from '../../common/config/option.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { attempt } from '../../common/runtime/attempt.ts';

export const localUnits = '/etc/systemd/system';
/** In order of precedence (systemd.unit(5)). */
const unitDirectories = [localUnits, '/run/systemd/system', '/usr/lib/systemd/system'];

export interface UnitSettings {
  /** Empty for root, and for a unit that is masked. */
  readonly user: string;
  readonly variables: Readonly<Record<string, string>>;
  /** The words of ExecStart, with the values of variables. */
  readonly command: readonly string[];
}

/** `name`: such as `rollcall-server`. */
export function readUnit(name: string): UnitSettings {
  const text = filesOf(name).map(textOf).join('\n').replaceAll('\\\n', ' ');
  const valuesOf = (key: string): string[] => {
    const values = [...text.matchAll(new RegExp(`^[ \\t]*${key}[ \\t]*=(.*)$`, 'gm'))].map((line) => line[1]!.trim());
    // An empty value resets the list.
    return values.slice(values.lastIndexOf('') + 1);
  };
  const assignments = valuesOf('Environment').flatMap(wordsOf);
  const variables: Record<string, string> = Object.assign(
    Object.fromEntries(assignments.map((word) => word.split(/=(.*)/s, 2))),
    ...valuesOf('EnvironmentFile').map((path) => readEnvironmentFile(textOf(path.replace(/^-/, ''))).variables),
  );
  const command = wordsOf(valuesOf('ExecStart').at(-1) ?? '').flatMap((word) =>
    /^\$\w+$/.test(word)
      ? wordsOf(variables[word.slice(1)] ?? '')
      : word.replace(/\$\{(\w+)\}/g, (_, variable) => variables[variable] ?? ''),
  );
  return { user: valuesOf('User').at(-1) ?? '', variables, command };
}

export function isEnabled(unitFile: string): boolean {
  const lists = namesIn(localUnits).filter((name) => /\.(wants|requires)$/.test(name));
  return lists.some((list) => namesIn(join(localUnits, list)).includes(unitFile));
}

export interface OptionReader {
  readonly table: OptionTable;
  readonly prefixes: readonly string[];
  /** The word of the command after which the flags begin. Without it, only variables count. */
  readonly verb?: string;
}

/** By property name, and without the empty ones. Throws a UsageError if the role would refuse them. */
export function optionTexts(unit: UnitSettings, { table, prefixes, verb }: OptionReader): Map<string, string[]> {
  const { values } = loadOptions(table, {
    argv: verb !== undefined && unit.command.includes(verb) ? unit.command.slice(unit.command.indexOf(verb) + 1) : [],
    env: unit.variables,
    prefixes,
    positionals: 'mixed',
    readFile: textOf,
  });
  const texts = new Map<string, string[]>();
  for (const [name, value] of Object.entries(values)) {
    const found = [value].flat().filter((each): each is string => typeof each === 'string' && each !== '');
    if (found.length > 0) texts.set(name, found);
  }
  return texts;
}

/** The unit's file, and then its drop-ins in the order of their names. */
function filesOf(name: string): string[] {
  const dropIns = new Map<string, string>();
  for (const directory of unitDirectories) {
    for (const folder of [`${name}.service.d`, 'rollcall-.service.d']) {
      for (const file of namesIn(join(directory, folder))) {
        if (file.endsWith('.conf') && !dropIns.has(file)) dropIns.set(file, join(directory, folder, file));
      }
    }
  }
  const main = unitDirectories.map((directory) => join(directory, `${name}.service`)).filter(existsSync);
  return [...main.slice(0, 1), ...[...dropIns.keys()].sort().map((file) => dropIns.get(file)!)];
}

function wordsOf(line: string): string[] {
  const words = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'));
}

/** Empty if the file cannot be read. */
export function textOf(path: string): string {
  return (
    attempt(() =>
      readFileSync(path, 'utf8')
        .replace(/^\uFEFF/, '')
        .replaceAll('\r\n', '\n'),
    ) ?? ''
  );
}

/** Does not follow a link. Undefined if there is no such file, or if root may not see it. */
export function statusOf(path: string): Stats | undefined {
  return attempt(() => lstatSync(path));
}

/** Empty if the directory cannot be read. */
export function namesIn(directory: string): string[] {
  return attempt(() => readdirSync(directory)) ?? [];
}
