// Converts JSON to a message, using the message's field table: one closure per message type,
// compiled at first use. Accepts what protobuf's JSON mapping accepts
// (protobuf.dev/programming-guides/json): both spellings of a name, 64-bit integers as strings or
// numbers, both base64 alphabets with or without padding, enums by name or number, null as absent.
// Skips unknown fields, as etcd 3.6's gateway does (DiscardUnknown in its server/embed/serve.go).
// It is stricter than that gateway in two points, because ignoring them would hide mistakes:
// unknown enum names and text after the document are errors.

import { assert } from '../../runtime/assert.ts';
import { isMapping } from '../../runtime/parsed-values.ts';
import type { MessageField, MessageType } from '../protobuf/message-type.ts';
import { JsonError, jsonDepthMax } from './exact-json.ts';

/** Takes a result of `parseExactJson`. Throws a JsonError. */
export type ReadJson = (value: unknown, depth: number) => unknown;

interface FieldReader {
  readonly field: MessageField;
  /** Names what only one key of an object may set: the field in both its spellings, or its oneof. */
  readonly bit: number;
  readonly read: ReadJson;
}

const compiled = new WeakMap<MessageType<unknown>, ReadJson>();

export function jsonReader(type: MessageType<unknown>): ReadJson {
  return compiled.getOrInsertComputed(type, compileMessage);
}

function compileMessage(type: MessageType<unknown>): ReadJson {
  assert(type.fields.length <= 31, `${type.name} has more fields than a bit mask holds`);
  let readers: Map<string, FieldReader> | undefined;
  return (value, depth) => {
    // Not while compiling: types refer to each other, for example RequestOp and TxnRequest.
    readers ??= fieldReaders(type);
    if (!isMapping(value)) throw unexpected(type.name, 'an object', value);
    if (depth >= jsonDepthMax) throw new JsonError(`json: nested deeper than ${jsonDepthMax}`);
    const message = type.create() as Record<string, unknown>;
    let seen = 0;
    for (const name in value) {
      const reader = readers.get(name);
      if (reader === undefined || value[name] === null) continue;
      const { bit, field, read } = reader;
      if ((seen & bit) !== 0) {
        const fault = field.oneof === undefined ? 'is given twice' : `is one too many of ${field.oneof}`;
        throw new JsonError(`json: ${type.name}: field "${name}" ${fault}`);
      }
      seen |= bit;
      message[field.key] = read(value[name], depth + 1);
    }
    return message;
  };
}

function fieldReaders({ fields, name }: MessageType<unknown>): Map<string, FieldReader> {
  const readers = new Map<string, FieldReader>();
  for (const field of fields) {
    const first = fields.findIndex((it) => it === field || (it.oneof !== undefined && it.oneof === field.oneof));
    const reader = { field, bit: 1 << first, read: compileField(field, `${name}.${field.name}`) };
    readers.set(field.name, reader).set(field.jsonName, reader);
  }
  return readers;
}

function compileField(field: MessageField, label: string): ReadJson {
  const read = compileValue(field, label);
  if (!field.repeated) return read;
  return (value, depth) => {
    if (!Array.isArray(value)) throw unexpected(label, 'a list', value);
    return value.map((each) => read(each, depth + 1));
  };
}

function compileValue(field: MessageField, label: string): ReadJson {
  const { kind } = field;
  const refuse = (expected: string, value: unknown): never => {
    throw unexpected(label, expected, value);
  };
  switch (kind) {
    case 'bytes':
      // Go's decoder ignores line breaks, which `base64` inserts without -w0.
      return (value) =>
        (typeof value === 'string' && (decodeBase64(value) ?? decodeBase64(value.replace(/[\r\n]/g, '')))) ||
        refuse('base64 text', value);
    case 'string':
      return (value) => (typeof value === 'string' && value.isWellFormed() ? value : refuse('a string', value));
    case 'bool':
      return (value) => (typeof value === 'boolean' ? value : refuse('true or false', value));
    case 'enum': {
      const numbers = new Map(Object.entries(field.enumNames ?? {}).map(([number, name]) => [name, Number(number)]));
      return (value) =>
        typeof value === 'string'
          ? (numbers.get(value) ?? refuse(`one of ${[...numbers.keys()].join(', ')}`, value))
          : Number(readInteger(value, kind, label));
    }
    case 'message':
      return (value, depth) =>
        isMapping(value) ? jsonReader(field.messageType!())(value, depth) : refuse('an object', value);
    default: {
      const asBigint = (kind === 'int64' || kind === 'uint64') && !field.asNumber;
      return (value) => (asBigint ? BigInt : Number)(readInteger(value, kind, label));
    }
  }
}

/** Exponents and fractions are allowed if the value is an integer. Beyond 2^53, they would be rounded. */
function readInteger(value: unknown, kind: IntegerKind, label: string): bigint | number {
  const text = typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint' ? String(value) : '';
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  const isExact = typeof value !== 'number' && /^-?(?:0|[1-9]\d{0,19})$/.test(text);
  const isSafe = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/.test(text) && Number.isSafeInteger(Number(text));
  const integer = isExact ? BigInt(text) : isSafe ? BigInt(Number(text)) : undefined;
  const [low, high] = bounds[kind];
  if (integer === undefined || integer < low || integer > high) throw unexpected(label, `an integer of ${kind}`, value);
  return integer;
}

function unexpected(label: string, expected: string, found: unknown): JsonError {
  const kind = Array.isArray(found) ? 'a list' : isMapping(found) ? 'an object' : undefined;
  return new JsonError(
    `json: expected ${label} as ${expected}, found ${kind ?? (typeof found === 'string' ? shorten(found) : found)}`,
  );
}

/**
 * Node's decoder accepts both alphabets and skips all other characters. Skipping shortens the
 * result (except if the length is 1 modulo 4, which is never valid), so comparing lengths checks
 * the whole text without another pass.
 */
export function decodeBase64(text: string): Buffer | undefined {
  let length = text.length;
  if (length > 0 && text.charCodeAt(length - 1) === 0x3d) {
    if (length % 4 !== 0) return undefined;
    length -= text.charCodeAt(length - 2) === 0x3d ? 2 : 1;
  }
  if (length % 4 === 1) return undefined;
  const bytes = Buffer.from(text, 'base64');
  return bytes.length === Math.floor((length * 3) / 4) ? bytes : undefined;
}

/** Quotes input for an error message, shortened if it is long. */
function shorten(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text);
}

type IntegerKind = 'int32' | 'uint32' | 'int64' | 'uint64' | 'enum';

const bounds: Readonly<Record<IntegerKind, readonly [bigint, bigint]>> = {
  int32: [-(1n << 31n), (1n << 31n) - 1n],
  enum: [-(1n << 31n), (1n << 31n) - 1n],
  uint32: [0n, (1n << 32n) - 1n],
  int64: [-(1n << 63n), (1n << 63n) - 1n],
  uint64: [0n, (1n << 64n) - 1n],
};
