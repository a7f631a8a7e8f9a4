// Keys and entries in Consul's format.

import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';

/** Keys that are not UTF-8 are shown with replacement characters, as in Consul. */
export function keyText(key: string): string {
  return Buffer.from(key, 'latin1').toString();
}

export function consulEntry(entry: KvEntry, hasValue = true): Record<string, unknown> {
  const { createIndex, flags, holder, key, lockIndex, modifyIndex, value } = entry;
  return {
    LockIndex: lockIndex,
    Key: keyText(key),
    Flags: flags,
    Value: hasValue && value.length > 0 ? value.toString('base64') : null,
    ...(holder === undefined ? {} : { Session: holder.session }),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

/**
 * JSON with 64-bit numbers: Consul's clients use all bits of `Flags`. `indent`: spaces for each
 * level; 0 for a single line.
 */
export function formatExactJson(value: unknown, indent = 0, margin = ''): string {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const inner = margin + ' '.repeat(indent);
  const isList = Array.isArray(value);
  const members = isList
    ? value.map((each) => formatExactJson(each, indent, inner))
    : Object.entries(value)
        .filter(([, each]) => each !== undefined)
        .map(
          ([name, each]) => `${JSON.stringify(name)}:${indent > 0 ? ' ' : ''}${formatExactJson(each, indent, inner)}`,
        );
  const [open, close] = isList ? '[]' : '{}';
  if (indent === 0 || members.length === 0) return `${open}${members.join(',')}${close}`;
  return `${open}\n${inner}${members.join(`,\n${inner}`)}\n${margin}${close}`;
}
