// The file of `consul kv export`: a JSON list of `{"key", "flags", "value"}`, with the value in base64. Pure.

import { otherScope } from '../../common/consul/json-fields.ts';
import { whyNotJson } from '../../common/files/json-document.ts';
import { decodeText } from '../../common/files/user-file.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { formatSize } from '../../common/runtime/units.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { keyText } from '../../registry/records/kv/kv-records.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { jsonString } from '../format/go-json.ts';
import { valueBytesMax } from './key-store.ts';
import { base64In, flagsIn } from './kv-arguments.ts';

export type Exported = Pick<KvEntry, 'flags' | 'key' | 'value'>;

export const importLimits = { bytes: 64 * 1024 * 1024, keys: 100_000 } as const;

const tooLarge = `more than ${formatSize(importLimits.bytes)}; import it in parts`;
const noKey = 'it has no "key"';
const tooMany = `more than ${importLimits.keys} keys; import it in parts`;

export function exportText(entries: readonly Exported[]): string {
  const items = entries.map(
    ({ flags, key, value }) =>
      `\t{\n\t\t"key": ${jsonString(keyText(key))},\n\t\t"flags": ${flags},\n\t\t"value": "${value.toString('base64')}"\n\t}`,
  );
  return items.length === 0 ? '[]\n' : `[\n${items.join(',\n')}\n]\n`;
}

/** `bytes`: the export of these entries. */
export function whyNotImportable(entries: readonly Exported[], bytes: Buffer): string | undefined {
  if (bytes.length > importLimits.bytes) return tooLarge;
  if (entries.length > importLimits.keys) return tooMany;
  const at = entries.findIndex((entry) => whyUnfit(entry) !== undefined);
  return at < 0 ? undefined : `entry ${at + 1}: ${whyUnfit(entries[at]!)}`;
}

/** Clients of etcd can store what Consul's API refuses. */
function whyUnfit({ key, value }: Exported): string | undefined {
  if (key === '') return noKey;
  if (key.startsWith('/')) return `the key ${keyText(key)} begins with a slash`;
  if (value.length <= valueBytesMax) return undefined;
  return `the value of ${keyText(key)} has more than ${formatSize(valueBytesMax)}`;
}

export interface Import {
  readonly entries: readonly Exported[];
  /** What the file has and the import leaves out. */
  readonly warnings: readonly string[];
}

/** The indexes in an answer of `/v1/kv/?recurse` are the store's own, so nobody expects them to be imported. */
const understood = ['key', 'flags', 'value', 'namespace', 'partition', 'createindex', 'modifyindex', 'lockindex'];
const warningsMax = 10;

/** Throws an Error that names the entry, but never quotes a value. Of two entries for a key, the later one counts. */
export function parseExport(bytes: Buffer, prefix: string): Import {
  if (bytes.length > importLimits.bytes) throw new Error(tooLarge);
  const text = decodeText(bytes);
  const list = text.trimStart().startsWith('[') ? parsed(text) : undefined;
  if (!Array.isArray(list)) throw new Error('expected a JSON list, as "kv export" writes it; name a file as @FILE');
  if (list.length > importLimits.keys) throw new Error(tooMany);
  const entries = new Map<string, Exported>();
  /** By subject, so that a field of all entries is named once. */
  const warnings = new Map<string, string>();
  for (const [at, item] of list.entries()) {
    const warn = (subject: string, text: string): void => {
      if (!warnings.has(subject)) warnings.set(subject, `entry ${at + 1}: ${text}`);
    };
    // As in Go, the names of fields may have any case, so an answer of `/v1/kv/?recurse` is a valid file too.
    const fields = Object.fromEntries(
      Object.entries(isMapping(item) ? item : {}).map(([name, it]) => [name.toLowerCase(), it]),
    );
    const others = Object.keys(fields).filter((name) => !understood.includes(name) && fields[name]);
    const entry = entryIn(fields, others, prefix);
    if (typeof entry === 'string') throw new Error(`entry ${at + 1}: ${entry}`);
    for (const name of others) warn(name, `the field ${quoted(name)} is not imported, here or in later entries`);
    const earlier = entries.get(entry.key);
    if (earlier !== undefined && (earlier.flags !== entry.flags || !earlier.value.equals(entry.value))) {
      warn(`key ${entry.key}`, `it replaces an earlier entry for ${keyText(entry.key)}`);
    }
    entries.set(entry.key, entry);
  }
  const more = warnings.size > warningsMax ? [`${warnings.size - warningsMax} more warnings are not shown`] : [];
  return { entries: [...entries.values()], warnings: [...[...warnings.values()].slice(0, warningsMax), ...more] };
}

/** `others`: the names of the fields that are not understood. */
function entryIn(
  fields: Readonly<Record<string, unknown>>,
  others: readonly string[],
  prefix: string,
): Exported | string {
  if (typeof fields.key !== 'string' || fields.key === '') return noKey;
  if (/\p{Cs}/u.test(fields.key)) return 'its key is not valid Unicode';
  const scope = otherScope((name) => fields[name]);
  if (scope !== undefined) {
    const advice = `remove the field "${scope}", and use --prefix to keep its keys apart`;
    return `${fields.key} is in the ${scope} ${quoted(String(fields[scope]))}, but Rollcall has only "default"; ${advice}`;
  }
  // A mistyped name would empty the key.
  if (fields.value === undefined && others.length > 0) return `${fields.key} has ${quoted(others[0]!)}, but no "value"`;
  const name = Buffer.from(fields.key).toString('latin1');
  const key = prefix === '' ? name : `${prefix.replace(/\/$/, '')}/${name.replace(/^\//, '')}`;
  const flags = flagsIn(typeof fields.flags === 'object' && fields.flags ? '' : String(fields.flags ?? 0));
  const encoded = fields.value ?? '';
  const value = typeof encoded === 'string' ? base64In(encoded) : undefined;
  if (flags === undefined) return `the flags of ${fields.key} are not a whole number from 0 to 2^64-1`;
  if (value === undefined) return `the value of ${fields.key} is not base64`;
  return whyUnfit({ key, flags, value }) ?? { key, flags, value };
}

/** An export is too large for a tree with lines. The engine's own message may quote it. */
function parsed(text: string): unknown {
  // A number would round flags above 2^53.
  const exactly = (name: string, value: unknown, context?: { source?: string }): unknown =>
    name.toLowerCase() === 'flags' && typeof value === 'number' ? context?.source : value;
  try {
    return JSON.parse(text, exactly);
  } catch {
    throw whyNotJson(text);
  }
}
