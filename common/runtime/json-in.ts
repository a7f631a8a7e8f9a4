// Reads JSON from a disk or the network, where a text may be anything. A schema checks the value, and gives it
// its type. Pure.

import * as v from 'valibot';
import { messageOf } from './error-text.ts';
import { isMapping } from './parsed-values.ts';

/** A value, or why a text is none. */
export type Parsed<T> = { readonly value: T } | { readonly problem: string };

type Text = string | Buffer | undefined;

/** Undefined if the text is not JSON. */
export function jsonIn(text: Text): unknown {
  try {
    return JSON.parse(String(text));
  } catch {
    return undefined;
  }
}

/** The fields of a JSON object, unchecked. Undefined for any other text. */
export function objectIn(text: Text): Readonly<Record<string, unknown>> | undefined {
  const value = jsonIn(text);
  return isMapping(value) ? value : undefined;
}

/** Undefined unless the text is JSON that fits the schema. */
export function jsonAs<Schema extends v.GenericSchema>(schema: Schema, text: Text): v.InferOutput<Schema> | undefined {
  const parsed = checkedJson(schema, text ?? '');
  return 'value' in parsed ? parsed.value : undefined;
}

/** Throws a SyntaxError unless the text is JSON that fits the schema. */
export function parseJson<Schema extends v.GenericSchema>(
  schema: Schema,
  text: string | Buffer,
): v.InferOutput<Schema> {
  const result = v.safeParse(schema, JSON.parse(text.toString()), { abortEarly: true });
  if (result.success) return result.output;
  // Valibot's own message quotes the value, which may be a secret.
  throw new SyntaxError(`${v.getDotPath(result.issues[0]) ?? 'its content'} is missing or has the wrong type`);
}

/** The problem is the message of the first part of the schema that the text does not fit. */
export function checkedJson<Schema extends v.GenericSchema>(
  schema: Schema,
  text: string | Buffer,
  bytesMax = Number.POSITIVE_INFINITY,
): Parsed<v.InferOutput<Schema>> {
  if (text.length > bytesMax) return { problem: `value has ${text.length} bytes, more than ${bytesMax}` };
  let value: unknown;
  try {
    value = JSON.parse(text.toString());
  } catch (error) {
    return { problem: `value is not valid JSON: ${messageOf(error)}` };
  }
  // Valibot takes a list for an object.
  if (schema.type === 'object' && !isMapping(value)) return { problem: 'value is not a JSON object' };
  const result = v.safeParse(schema, value, { abortEarly: true });
  return result.success ? { value: result.output } : { problem: result.issues[0].message };
}

/** Returns a value that another program has sent, if it fits the schema. `what` names it in the error: `a list of nodes`. */
export function expected<Schema extends v.GenericSchema>(
  schema: Schema,
  value: unknown,
  what: string,
): v.InferOutput<Schema> {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const path = v.getDotPath(result.issues[0]);
  throw new Error(`the answer is not ${what}${path === null ? '' : `: ${path} is unexpected`}`);
}
