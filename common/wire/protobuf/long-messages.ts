// Splits messages with long lists (a range of all keys, a transaction with many ranges) into parts,
// so that each part can be encoded in its own turn. Protobuf merges the lists of a message that
// arrives in several pieces (protobuf.dev/programming-guides/encoding, "last one wins" and its
// exceptions). A nested message is split too; it begins with the total length of its parts.
//
// Worked example (tested in long-messages.test.ts), parts of two items:
//   {kvs: [a, b, c], count: 3} -> {count: 3}, {kvs: [a, b]}, {kvs: [c]}

import { type Codec, encode } from './codec.ts';
import type { MessageField, MessageType } from './message-type.ts';
import { SelfEncoded } from './self-encoded.ts';
import { delimitedSize, writeVarint } from './wire.ts';

/** List items per part: some milliseconds of encoding. */
export const partItemsMax = 2000;

/** The fields that can make a message of this type long: lists, and messages that contain lists. */
export interface LongShape {
  readonly type: MessageType<unknown>;
  readonly fields: readonly LongField[];
}

export interface LongField {
  readonly field: MessageField;
  /** Undefined if its messages contain no list. */
  readonly child: LongShape | undefined;
}

const shapes = new Map<string, { type: MessageType<unknown>; fields: LongField[] }>();

/** Returns undefined for messages that cannot be long. */
export function longShapeOf(codec: Codec<unknown>): LongShape | undefined {
  const type = codec as MessageType<unknown>;
  if (type.fields === undefined || !hasLists(type, new Set())) return undefined;
  const known = shapes.get(type.name);
  if (known !== undefined) return known;
  const shape = { type, fields: [] as LongField[] };
  // Store it first, because types may refer to each other.
  shapes.set(type.name, shape);
  for (const field of type.fields) {
    const child = field.messageType === undefined ? undefined : longShapeOf(field.messageType());
    if (field.repeated || child !== undefined) shape.fields.push({ field, child });
  }
  return shape;
}

function hasLists({ fields, name }: MessageType<unknown>, seen: Set<string>): boolean {
  if (seen.has(name)) return false;
  seen.add(name);
  return fields.some(({ repeated, messageType }) => repeated || (messageType && hasLists(messageType(), seen)));
}

/**
 * Whether encoding the message takes more than one turn. Self-encoded messages always fit into one.
 */
export function isLong(shape: LongShape | undefined, message: unknown): boolean {
  return shape !== undefined && !(message instanceof SelfEncoded) && itemsIn(shape, message) > partItemsMax;
}

/** Number of items in all lists of the message. */
export function itemsIn(shape: LongShape, message: unknown): number {
  let items = 0;
  for (const { field, child } of shape.fields) items += itemsInField(message, field, child);
  return items;
}

export function itemsInField(message: unknown, field: MessageField, child: LongShape | undefined): number {
  const value = (message as Readonly<Record<string, unknown>>)[field.key];
  if (value === undefined) return 0;
  if (!field.repeated) return itemsIn(child!, value);
  const list = value as readonly unknown[];
  return child === undefined
    ? list.length
    : list.reduce<number>((sum, item) => sum + itemsIn(child, item), list.length);
}

/** A part that is encoded at once, or a nested message with its own parts. */
export type Part = Leaf | Nest;

interface Leaf {
  readonly type: MessageType<unknown>;
  readonly message: unknown;
}

interface Nest {
  /** The bytes before the length. */
  readonly tag: Buffer;
  readonly parts: readonly Part[];
  bytes: number;
}

export function inParts({ type, fields }: LongShape, message: unknown, itemsMax: number = partItemsMax): Part[] {
  const parts: Part[] = [];
  const rest = { ...(message as Record<string, unknown>) };
  for (const { field, child } of fields) {
    if (itemsInField(message, field, child) <= itemsMax) continue;
    const value = rest[field.key];
    rest[field.key] = field.repeated ? [] : undefined;
    const holding = (items: readonly unknown[]): unknown =>
      type.create({ [field.key]: field.repeated ? items : items[0] } as object);
    if (child === undefined) parts.push(...slices(value as readonly unknown[], itemsMax, type, holding));
    else {
      const tag = tagOf(type, holding([child.type.create()]));
      for (const item of field.repeated ? (value as readonly unknown[]) : [value]) {
        if (itemsIn(child, item) <= itemsMax) parts.push({ type, message: holding([item]) });
        else parts.push({ tag, parts: inParts(child, item, itemsMax), bytes: 0 });
      }
    }
  }
  return [{ type, message: rest }, ...parts];
}

function slices(
  items: readonly unknown[],
  itemsMax: number,
  type: MessageType<unknown>,
  holding: (items: readonly unknown[]) => unknown,
): Leaf[] {
  const parts: Leaf[] = [];
  for (let at = 0; at < items.length; at += itemsMax) {
    parts.push({ type, message: holding(items.slice(at, at + itemsMax)) });
  }
  return parts;
}

/** The tag of a field: an empty message in it is encoded as the tag and a length of 0. */
function tagOf(type: MessageType<unknown>, holdingEmpty: unknown): Buffer {
  return encode(type, holdingEmpty).subarray(0, -1);
}

/**
 * Returns the encoded size of all parts; yields after each part that took time. Call this before
 * `writeParts`.
 */
export function* measureParts(parts: readonly Part[]): Generator<void, number> {
  let bytes = 0;
  for (const part of parts) {
    if ('tag' in part) {
      part.bytes = yield* measureParts(part.parts);
      bytes += part.tag.length + delimitedSize(part.bytes);
    } else {
      bytes += part.type.size(part.message);
      yield;
    }
  }
  return bytes;
}

/** Writes all parts and returns the offset after them; yields after each. */
export function* writeParts(parts: readonly Part[], target: Buffer, offset: number): Generator<void, number> {
  let at = offset;
  for (const part of parts) {
    if ('tag' in part) {
      at += part.tag.copy(target, at);
      at = yield* writeParts(part.parts, target, writeVarint(target, at, part.bytes));
    } else {
      at = part.type.write(part.message, target, at);
      yield;
    }
  }
  return at;
}
