// Converts a message to JSON text exactly as etcd 3.6's gateway prints it: field names of the
// .proto file, 64-bit integers as decimal strings, bytes as base64, enums by name, without fields
// that have their default value. One closure per message type, compiled at first use, appends to a
// string; there is no intermediate object tree.

import { assert } from '../../runtime/assert.ts';
import type { MessageField, MessageType } from '../protobuf/message-type.ts';
import { jsonDepthMax } from './exact-json.ts';

type Message = Readonly<Record<string, unknown>>;
/** Appends the message to `out`. */
export type WriteJson = (out: string, message: unknown, depth: number) => string;
/** Appends `"name":value` to `out`, the object's text so far, or returns `out` unchanged. */
type WriteField = (out: string, message: Message, depth: number) => string;
/** Appends a value that differs from the default. */
type WriteValue = (out: string, value: unknown, depth: number) => string;

const compiled = new WeakMap<MessageType<unknown>, WriteJson>();

export function jsonWriter(type: MessageType<unknown>): WriteJson {
  return compiled.getOrInsertComputed(type, compileMessage);
}

function compileMessage(type: MessageType<unknown>): WriteJson {
  let fields: WriteField[] | undefined;
  return (out, message, depth) => {
    assert(depth < jsonDepthMax, `${type.name}: nested deeper than ${jsonDepthMax}`);
    // Not while compiling: types refer to each other.
    fields ??= type.fields.map(compileField);
    let body = '{';
    for (const write of fields) body = write(body, message as Message, depth + 1);
    return `${out}${body}}`;
  };
}

function compileField(field: MessageField): WriteField {
  const { key } = field;
  const first = `"${field.name}":`;
  const further = `,${first}`;
  const prefix = (out: string): string => out + (out.length === 1 ? first : further);
  const writeValue = compileValue(field);
  if (field.repeated) {
    return (out, message, depth) => {
      const list = message[key] as readonly unknown[];
      if (list.length === 0) return out;
      let text = `${prefix(out)}[`;
      for (let i = 0; i < list.length; i++) text = writeValue(i === 0 ? text : `${text},`, list[i], depth);
      return `${text}]`;
    };
  }
  const isDefault = defaultOf(field);
  return (out, message, depth) => {
    const value = message[key];
    return isDefault(value) ? out : writeValue(prefix(out), value, depth);
  };
}

function defaultOf(field: MessageField): (value: unknown) => boolean {
  switch (field.kind) {
    case 'bytes':
      return (value) => (value as Buffer).length === 0;
    case 'message':
      return (value) => value === undefined;
    case 'string':
      return (value) => value === '';
    case 'bool':
      return (value) => value === false;
    default:
      // Depending on the field, the value is a number or a bigint.
      return (value) => value === 0 || value === 0n;
  }
}

function compileValue(field: MessageField): WriteValue {
  switch (field.kind) {
    case 'bytes':
      return (out, value) => `${out}"${(value as Buffer).toString('base64')}"`;
    case 'string':
      return (out, value) => out + JSON.stringify(value);
    case 'int64':
    case 'uint64':
      return (out, value) => `${out}"${integerText(value as number | bigint)}"`;
    case 'enum': {
      const names = field.enumNames ?? {};
      // Protobuf's JSON mapping prints an enum value without a name as a number.
      return (out, value) => out + ((value as number) in names ? `"${names[value as number]}"` : String(value));
    }
    case 'message': {
      let write: WriteJson | undefined;
      return (out, value, depth) => {
        if (write === undefined) {
          assert(field.messageType !== undefined, `${field.name} has no message type`);
          write = jsonWriter(field.messageType());
        }
        return write(out, value, depth);
      };
    }
    default:
      return (out, value) => out + String(value);
  }
}

/** Decimal digits, without the exponent that JavaScript prints for large numbers. */
function integerText(value: number | bigint): string {
  return typeof value === 'number' && !Number.isSafeInteger(value) ? BigInt(value).toString() : value.toString();
}
