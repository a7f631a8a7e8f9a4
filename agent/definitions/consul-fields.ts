// Reads an object with Consul's field names, as its HTTP API and its definition files have them.
// Like Consul, it ignores case, and reports fields that it does not know. Underscores are ignored
// too, because files write `service_id` where the API has `ServiceID`.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { type FieldPath, type FieldReader, unquoted } from './field-reader.ts';

/** A part of a definition in our own format. */
export interface Translation {
  readonly fields: Record<string, unknown>;
  /** Where the client wrote a field of ours: `['weight']` -> `['Weights', 'Passing']`. */
  readonly originOf: (path: FieldPath) => FieldPath;
}

/** Null and the empty string count as absent. */
export class ConsulFields {
  readonly #fields = new Map<string, { readonly written: string; readonly content: unknown }>();
  /** Fields that a later one with another spelling and another value replaces. */
  readonly #hidden: string[] = [];

  constructor(value: unknown) {
    if (!isMapping(value)) return;
    for (const [written, content] of Object.entries(value)) {
      const earlier = this.#fields.get(plain(written));
      if (earlier !== undefined && JSON.stringify(earlier.content) !== JSON.stringify(content))
        this.#hidden.push(earlier.written);
      this.#fields.set(plain(written), { written, content });
    }
  }

  get(name: string): unknown {
    const value = this.#fields.get(plain(name))?.content;
    return value === null || value === '' ? undefined : value;
  }

  /** Whether the field is there, but null or the empty string. */
  isBlank(name: string): boolean {
    return this.#fields.has(plain(name)) && this.get(name) === undefined;
  }

  /** The same as `get` for a number or a flag, which may be in quotes. */
  typed(name: string): unknown {
    return unquoted(this.get(name));
  }

  /** The name as the client wrote it, or Consul's if the field is missing. */
  written(name: string): string {
    return this.#fields.get(plain(name))?.written ?? name;
  }

  /** The names as the client wrote them, except these. */
  others(names: readonly string[]): readonly string[] {
    const known = plainNames(names);
    return [...this.#fields].flatMap(([name, { written }]) => (known.has(name) ? [] : written));
  }

  /** Reports fields that are in neither list, and unsupported ones that are set to something. */
  refuse(path: FieldPath, reader: FieldReader, known: readonly string[], unsupported: readonly string[]): void {
    const [knownNames, unsupportedNames] = [plainNames(known), plainNames(unsupported)];
    for (const [name, { written }] of this.#fields) {
      if (!knownNames.has(name) && !unsupportedNames.has(name)) reader.unknownField([...path, written], known);
    }
    for (const written of this.#hidden) reader.warn([...path, written], 'a later field has the same meaning');
    if (reader.wasAccepted) return;
    for (const name of unsupported) {
      if (!isUnused(this.get(name))) reader.fail([...path, this.written(name)], 'is not supported');
    }
  }
}

/** Agents read thousands of registrations, always with the same lists. */
const plainLists = new WeakMap<readonly string[], ReadonlySet<string>>();

function plainNames(names: readonly string[]): ReadonlySet<string> {
  return plainLists.getOrInsertComputed(names, () => new Set(names.map(plain)));
}

const plainTexts = new Map<string, string>();
/** Clients may send any names; those of the code are fewer, and short. */
const plainTextsMax = 1000;
const plainLengthMax = 64;

function plain(name: string): string {
  const known = plainTexts.get(name);
  if (known !== undefined) return known;
  const text = name.toLowerCase().replaceAll('_', '');
  if (plainTexts.size < plainTextsMax && name.length <= plainLengthMax) plainTexts.set(name, text);
  return text;
}

export function saysNothing(value: unknown): boolean {
  if (value === undefined || value === false || value === 0 || value === 'default') return true;
  if (Array.isArray(value)) return value.length === 0;
  return isMapping(value) && Object.values(value).every((each) => each === null || each === '' || saysNothing(each));
}

/** Like `saysNothing`, for a value whose numbers and flags may be in quotes. */
export function isUnused(value: unknown): boolean {
  if (!isMapping(value)) return saysNothing(unquoted(value));
  return Object.values(value).every((each) => each === null || each === '' || isUnused(each));
}

export function withoutUndefined(fields: Record<string, unknown>): Record<string, unknown> {
  const defined: Record<string, unknown> = {};
  for (const name in fields) if (fields[name] !== undefined) defined[name] = fields[name];
  return defined;
}
