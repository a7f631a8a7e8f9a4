// Reads and writes the JSON of `consul kv export`. Flags have 64 bits, so they never become numbers here.
//
//     [{ "key": "app/port", "flags": 0, "value": "ODA4MA==" }]

import { bytesText } from './bytes-text.ts';
import { lookText } from './name-look.ts';

/** For one export, import or deletion. The page holds all of it in memory. */
export const folderLimits = { keys: 25_000, fileBytes: 64 * 1024 * 1024 } as const;

export interface FileEntry {
  readonly name: string;
  /** In decimal. */
  readonly flags: string;
  /** In base64, with padding. */
  readonly value: string;
}

export function exportText(entries: readonly FileEntry[]): string {
  const objects = entries.map(
    ({ flags, name, value }) =>
      `\t{\n\t\t"key": ${JSON.stringify(name)},\n\t\t"flags": ${flags},\n\t\t"value": "${value}"\n\t}`,
  );
  return `[\n${objects.join(',\n')}\n]\n`;
}

/** Rejects with a sentence that names the first mistake. */
export async function readExport(file: Blob): Promise<readonly FileEntry[]> {
  if (file.size > folderLimits.fileBytes)
    throw new Error(`The file is larger than ${bytesText(folderLimits.fileBytes)}.`);
  const list = parsed(decoded(new Uint8Array(await file.arrayBuffer())));
  if (!Array.isArray(list)) throw new Error('The file must be a list in [ ], as "consul kv export" writes it.');
  if (list.length === 0) throw new Error('The file has no keys.');
  if (list.length > folderLimits.keys) throw new Error(`The file has more than ${keysText(folderLimits.keys)}.`);
  const numbers = new Map<string, number>();
  return list.map((item: unknown, index) => {
    const entry = entryOf(item, index + 1);
    const first = numbers.get(entry.name);
    if (first !== undefined)
      throw new Error(`Entries ${first} and ${index + 1} both have the key ${quoted(entry.name)}.`);
    numbers.set(entry.name, index + 1);
    return entry;
  });
}

/** `1 key`, `25,000 keys` */
export function keysText(count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'key' : 'keys'}`;
}

function decoded(bytes: Uint8Array): string {
  // Windows PowerShell redirects output as UTF-16.
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error('The file is not text in UTF-8. Save it with that encoding.');
  }
}

/** A number becomes `{ digits }`. */
function parsed(text: string): unknown {
  if (text.trim() === '') throw new Error('The file is empty.');
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`The file is not valid JSON: ${(error as Error).message}`);
  }
  const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
  return JSON.parse(text.replace(tokens, (token) => (token.startsWith('"') ? token : `{"digits":"${token}"}`)));
}

function entryOf(item: unknown, number: number): FileEntry {
  // As in Consul, the case of a field does not matter. So an answer of `/v1/kv/?recurse` can be read too.
  const fields = new Map(Object.entries(item ?? {}).map(([field, content]) => [field.toLowerCase(), content]));
  const name: unknown = fields.get('key');
  if (typeof name !== 'string' || name === '') throw new Error(`Entry ${number} needs a "key" with a name in quotes.`);
  const mistake = (text: string): Error => new Error(`Entry ${number}, ${quoted(name)}: ${text}.`);
  if (/\p{Cs}/u.test(name)) throw mistake('the name is not valid Unicode');
  for (const field of ['namespace', 'partition']) {
    if ((fields.get(field) || 'default') !== 'default')
      throw mistake(`Rollcall has no ${field}s, so remove "${field}"`);
  }
  const flags = String((fields.get('flags') ?? { digits: 0 }).digits);
  if (!/^\d{1,20}$/.test(flags) || BigInt(flags) >= 2n ** 64n) {
    throw mistake('"flags" must be a whole number from 0 to 18446744073709551615, without quotes');
  }
  // Consul would empty the key.
  if (!fields.has('value')) throw mistake('"value" is missing');
  const given: unknown = fields.get('value') ?? '';
  const value = typeof given === 'string' ? given.replace(/[\r\n]/g, '') : undefined;
  if (value === undefined || value.length % 4 !== 0 || /[^A-Za-z0-9+/]/.test(value.replace(/==?$/, ''))) {
    throw mistake('"value" must be in base64');
  }
  return { name, flags, value: btoa(atob(value)) };
}

function quoted(name: string): string {
  return `"${lookText(new TextEncoder().encode(name.slice(0, 200)))}${name.length > 200 ? '…' : ''}"`;
}
