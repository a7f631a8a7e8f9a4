// A key with its value and lock, and how both are stored: in one value, so that they cannot differ.
// Most entries have neither flags nor a lock and are stored as they are, for every etcd client to
// read. The others begin with a line that has the rest:
//
//     rollcall-kv {"flags":"42","lockIndex":1,"session":"1f3c…","behavior":"release","delayMs":15000}
//     the value

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { jsonAs } from '../../../common/runtime/json-in.ts';

/** What happens to the keys of a session when it ends. */
export const sessionBehavior = v.fallback(v.picklist(['release', 'delete']), 'release');
export type SessionBehavior = field.Value<typeof sessionBehavior>;

/** The session that holds a lock, with what must be known once it has ended. */
export interface LockHolder {
  readonly session: string;
  readonly behavior: SessionBehavior;
  readonly delayMs: number;
}

export interface KvContent {
  readonly value: Buffer;
  /** 64 bits, without a sign. */
  readonly flags: bigint;
  /** How often the key was locked since it was created. */
  readonly lockIndex: number;
  readonly holder: LockHolder | undefined;
}

export interface KvEntry extends KvContent {
  /** In latin1. */
  readonly key: string;
  /** Revisions of the store. */
  readonly createIndex: number;
  readonly modifyIndex: number;
}

export const mark: Buffer = Buffer.from('rollcall-kv {');
const lineEnd = 0x0a;

export function storedValue({ value, flags, lockIndex, holder }: KvContent): Buffer {
  const isPlain = flags === 0n && lockIndex === 0 && holder === undefined;
  // A value that looks like a stored one needs a first line of its own.
  if (isPlain && !startsWithMark(value)) return value;
  const line = `rollcall-kv ${JSON.stringify({ flags: String(flags), lockIndex, ...holder })}\n`;
  return Buffer.concat([Buffer.from(line), value]);
}

/** Values with a first line that we did not write count as they are. */
export function readStoredValue(stored: Buffer): KvContent {
  const end = startsWithMark(stored) ? stored.indexOf(lineEnd) : -1;
  const head = end === -1 ? undefined : readLine(stored.toString('utf8', mark.length - 1, end));
  if (head === undefined) return { value: stored, flags: 0n, lockIndex: 0, holder: undefined };
  return { ...head, value: stored.subarray(end + 1) };
}

function startsWithMark(value: Buffer): boolean {
  return value[0] === mark[0] && value.subarray(0, mark.length).equals(mark);
}

const headLine = v.object({
  flags: v.pipe(v.string(), v.regex(/^\d{1,20}$/)),
  lockIndex: v.pipe(v.number(), v.safeInteger()),
  session: field.optionalString,
  behavior: sessionBehavior,
  delayMs: field.optionalNumber,
});

function readLine(text: string): Omit<KvContent, 'value'> | undefined {
  const line = jsonAs(headLine, text);
  if (line === undefined) return undefined;
  const { behavior, delayMs, flags, lockIndex, session } = line;
  const holder = session === undefined || delayMs === undefined ? undefined : { session, behavior, delayMs };
  return { flags: BigInt(flags), lockIndex, holder };
}

export function isSameContent(a: KvContent, b: KvContent): boolean {
  return (
    a.flags === b.flags &&
    a.lockIndex === b.lockIndex &&
    a.holder?.session === b.holder?.session &&
    a.value.equals(b.value)
  );
}
