// Messages as JSON, in the same form as etcd's gateway reads and prints them. json-reader.ts and
// json-writer.ts compile the mapping from the field tables of the generated messages;
// exact-json.ts knows JSON itself.

import { isAscii, isUtf8 } from 'node:buffer';
import type { Codec } from '../protobuf/codec.ts';
import { isLong, itemsInField, type LongShape, longShapeOf, partItemsMax } from '../protobuf/long-messages.ts';
import type { MessageType } from '../protobuf/message-type.ts';
import { JsonError, parseExactJson } from './exact-json.ts';
import { jsonReader } from './json-reader.ts';
import { jsonWriter } from './json-writer.ts';

export { JsonError } from './exact-json.ts';

/** The JSON form of a message type. */
export interface JsonMapping<T> {
  /** JSON text without white space. */
  stringify(message: T): string;
  /**
   * The JSON text in pieces, if the message takes more than one turn to convert; otherwise
   * undefined.
   */
  inPieces(message: T): Iterable<string> | undefined;
  /**
   * Returns the message, with defaults for missing fields. Throws `JsonError` with the field
   * and the reason.
   */
  parse(text: string): T;
  /**
   * Parses UTF-8 bytes. As in etcd, an empty body, or one with only white space, is a message with
   * no fields set.
   */
  parseBody(body: Buffer): T;
}

const mappings = new WeakMap<object, JsonMapping<unknown>>();

/** The mapping of a message type; created once. */
export function jsonMapping<T>(type: MessageType<T>): JsonMapping<T> {
  const mapping = mappings.getOrInsertComputed(type, () => makeMapping(type as MessageType<unknown>));
  return mapping as JsonMapping<T>;
}

/**
 * The message type of a codec in the `methods` table: all of them are generated with their field
 * tables.
 */
export function messageTypeOf<T>(codec: Codec<T>): MessageType<T> {
  if (!('fields' in codec && 'create' in codec)) throw new TypeError(`${codec.name} has no field table`);
  return codec as MessageType<T>;
}

function makeMapping(type: MessageType<unknown>): JsonMapping<unknown> {
  const read = jsonReader(type);
  const write = jsonWriter(type);
  const shape = longShapeOf(type);
  const parse = (text: string): unknown => read(parseExactJson(text), 0);
  return {
    stringify: (message) => write('', message, 0),
    inPieces: (message) => (isLong(shape, message) ? jsonPieces(shape!, message) : undefined),
    parse,
    parseBody(body) {
      const text = textOf(body);
      return text.length === 0 || text.trim() === '' ? type.create() : parse(text);
    },
  };
}

/** Yields the text in pieces that take at most a turn each; some have only a few characters. */
function* jsonPieces({ type, fields }: LongShape, message: unknown): Generator<string> {
  const writeSome = (some: object): string =>
    jsonWriter(type)('', { ...(type.create() as object), ...some }, 0).slice(1, -1);
  const longFields = new Map(fields.map(({ field, child }) => [field, child]));
  let lead = '{';
  for (const field of type.fields) {
    const value = (message as Readonly<Record<string, unknown>>)[field.key];
    const child = longFields.get(field);
    if (!longFields.has(field) || itemsInField(message, field, child) <= partItemsMax) {
      const text = writeSome({ [field.key]: value });
      if (text === '') continue;
      yield lead + text;
    } else if (!field.repeated) {
      yield `${lead}"${field.name}":`;
      yield* jsonPieces(child!, value);
    } else {
      yield `${lead}"${field.name}":[`;
      yield* jsonItems(value as readonly unknown[], child, (items) => {
        const text = writeSome({ [field.key]: items });
        return text.slice(text.indexOf('[') + 1, -1);
      });
      yield ']';
    }
    lead = ',';
  }
  yield lead === '{' ? '{}' : '}';
}

/** The items of a list, with their commas. `write` converts a few of them to text. */
function* jsonItems(
  items: readonly unknown[],
  shape: LongShape | undefined,
  write: (items: readonly unknown[]) => string,
): Generator<string> {
  const itemsMax = shape === undefined ? partItemsMax : 1;
  for (let at = 0; at < items.length; at += itemsMax) {
    if (at > 0) yield ',';
    if (shape !== undefined && isLong(shape, items[at])) yield* jsonPieces(shape, items[at]);
    else yield write(items.slice(at, at + itemsMax));
  }
}

/** JSON text is UTF-8 (RFC 8259 section 8.1); most of it is ASCII, which needs no decoding. */
function textOf(body: Buffer): string {
  if (isAscii(body)) return body.toString('latin1');
  const text = body.toString('utf8');
  if (isUtf8(body)) return text;
  // Decoding replaces invalid UTF-8 with U+FFFD, so encoding the text again shows the first
  // difference.
  const again = Buffer.from(text);
  let at = 0;
  while (again[at] === body[at]) at++;
  throw new JsonError(`json: not UTF-8 at byte ${at + 1}`);
}
