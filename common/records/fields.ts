// Field types for the schemas of stored records. Another host, or another release, may have written a record, so
// these types are lenient: a value of the wrong type counts as absent, and texts and lists are cut to their limits.
// A schema uses valibot's own types for the fields without which a record is unreadable.

import * as v from 'valibot';
import type { Parsed } from '../runtime/json-in.ts';
import { isMapping } from '../runtime/parsed-values.ts';

/** Reads any JSON value as a `T`. */
export type Field<T> = v.GenericSchema<unknown, T>;

/** The type of what a schema returns, read-only at every level. */
export type Value<Schema extends v.GenericSchema> = ReadOnly<v.InferOutput<Schema>>;

type ReadOnly<T> = T extends Buffer | ReadonlyMap<unknown, unknown>
  ? T
  : T extends object
    ? { readonly [Key in keyof T]: ReadOnly<T[Key]> }
    : T;
const textCharsMax = 255;
export const positiveInteger = v.pipe(v.number(), v.safeInteger(), v.minValue(1));

/** A field that is absent unless it fits the schema. */
export function optional<Schema extends v.GenericSchema>(schema: Schema): v.OptionalSchema<Schema, undefined> {
  return v.fallback(v.optional(schema), undefined as never);
}

/** A field that may be missing or null, as Go writes an empty one. Any other value must fit the schema. */
export function omittable<Schema extends v.GenericSchema>(schema: Schema) {
  return v.optional(mapped(v.nullable(schema), (value): v.InferOutput<Schema> | undefined => value ?? undefined));
}

/** Reads a value with `schema` if it fits `condition`, and fails otherwise. */
export function provided<T>(condition: v.GenericSchema, schema: Field<T>): Field<T> {
  return v.pipe(condition, schema);
}

/** Converts what a schema has returned. */
export function mapped<Schema extends v.GenericSchema, T>(
  schema: Schema,
  convert: (value: v.InferOutput<Schema>) => T,
): Field<T> {
  return v.pipe(schema, v.transform(convert));
}

/** A text that is cut to this length; otherwise empty. */
export function textUpTo(charsMax: number): Field<string> {
  return v.fallback(
    mapped(v.string(), (value) => value.slice(0, charsMax)),
    '',
  );
}

/** A short text, such as a name; otherwise empty. */
export const text = textUpTo(textCharsMax);
/** A short text that is not empty; otherwise absent. */
export const optionalText = optional(mapped(text, (value) => value || undefined));
/** A short text, without which the object around it is unreadable. */
export const name = provided(v.pipe(v.string(), v.nonEmpty()), text);
/** A text of any length; otherwise empty. */
export const string: Field<string> = v.fallback(v.string(), '');
export const optionalString = optional(v.string());
/** A positive integer; otherwise 0. */
export const count: Field<number> = v.fallback(positiveInteger, 0);
export const optionalCount = optional(positiveInteger);
/** Any number; otherwise 0. */
export const number: Field<number> = v.fallback(v.number(), 0);
export const optionalNumber = optional(v.number());
/** True only if `true` is stored. */
export const flag: Field<boolean> = v.fallback(v.boolean(), false);
/** A flag that is stored only while it is true. */
export const optionalFlag = optional<v.GenericSchema<boolean>>(v.literal(true));

/** Those of the first `lengthMax` items that fit the schema, so one damaged item does not hide the others. */
export function list<Item extends v.GenericSchema>(
  item: Item,
  lengthMax = Number.POSITIVE_INFINITY,
): Field<NonNullable<v.InferOutput<Item>>[]> {
  const items = mapped(v.custom<unknown[]>(Array.isArray), (all) =>
    all.slice(0, lengthMax).flatMap((each) => {
      const result = v.safeParse(item, each);
      return result.success && result.output !== undefined ? [result.output!] : [];
    }),
  );
  return v.fallback(items, () => []);
}

/** A list that is absent unless one is stored. */
export function optionalList<Item extends v.GenericSchema>(item: Item, lengthMax?: number) {
  return optional(provided(v.array(v.unknown()), list(item, lengthMax)));
}

/** An object whose names are chosen by users. Unlike valibot's `record`, it keeps a name such as `constructor`. */
export function dictionary<Item extends v.GenericSchema>(item: Item, sizeMax?: number) {
  const pairs = list(v.tuple([v.string(), item]), sizeMax);
  return mapped(
    v.custom<object>(isMapping),
    (value): Record<string, v.InferOutput<Item>> => Object.fromEntries(v.parse(pairs, Object.entries(value))),
  );
}

/** An object that keeps the fields of later releases, for records that are changed and then written again. */
export function extensible<Entries extends v.ObjectEntries>(entries: Entries) {
  const known = v.object(entries);
  return checked(v.custom<object>(isMapping, 'value is not a JSON object'), (value) => {
    const result = v.safeParse(known, value);
    return result.success
      ? { value: { ...value, ...result.output } }
      : { problem: `${v.getDotPath(result.issues[0])} is missing or has the wrong type` };
  });
}

/** Checks and converts what a schema has returned. A problem makes the record unreadable. */
export function checked<Schema extends v.GenericSchema, T>(
  schema: Schema,
  check: (value: v.InferOutput<Schema>) => Parsed<T>,
): Field<T> {
  const step = v.rawTransform<v.InferOutput<Schema>, T>(({ addIssue, dataset, NEVER }) => {
    const parsed = check(dataset.value);
    if ('value' in parsed) return parsed.value;
    addIssue({ message: parsed.problem });
    return NEVER;
  });
  return v.pipe(schema, step);
}

/** A list of at most `lengthMax` texts. `problem` is the message for anything else. */
export function textList(lengthMax: number, problem: string): Field<string[]> {
  return v.pipe(v.array(v.string(problem), problem), v.maxLength(lengthMax, problem));
}
