// Messages in the format that cases use: only fields that are set, revisions relative to the start
// of the case, headers as their revision, key-value pairs on one line. Also converts the revisions
// of requests back.
//
//   a=1 c1 m3 v2 l7      key a, value 1, created at 1, modified at 3, version 2, lease 7
//   PUT a=1 c1 m3 v2     an event; ` was …` after it is the previous key and value

import type { Event, KeyValue, ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { MessageField, MessageType } from '../../common/wire/protobuf/message-type.ts';

export interface Short {
  readonly [field: string]: ShortValue;
}
export type ShortValue = string | number | boolean | Short | readonly ShortValue[] | undefined;

const revisionFields: ReadonlySet<string> = new Set([
  'revision',
  'create_revision',
  'mod_revision',
  'min_mod_revision',
  'max_mod_revision',
  'min_create_revision',
  'max_create_revision',
  'start_revision',
  'compact_revision',
  'hash_revision',
]);

/** Larger ones are used unchanged: revisions that no store has. */
const relativeMax = 999;

/** Converts a request's revisions to absolute ones; `base` is the revision at the case's start. */
export function absolute(type: MessageType<unknown>, message: unknown, base: number): unknown {
  const result = { ...(message as Record<string, unknown>) };
  for (const field of type.fields) {
    const value = result[field.key];
    if (field.kind === 'message') {
      const inner = field.messageType!();
      if (Array.isArray(value)) result[field.key] = value.map((each) => absolute(inner, each, base));
      else if (value !== undefined) result[field.key] = absolute(inner, value, base);
    } else if (revisionFields.has(field.name) && typeof value === 'number' && value > 0 && value <= relativeMax) {
      result[field.key] = value + base;
    }
  }
  return result;
}

export function shortForm(type: MessageType<unknown>, message: unknown, base: number): Short {
  const source = message as Record<string, unknown>;
  const result: Record<string, ShortValue> = {};
  for (const field of type.fields) {
    const value = source[field.key];
    if (field.name === 'header') {
      const revision = (value as ResponseHeader | undefined)?.revision ?? 0;
      if (revision !== 0) result.rev = revision - base;
    } else if (Array.isArray(value)) {
      if (value.length > 0) result[field.name] = value.map((each) => shortValue(field, each, base)!);
    } else {
      const short = shortValue(field, value, base);
      if (short !== undefined) result[field.name] = short;
    }
  }
  return result;
}

/** Undefined for what is not set. */
function shortValue(field: MessageField, value: unknown, base: number): ShortValue {
  if (value === undefined) return undefined;
  const inRow = field.repeated || field.oneof !== undefined;
  switch (field.kind) {
    case 'message':
      return shortMessage(field.messageType!(), value, base);
    case 'bytes': {
      const text = (value as Buffer).toString('latin1');
      return text === '' && !inRow ? undefined : text;
    }
    case 'enum':
      return value === 0 && !inRow ? undefined : (field.enumNames?.[value as number] ?? (value as number));
    case 'bool':
      return value === false ? undefined : true;
    case 'string':
      return value === '' && !inRow ? undefined : (value as string);
    default:
      if (Number(value) === 0 && !inRow) return undefined;
      return revisionFields.has(field.name) ? Number(value) - base : Number(value);
  }
}

function shortMessage(type: MessageType<unknown>, value: unknown, base: number): ShortValue {
  if (type.name === 'mvccpb.KeyValue') return shortKeyValue(value as KeyValue, base);
  if (type.name === 'mvccpb.Event') return shortEvent(value as Event, base);
  return shortForm(type, value, base);
}

function shortKeyValue(kv: KeyValue, base: number): string {
  let text = kv.key.toString('latin1');
  if (kv.value.length > 0) text += `=${kv.value.toString('latin1')}`;
  if (kv.createRevision !== 0) text += ` c${kv.createRevision - base}`;
  if (kv.modRevision !== 0) text += ` m${kv.modRevision - base}`;
  if (kv.version !== 0) text += ` v${kv.version}`;
  return kv.lease === 0n ? text : `${text} l${kv.lease}`;
}

function shortEvent({ type, kv, prevKv }: Event, base: number): string {
  const text = `${type === 0 ? 'PUT' : 'DELETE'} ${shortKeyValue(kv!, base)}`;
  return prevKv === undefined ? text : `${text} was ${shortKeyValue(prevKv, base)}`;
}
