// Loads typed values from a table and four sources, in this order of precedence: flag, environment,
// --config-file, default. Errors are UsageErrors that name the setting and its origin. Pure except
// for `readFile` and `secretPath`.

import { FileProblem } from '../files/file-problem.ts';
import { invisibleName } from '../files/invisible-characters.ts';
import { namesSecretFile, secretPath } from '../files/secret-path.ts';
import { messageOf } from '../runtime/error-text.ts';
import { UsageError } from '../runtime/role.ts';
import { type Assignment, describeOrigin, type Origin, usageErrorAt } from './assignment.ts';
import { type ConfigFile, readConfigFile } from './config-file.ts';
import { type Environment, environmentName, readEnvironment } from './environment.ts';
import { type ParsedFlags, type Positionals, parseFlags } from './flags.ts';
import { type Option, type OptionTable, type OptionValue, type OptionValues, propertyName } from './option.ts';
import { parseOptionValue } from './option-value.ts';
import { excerpt } from './rejected-values.ts';

export interface OptionSources {
  /** The arguments after the command's name. */
  readonly argv: readonly string[];
  readonly env: Environment;
  /** Prefixes of environment variables, in order of precedence: `['ROLLCALL_', 'ETCD_']`. */
  readonly prefixes: readonly string[];
  /**
   * Returns true for variables that have a prefix but belong to another role, so that they cause no
   * warning.
   */
  readonly foreign?: (variable: string) => boolean;
  /** Whether arguments other than flags are allowed; default: no. */
  readonly positionals?: Positionals;
  /**
   * Reads the file named by --config-file (only for tables with that option); may throw the
   * system's error.
   */
  readonly readFile?: (path: string) => string;
}

export interface LoadedOptions<T extends OptionTable> extends Omit<ParsedFlags, 'assignments'> {
  readonly values: OptionValues<T>;
  /** The origin of each setting; those with their default value are absent. */
  readonly origins: ReadonlyMap<keyof T & string, Origin>;
  /** The values as they were written, for `withoutValues`. */
  readonly texts: readonly string[];
  /** Log lines about settings without effect and unknown variables. */
  readonly warnings: readonly string[];
  /** --help was given: the values are the defaults, and nothing else was read. */
  readonly wantsHelp: boolean;
}

export function loadOptions<const T extends OptionTable>(table: T, sources: OptionSources): LoadedOptions<T> {
  const { assignments: flags, ...rest } = parseFlags(table, sources.argv, sources.positionals ?? 'none');
  if (rest.wantsHelp || rest.wantsVersion) {
    return { values: defaultValues(table), origins: new Map(), texts: [], warnings: [], ...rest };
  }
  const foreign = sources.foreign ?? (() => false);
  const environment = readEnvironment(table, sources.env, { prefixes: sources.prefixes, foreign });
  const stronger = [...flags, ...environment.assignments];
  const file = loadFile(table, stronger, sources);

  const values = mutableDefaults(table);
  const origins = new Map<string, Origin>();
  const warnings = [...environment.warnings, ...file.warnings];
  const assignments = [...stronger, ...file.assignments];
  for (const assignment of assignments) {
    const option = table[assignment.name]!;
    // Check values that another source overrides, too, so that a typing error does not stay hidden
    // until the flag is removed.
    const invisible = invisibleName(assignment.text);
    const value = parseAssignment(option, assignment, invisible);
    if (origins.has(assignment.name)) continue;
    origins.set(assignment.name, assignment.origin);
    const isSecretFile = option.placeholder === 'FILE' && namesSecretFile(assignment.name);
    values[propertyName(assignment.name)] = isSecretFile ? secretPath(String(value)) : value;
    const warning = judge(option, assignment, value);
    if (warning !== undefined) warnings.push(warning);
    // Any text is valid here, and what fails later does not know the file.
    if (invisible !== undefined && assignment.origin.kind !== 'flag') {
      warnings.push(`${describeOrigin(assignment.origin)}: the value has ${invisible}`);
    }
  }
  return { values: values as OptionValues<T>, origins, texts: assignments.map(({ text }) => text), warnings, ...rest };
}

/** The values of a table if nothing is set. */
export function defaultValues<const T extends OptionTable>(table: T): OptionValues<T> {
  return mutableDefaults(table) as OptionValues<T>;
}

function mutableDefaults(table: OptionTable): Record<string, OptionValue | undefined> {
  const values: Record<string, OptionValue | undefined> = {};
  for (const [name, option] of Object.entries(table)) values[propertyName(name)] = defaultValue(name, option);
  return values;
}

function defaultValue(name: string, option: Option): OptionValue | undefined {
  if (option.default === undefined) return undefined;
  const parsed = parseOptionValue(option, String(option.default));
  if ('expected' in parsed) throw new TypeError(`option table: default of ${name} is not ${parsed.expected}`);
  return parsed.value;
}

function loadFile(table: OptionTable, stronger: readonly Assignment[], sources: OptionSources): ConfigFile {
  const none: ConfigFile = { assignments: [], warnings: [] };
  if (!('config-file' in table)) return none;
  const path = stronger.find((assignment) => assignment.name === 'config-file');
  if (path === undefined || path.text === '') return none;
  let text: string;
  try {
    text = sources.readFile!(path.text);
  } catch (error) {
    if (error instanceof FileProblem) throw new UsageError(error.in(path.text));
    const reason = messageOf(error);
    throw usageErrorAt(path.origin, `cannot read ${path.text}: ${reason}`);
  }
  return readConfigFile(table, path.text, text);
}

function parseAssignment(option: Option, { text, origin }: Assignment, invisible: string | undefined): OptionValue {
  const parsed = parseOptionValue(option, text, origin.kind === 'file');
  if ('value' in parsed) return parsed.value;
  const note = invisible === undefined ? '' : `; the value has ${invisible}`;
  throw usageErrorAt(origin, `"${excerpt(text)}" is not valid: expected ${parsed.expected}${note}`);
}

/**
 * Refuses or warns about a setting that has no effect here. The default value is always accepted.
 */
function judge(option: Option, { name, origin }: Assignment, value: OptionValue): string | undefined {
  if (option.status === undefined || option.status === 'works') return undefined;
  if (JSON.stringify(value) === JSON.stringify(defaultValue(name, option))) return undefined;
  const because = option.because ?? 'has no effect here';
  if (option.status === 'refused') throw new UsageError(`${describeOrigin(origin)}: ${because}`);
  return `${describeOrigin(origin)}: ignored: ${because}`;
}

/** The environment variables that set an option, in order of precedence. */
export function environmentNames(name: string, option: Option, prefixes: readonly string[]): readonly string[] {
  if (option.flagOnly === true) return [];
  return [...prefixes.map((prefix) => environmentName(prefix, name)), ...(option.env ?? [])];
}
