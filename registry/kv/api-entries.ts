// Consul's keys as a client of the agent's API names and gets them. Keys are in latin1, because they may have any bytes.

import * as v from 'valibot';
import { parseExactJson } from '../../common/wire/api/exact-json.ts';
import type { KvEntry, LockHolder } from '../records/kv/kv-entry.ts';

const apiEntry = v.object({
  Key: v.string(),
  Value: v.nullable(v.string()),
  Flags: v.union([v.bigint(), v.number()]),
  Session: v.optional(v.string()),
  LockIndex: v.number(),
  CreateIndex: v.number(),
  ModifyIndex: v.number(),
});

/** An entry of which only the session is known of its lock. */
export type ShownEntry = Omit<KvEntry, 'holder'> & { readonly holder: Pick<LockHolder, 'session'> | undefined };

/** `/v1/kv/app/db%20url?recurse=`. */
export function entryTarget(key: string, query: Readonly<Record<string, string>> = {}): string {
  const path = key.replace(/[^\w/.~-]/g, (char) => `%${char.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `/v1/kv/${path}?${new URLSearchParams(query)}`;
}

/** The entries in the answer to a read; none for the empty text of a 404. Throws if it is something else. */
export function apiEntries(text: string): ShownEntry[] {
  return v.parse(v.array(apiEntry), text === '' ? [] : parseExactJson(text)).map((entry) => ({
    key: Buffer.from(entry.Key).toString('latin1'),
    value: Buffer.from(entry.Value ?? '', 'base64'),
    flags: BigInt(entry.Flags),
    holder: entry.Session === undefined ? undefined : { session: entry.Session },
    lockIndex: entry.LockIndex,
    createIndex: entry.CreateIndex,
    modifyIndex: entry.ModifyIndex,
  }));
}
