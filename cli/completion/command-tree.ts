// What the shells complete, derived from the table of verbs: the words and flags that may follow at
// each position of the command line.

import type { OptionTable } from '../../common/config/option.ts';
import { globalOptions } from '../settings/global-options.ts';
import type { Verb } from '../verb.ts';

export interface CommandPlace {
  /** The words of the command so far: '', 'lease', 'lease grant'. */
  readonly path: string;
  readonly words: readonly string[];
  /** With dashes. */
  readonly flags: readonly string[];
}

export interface CommandTree {
  readonly places: readonly CommandPlace[];
  /** Flags that take the next word as their value, with dashes. */
  readonly valuedFlags: readonly string[];
}

export function commandTree(verbs: readonly Verb[], otherCommands: readonly string[]): CommandTree {
  const globals = flagsOf(globalOptions);
  const groups = new Map<string, Verb[]>();
  for (const verb of verbs) {
    const [first = '', second] = verb.name.split(' ');
    if (second !== undefined) groups.set(first, [...(groups.get(first) ?? []), verb]);
  }
  const top = [...new Set([...otherCommands, ...verbs.map(({ name }) => name.split(' ')[0]!)])].sort();
  const places: CommandPlace[] = [
    { path: '', words: top, flags: globals },
    ...[...groups].map(([path, members]) => ({
      path,
      words: members.map(({ name }) => name.split(' ')[1]!),
      flags: globals,
    })),
    ...verbs.map(({ name, options, words }) => ({
      path: name,
      words: words ?? [],
      flags: [...flagsOf(options), ...globals],
    })),
  ];
  return { places, valuedFlags: valuedFlags([globalOptions, ...verbs.map(({ options }) => options)]) };
}

function flagsOf(table: OptionTable): readonly string[] {
  return Object.entries(table).flatMap(([name, { hidden }]) => (hidden === true ? [] : [`--${name}`]));
}

/** `--prefix` takes a value only for some verbs: such flags count as having none. */
function valuedFlags(tables: readonly OptionTable[]): readonly string[] {
  const rows = tables.flatMap((table) => Object.entries(table));
  const bare = new Set(rows.flatMap(([name, { kind }]) => (kind === 'boolean' ? [name] : [])));
  const flags = rows.flatMap(([name, { short }]) =>
    bare.has(name) ? [] : [`--${name}`, ...(short === undefined ? [] : [`-${short}`])],
  );
  return [...new Set(flags)].sort();
}
