// The definition of a verb: a row of the table in verbs.ts with its own flags, and a function that
// runs it in a session. main.ts matches the words of its name (`lease grant`).

import { defineOptions, type OptionTable, type OptionValues } from '../common/config/option.ts';
import type { Session } from './session.ts';
import type { MachineAdvice } from './settings/settings-hint.ts';

export interface Invocation<T extends OptionTable = OptionTable> {
  /** The words after the verb, without flags. */
  readonly args: readonly string[];
  /** The words after `--`, which are in `args` too; undefined if there is no `--`. */
  readonly afterDashes: readonly string[] | undefined;
  /** The name of the flag that directly follows the last of `args`. */
  readonly trailingFlag?: string | undefined;
  readonly values: OptionValues<T>;
  /** Names of the flags that were given, or set by a variable. */
  readonly given: { has(name: string): boolean };
  readonly session: Session;
  readonly advice: MachineAdvice;
}

export interface Verb {
  readonly name: string;
  /** The text after the name: `[flags] KEY [RANGE_END]`. */
  readonly usage: string;
  readonly summary: string;
  /** More text for --help: whole lines with what the flags do not explain. */
  readonly details?: string;
  readonly options: OptionTable;
  /** Possible values of the first argument, if they are known, for shell completion. */
  readonly words?: readonly string[];
  /** Prefixes of variables that take precedence over those of all verbs. */
  readonly prefixes?: readonly string[];
  /** It knows what the keys of the registry mean. Default: what verbs.ts says. */
  readonly usesRegistry?: boolean;
  /** It is about this machine alone, so it looks for no cluster and asks for no password. */
  readonly isOffline?: boolean;
  /** Whether it only reads the registry with these arguments. Default: what verbs.ts says. */
  readonly onlyReads?: (invocation: Pick<Invocation, 'args' | 'given'>) => boolean;
  /** Resolves with the exit code; throws ExitError. */
  run(invocation: Invocation): Promise<number>;
}

/** Connects the types of a verb's flags and its function. Variables do not set these flags. */
export function defineVerb<const T extends OptionTable>(
  verb: Pick<Verb, 'details' | 'isOffline' | 'name' | 'onlyReads' | 'summary' | 'usage' | 'words'> & {
    readonly options: T;
    readonly run: (invocation: Invocation<T>) => Promise<number>;
  },
): Verb {
  const options = Object.entries(verb.options).map(([name, option]) => [name, { ...option, flagOnly: true }] as const);
  return { ...verb, options: Object.fromEntries(options), run: (invocation) => verb.run(invocation as Invocation<T>) };
}

/** All rows of a verb's table are in one section. */
const section = 'Flags';

export const flag = (help: string) => ({ kind: 'boolean', default: false, section, help }) as const;
export const integerFlag = (help: string) => ({ kind: 'integer', default: 0, section, help }) as const;
export const textFlag = (byDefault: string, placeholder: string, help: string) =>
  ({ kind: 'string', default: byDefault, placeholder, section, help }) as const;
/** It may be repeated. */
export const listFlag = (placeholder: string, help: string) =>
  ({ kind: 'list', default: '', repeatable: true, placeholder, section, help }) as const;
export const durationFlag = (byDefault: string, help: string, limits: { minMs?: number; maxMs?: number } = {}) =>
  ({ kind: 'duration', default: byDefault, ...limits, section, help }) as const;

export const noOptions = defineOptions({});
