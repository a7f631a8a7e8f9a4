// JSON with numbers of 64 bits, such as the ids of leases, which JSON.parse alone would round.

import { messageOf } from '../../runtime/error-text.ts';

/** The input is not JSON, or not the JSON of the expected message. The message says where and why. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

/** Messages that are nested more deeply are refused, as in the protobuf codec. */
export const jsonDepthMax = 100;

/** Whole numbers of 64 bits beyond the safe range are a bigint. Throws a JsonError. */
export function parseExactJson(text: string): unknown {
  try {
    // A reviver takes several times as long as the parser.
    return /[\s:,[-]\d{16}/.test(text) ? JSON.parse(text, exactly) : JSON.parse(text);
  } catch (error) {
    throw new JsonError(`json: ${error instanceof RangeError ? 'nested too deeply' : messageOf(error)}`);
  }
}

function exactly(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return !Number.isSafeInteger(value) && /^-?\d{16,20}$/.test(source) ? BigInt(source) : value;
}
