// Requests that no correct client sends, generated from the field tables of the messages, so that
// new calls and fields are covered automatically: every field missing, at its limits, too large, or
// of another kind; and all fields with random, contradictory values.

import type { MessageField, MessageType } from '../../common/wire/protobuf/message-type.ts';
import { messageArbitrary } from '../common/wire/api/message-arbitrary.ts';
import fc from '../harness/fast-check.ts';

export interface BadRequest {
  readonly what: string;
  readonly message: unknown;
}

const largeBytes = 2 * 1024 * 1024;
const manyElements = 3_000;
const depthMax = 2;
const randomPerType = 8;
const contradictionsPerType = 8;

/** Requests of one type; `seed` determines the random ones. */
export async function badRequests(type: MessageType<unknown>, seed: number): Promise<BadRequest[]> {
  const single = edgesOfFields(type, 0).map(({ what, fields }) => ({ what, message: type.create(fields) }));
  const random = await fc.sample(messageArbitrary(type), { numRuns: randomPerType, seed });
  const contradictions = await fc.sample(contradiction(type), { numRuns: contradictionsPerType, seed });
  return [
    { what: 'nothing', message: type.create() },
    ...single,
    ...random.map((message, i) => ({ what: `random ${i}`, message })),
    ...contradictions.map((message, i) => ({ what: `contradiction ${i}`, message })),
  ];
}

interface Edge {
  readonly what: string;
  readonly fields: Record<string, unknown>;
}

/** One field at a time, without the others. */
function edgesOfFields(type: MessageType<unknown>, depth: number): Edge[] {
  return type.fields.flatMap((field) =>
    (depth === 0 ? [...edgesOf(field, depth), ...largest(field)] : edgesOf(field, depth)).map(({ what, value }) => ({
      what: `${field.name} ${what}`,
      fields: { [field.key]: field.repeated ? [value] : value },
    })),
  );
}

interface EdgeValue {
  readonly what: string;
  readonly value: unknown;
}

function edgesOf(field: MessageField, depth: number): EdgeValue[] {
  const named = (values: Readonly<Record<string, unknown>>): EdgeValue[] =>
    Object.entries(values).map(([what, value]) => ({ what: `= ${what}`, value }));
  switch (field.kind) {
    case 'bytes':
      return named({ '\\0': Buffer.of(0), '0xff': Buffer.alloc(9, 0xff) });
    case 'string':
      return named({ 'a space': ' ', 'control characters': '\0\n\u001b' });
    case 'bool':
      return named({ true: true });
    case 'int32':
      return named({ '-1': -1, largest: 0x7fffffff });
    case 'uint32':
      return named({ largest: 0xffffffff });
    case 'int64':
    case 'uint64':
      return named(integerEdges(field));
    case 'enum':
      return named({ unknown: 77, '-1': -1, 'the last': Object.keys(field.enumNames!).length - 1 });
    case 'message': {
      if (depth >= depthMax) return [];
      const inner = field.messageType!();
      const edges = edgesOfFields(inner, depth + 1);
      return [
        { what: 'is empty', value: inner.create() },
        ...edges.map(({ what, fields }) => ({ what: `with ${what}`, value: inner.create(fields) })),
      ];
    }
  }
}

function largest({ kind }: MessageField): EdgeValue[] {
  if (kind === 'bytes') return [{ what: '= 2 MiB', value: Buffer.alloc(largeBytes, 'x') }];
  return kind === 'string' ? [{ what: '= 2 MiB', value: 'x'.repeat(largeBytes) }] : [];
}

function integerEdges({ kind, asNumber }: MessageField): Record<string, unknown> {
  const largest = kind === 'int64' ? (1n << 63n) - 1n : (1n << 64n) - 1n;
  if (asNumber) return { '1': 1, '-1': kind === 'int64' ? -1 : 1, 'the largest safe': Number.MAX_SAFE_INTEGER };
  return { '1': 1n, ...(kind === 'int64' ? { '-1': -1n, smallest: -(1n << 63n) } : {}), largest };
}

/** Every field set to one of its limits, or omitted; repeated ones many times. */
function contradiction(type: MessageType<unknown>): fc.Arbitrary<unknown> {
  const parts = type.fields.map((field) => {
    const values = edgesOf(field, 1).map(({ value }) => value);
    if (values.length === 0) return fc.constant({});
    const value = fc.constantFrom(...values);
    const filled = field.repeated
      ? fc.oneof(
          fc.array(value, { minLength: 1, maxLength: 4 }),
          value.map((each) => Array.from({ length: manyElements }, () => each)),
        )
      : value;
    return fc.oneof(
      { weight: 1, arbitrary: fc.constant({}) },
      { weight: 3, arbitrary: filled.map((each) => ({ [field.key]: each })) },
    );
  });
  return fc.tuple(...parts).map((fields) => {
    const merged: Record<string, unknown> = Object.assign({}, ...fields);
    // The wire format and JSON carry only one member of a oneof: the last one set.
    for (const { oneof, key } of type.fields) {
      if (oneof === undefined || !(key in merged)) continue;
      for (const rival of type.fields) if (rival.oneof === oneof && rival.key !== key) delete merged[rival.key];
    }
    return type.create(merged);
  });
}

/** JSON texts with a field of another kind; each must be rejected with the name of the field. */
export function misfitJson(type: MessageType<unknown>): { readonly text: string; readonly field: string }[] {
  return type.fields.flatMap((field) => {
    const misfits = field.repeated ? ['5', '"x"', '{}', '[[]]'] : misfitsOf(field);
    return misfits.map((misfit) => ({ text: `{"${field.name}":${misfit}}`, field: field.name }));
  });
}

function misfitsOf({ kind }: MessageField): readonly string[] {
  switch (kind) {
    case 'bytes':
      return ['5', 'true', '{}', '[]', '"?"'];
    case 'string':
      return ['5', 'false', '{}', '[]'];
    case 'bool':
      return ['5', '"true"', '{}', '[]'];
    case 'enum':
      return ['"NO_SUCH_NAME"', '1.5', '{}', '[]', 'true'];
    case 'message':
      return ['5', '"x"', '[]', 'true'];
    default:
      return ['"x"', '1.5', 'true', '{}', '[]', '1e400', '99999999999999999999999'];
  }
}
