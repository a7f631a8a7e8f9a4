// Reads JSON that another host has written. Nothing about it is trusted: a field of the wrong type
// counts as absent, and texts and lists are cut to their limits.

import { jsonIn } from '../../common/runtime/json-in.ts';

export type Fields = Partial<Record<string, unknown>>;

const textCharsMax = 255;

export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** Empty if it is no JSON object. */
export function parseFields(value: Buffer | string | undefined): Fields {
  return fieldsOf(jsonIn(value));
}

export function listOf(value: unknown, lengthMax: number): readonly unknown[] {
  return Array.isArray(value) ? value.slice(0, lengthMax) : [];
}

export function textOf(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, textCharsMax) : '';
}

/** A whole number that is not negative; otherwise 0. */
export function countOf(value: unknown): number {
  return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : 0;
}
