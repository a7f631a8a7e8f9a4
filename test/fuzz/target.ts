// A fuzz target: a reader of bytes, valid inputs from which mutations start, and the errors with
// which it may reject an input. Any other error is a failure, and so is an input that
// takes long.

import { createHash } from 'node:crypto';

export interface FuzzTarget {
  readonly name: string;
  /** Created once, always the same. If there are none, inputs are random bytes. */
  readonly seeds: () => readonly Buffer[] | Promise<readonly Buffer[]>;
  readonly read: (input: Buffer) => unknown;
  readonly refusals: readonly Refusal[];
}

export type Refusal = abstract new (...args: never[]) => Error;

/** A row of the table: `target('DNS query', queries, (bytes) => new Query().read(bytes))`. */
export function target(
  name: string,
  seeds: FuzzTarget['seeds'],
  read: FuzzTarget['read'],
  ...refusals: readonly Refusal[]
): FuzzTarget {
  return { name, seeds, read, refusals };
}

/** A reader of text. */
export function textTarget(
  name: string,
  seeds: readonly string[],
  read: (text: string) => unknown,
  ...refusals: readonly Refusal[]
): FuzzTarget {
  return target(
    name,
    () => seeds.map((text) => Buffer.from(text)),
    (input) => read(input.toString()),
    ...refusals,
  );
}

const oddValues: readonly unknown[] = [
  null,
  true,
  -1,
  1.5,
  1e300,
  '',
  '__proto__',
  [],
  [null],
  [[]],
  {},
  { constructor: 1 },
];

/**
 * A reader of parsed JSON. Most mutated texts are no JSON; their bytes then choose fields of a seed
 * and what replaces them.
 */
export function jsonTarget(
  name: string,
  seeds: readonly unknown[],
  read: (value: unknown) => unknown,
  ...refusals: readonly Refusal[]
): FuzzTarget {
  const texts = seeds.map((seed) => JSON.stringify(seed));
  const parsed = (text: string): unknown => {
    try {
      return JSON.parse(text);
    } catch {
      const bytes = createHash('shake256', { outputLength: 256 }).update(text).digest();
      let at = 0;
      const next = (): number => bytes[at++ % bytes.length]!;
      return JSON.parse(texts[next() % texts.length]!, (_, value) =>
        next() < 16 ? oddValues[next() % oddValues.length] : value,
      );
    }
  };
  return textTarget(name, texts, (text) => read(parsed(text)), ...refusals);
}

/** `Error` itself only allows plain errors: a TypeError is never a valid rejection. */
export function isRefusal(error: unknown, { refusals }: FuzzTarget): boolean {
  return refusals.some((kind) => (kind === Error ? errorIsPlain(error) : error instanceof kind));
}

function errorIsPlain(error: unknown): boolean {
  return error instanceof Error && error.constructor === Error && (error as { code?: string }).code === undefined;
}
