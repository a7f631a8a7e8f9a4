// What the stored values of datacenters and policies have in common: a small JSON object, whose
// unknown fields are ignored, because newer versions may write them. Pure.

import { messageOf } from '../../common/runtime/error-text.ts';
import { isMapping } from '../../common/runtime/json-in.ts';

const smallBytesMax = 8 * 1024;

export type Fields = Readonly<Record<string, unknown>>;

export type Parsed<T> = { readonly value: T } | { readonly problem: string };

export function parseFields(value: Buffer | string, valueBytesMax: number = smallBytesMax): Parsed<Fields> {
  if (value.length > valueBytesMax) return { problem: `value has ${value.length} bytes, more than ${valueBytesMax}` };
  try {
    const fields: unknown = JSON.parse(value.toString());
    return isMapping(fields) ? { value: fields as Fields } : { problem: 'value is not a JSON object' };
  } catch (error) {
    return { problem: `value is not valid JSON: ${messageOf(error)}` };
  }
}

export function isTextList(value: unknown, lengthMax: number): value is readonly string[] {
  return Array.isArray(value) && value.length <= lengthMax && value.every((each) => typeof each === 'string');
}
