// Converts command-line arguments to assignments, like Go's flag package and pflag, which etcd and
// etcdctl use: `--flag value`, `--flag=value`, one dash or two, `--bool`, `--bool=false`, `-w
// value`, `-wvalue`; `--` ends the flags. The last of several equal flags wins, except that
// repeatable lists are combined.

import { UsageError } from '../runtime/role.ts';
import type { Assignment } from './assignment.ts';
import { isDestructive, nearestName } from './nearest.ts';
import type { Option, OptionTable } from './option.ts';
import { excerpt } from './rejected-values.ts';

/**
 * Where arguments other than flags are allowed. `before-rest`: the first one ends the flags (a
 * command follows).
 */
export type Positionals = 'none' | 'mixed' | 'before-rest';

export interface ParsedFlags {
  readonly assignments: readonly Assignment[];
  readonly positionals: readonly string[];
  /** The arguments after `--`, which are also in `positionals`; undefined without `--`. */
  readonly afterDashes: readonly string[] | undefined;
  /** The name of the flag that directly follows the last positional argument. */
  readonly trailingFlag?: string | undefined;
  readonly wantsHelp: boolean;
  readonly wantsVersion: boolean;
}

/** Flags that every command accepts. */
const builtIn = { help: 'help', h: 'help', version: 'version' } as const;

interface Lookup {
  readonly long: ReadonlyMap<string, string>;
  readonly short: ReadonlyMap<string, string>;
}

function lookupOf(table: OptionTable): Lookup {
  const long = new Map<string, string>();
  const short = new Map<string, string>();
  for (const [name, option] of Object.entries(table)) {
    long.set(name, name);
    for (const alias of option.aliases ?? []) long.set(alias, name);
    if (option.short !== undefined) short.set(option.short, name);
  }
  return { long, short };
}

/**
 * One argument split into its parts; `value` is undefined without `=` (or without text after a
 * short flag).
 */
interface Flag {
  readonly name: string;
  readonly written: string;
  readonly value: string | undefined;
}

export function parseFlags(table: OptionTable, argv: readonly string[], positionalsAllowed: Positionals): ParsedFlags {
  const lookup = lookupOf(table);
  const assignments: Assignment[] = [];
  const positionals: string[] = [];
  let afterDashes: string[] | undefined;
  let trailingFlag: string | undefined;
  let wantsHelp = false;
  let wantsVersion = false;
  for (let index = 0; index < argv.length; index++) {
    const argument = argv[index]!;
    if (argument === '--') {
      afterDashes = argv.slice(index + 1);
      positionals.push(...afterDashes);
      break;
    }
    if (!argument.startsWith('-') || argument === '-') {
      if (positionalsAllowed === 'before-rest') {
        positionals.push(...argv.slice(index));
        break;
      }
      positionals.push(argument);
      trailingFlag = undefined;
      continue;
    }
    const flag = takeApart(argument, lookup);
    trailingFlag ??= typeof flag === 'string' ? flag : flag.name;
    if (flag === 'help' || flag === 'version') {
      wantsHelp ||= flag === 'help';
      wantsVersion ||= flag === 'version';
      continue;
    }
    let text = flag.value;
    if (text === undefined && table[flag.name]!.kind === 'boolean') text = 'true';
    if (text === undefined && standsAlone(table[flag.name]!, argv[index + 1])) text = '';
    if (text === undefined) {
      index++;
      text = argv[index];
      if (text === undefined || isFlag(text, lookup))
        throw new UsageError(`${flag.written}: needs a value${choicesOf(table[flag.name]!)}`);
    }
    if (text === '' && table[flag.name]!.refusesEmpty) throw new UsageError(`${flag.written}: the value is empty`);
    addAssignment(assignments, table[flag.name]!, {
      name: flag.name,
      text,
      origin: { kind: 'flag', name: flag.written },
    });
  }
  if (positionalsAllowed === 'none' && positionals.length > 0 && !wantsHelp && !wantsVersion) {
    throw new UsageError(`unexpected argument "${excerpt(positionals[0]!)}": only flags are allowed`);
  }
  return { assignments, positionals, afterDashes, trailingFlag, wantsHelp, wantsVersion };
}

function standsAlone(option: Option, next: string | undefined): boolean {
  return option.isValueOptional === true && (next === undefined || /^-\D/.test(next));
}

/** Go would take the next flag as the value; the error then names something else. */
function isFlag(text: string, { long }: Lookup): boolean {
  const word = /^--([^=]+)/.exec(text)?.[1];
  return word !== undefined && long.has(word);
}

/** Go's rule: the last one wins. Values of repeatable lists are combined. */
function addAssignment(assignments: Assignment[], option: Option, assignment: Assignment): void {
  const index = assignments.findIndex((earlier) => earlier.name === assignment.name);
  if (index < 0) {
    assignments.push(assignment);
    return;
  }
  const adds = 'repeatable' in option && option.repeatable === true;
  assignments[index] = adds ? { ...assignment, text: `${assignments[index]!.text},${assignment.text}` } : assignment;
}

function takeApart(argument: string, lookup: Lookup): Flag | 'help' | 'version' {
  const dashes = argument.startsWith('--') ? 2 : 1;
  const equals = argument.indexOf('=');
  const word = argument.slice(dashes, equals < 0 ? undefined : equals);
  const value = equals < 0 ? undefined : argument.slice(equals + 1);
  if (dashes === 1) {
    const shortName = lookup.short.get(word);
    if (shortName !== undefined) return { name: shortName, written: `-${word}`, value };
  }
  const name = lookup.long.get(word);
  if (name !== undefined) return { name, written: `--${word}`, value };
  if (word in builtIn && value !== 'false') return builtIn[word as keyof typeof builtIn];
  if (dashes === 1) {
    const shortName = lookup.short.get(word.slice(0, 1));
    if (shortName !== undefined) return { name: shortName, written: `-${word.slice(0, 1)}`, value: argument.slice(2) };
  }
  const written = argument.slice(0, dashes) + word;
  // Anything else is a value, such as a private key.
  const isName = /^[A-Za-z]?[a-z_.-]{0,60}$/.test(word.replace(/\d\b/g, '')) && !/^(?:\d|-)/.test(word);
  const hint = isName ? flagHint(word, lookup) : '; write "--" before an argument that begins with a dash';
  throw new UsageError(`unknown flag ${isName ? written : excerpt(written)}${hint}`);
}

/** How kubectl and Consul choose a format. */
const formatFlags: readonly string[] = ['o', 'ojson', 'output', 'format'];

function flagHint(word: string, { long }: Lookup): string {
  if (formatFlags.includes(word) && long.has('write-out')) return '; -w chooses the format, as in -w json';
  // The README begins with `rollcall dev`, which takes only ports.
  const httpPort = ['proxy-http-listen', 'http-listen'].find((name) => word === 'services-port' && long.has(name));
  if (httpPort !== undefined) return `; that is a flag of "rollcall dev", and here it is --${httpPort} 127.0.0.1:PORT`;
  // The roles name some settings alike, such as --listen and --listen-addr.
  const longer = [...long.keys()].filter((known) => word !== '' && known.startsWith(`${word}-`));
  const nearest =
    nearestName(word, long.keys()) ?? (longer.length === 1 ? longer.find((name) => !isDestructive(name)) : undefined);
  return nearest === undefined ? '' : `; did you mean --${nearest}?`;
}

/** `: dnsmasq, unbound or bind` if the option has a list of values. */
function choicesOf(option: Option): string {
  const choices = option.kind === 'enum' ? option.values : (option.placeholder ?? '').split('|');
  return choices.length < 2 ? '' : `: ${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
}
