// The output of the `kv` verbs. Pipes get keys and values as they are stored, and terminals get them made safe.

import type { ShownEntry } from '../../registry/kv/api-entries.ts';
import { keyBytes, keyText } from '../../registry/records/kv/kv-records.ts';
import { printableBytes } from '../format/byte-text.ts';
import { jsonString } from '../format/go-json.ts';
import type { Session } from '../session.ts';

/** `text` is in latin1. */
export function printKv(session: Session, { json, text }: Record<'json' | 'text', () => string>): void {
  const bytes = session.printer.format === 'json' ? Buffer.from(`${json()}\n`) : keyBytes(text());
  session.out.write(session.out.terminals?.stdout ? bytes.toString() : bytes);
}

/** A key within a line, in latin1. On a terminal, a line break in it would look like the start of another key. */
export function shownKey({ out }: Session, key: string): string {
  return out.terminals?.stdout ? printableBytes(keyBytes(key)).toString('latin1') : key;
}

/** Written by hand, because flags have 64 bits. */
export function entryJson({ createIndex, flags, holder, key, lockIndex, modifyIndex, value }: ShownEntry): string {
  const rest = { value: value.toString('base64'), createIndex, modifyIndex, lockIndex, session: holder?.session };
  return `{"key":${jsonString(keyText(key))},"flags":${flags},${JSON.stringify(rest).slice(1)}`;
}

/** As `consul kv get -detailed`. */
export function entryDetails(entry: ShownEntry, value: string): string {
  const { createIndex: CreateIndex, flags: Flags, key: Key, lockIndex: LockIndex, modifyIndex: ModifyIndex } = entry;
  const fields = {
    CreateIndex,
    Flags,
    Key,
    LockIndex,
    ModifyIndex,
    Session: entry.holder?.session ?? '-',
    Value: value,
  };
  return Object.entries(fields)
    .map(([name, it]) => `${name.padEnd(17)}${it}\n`)
    .join('');
}
