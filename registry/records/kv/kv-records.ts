// The records of Consul's KV: entries, locks, sessions and events. Keys are any bytes. Here they are texts in latin1,
// which keeps every byte and their order.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { dayMs, type Lifetime, latest, untilDeleted, withLease } from '../lifetimes.ts';
import { sessionBehavior } from './kv-entry.ts';

/** What the client of a session has chosen. */
const sessionSettings = field.extensible({
  name: field.string,
  node: field.string,
  /** 0 for a session that needs no renewal. */
  ttlMs: v.number(),
  /** The client's own text, which it gets back. */
  ttl: field.optionalString,
  behavior: sessionBehavior,
  delayMs: field.number,
  /** Ids of checks of the node. */
  nodeChecks: field.list(v.string()),
  /** Ids of checks of its services. */
  serviceChecks: field.list(v.string()),
  /** No agent keeps it alive: its node is from the catalog API, or is another host of a secured cluster. */
  isAgentless: field.optionalFlag,
  /** Its node is another host of a secured cluster. It ends `hostSilenceMs` after that host has failed or left. */
  isOfOtherHost: field.optionalFlag,
  /** With `--sessions-end-with-node`: it ends when its host has been listed as failed for this long. */
  endsWithNodeMs: field.optionalNumber,
  /** The boot of its node's machine in which it was created, if that node's agent has created it and keeps it alive. */
  bootId: field.optionalString,
  /** It has neither a TTL nor a check, and its host has left, so its lease is short. */
  hasLeft: field.optionalFlag,
  /** The program that has created it, for the limit of sessions. Releases up to 0.4.0 do not record it. */
  client: field.optional(v.tupleWithRest([v.string()], v.string())),
});
export type SessionSettings = field.Value<typeof sessionSettings>;

const sessionEnd: Lifetime = {
  ...withLease,
  text: "when the session's lease ends; a session without a TTL also ends with its node",
};

/** An entry. kv-entry.ts has the format of its value. */
export const kvRecords = declareKey({
  key: '/rollcall-kv/data/KEY',
  description: "an entry of [Consul's KV](kv.md)",
  writers: ['kv'],
  lifetime: untilDeleted,
  restore: 'always',
  encoding: 'bytes',
});

/** A session. An unreadable one may still hold locks, so it does not count as ended. */
export const sessionRecords = declareRecord({
  key: '/rollcall-kv/sessions/ID',
  description: 'a session',
  writers: ['kv'],
  lifetime: sessionEnd,
  schema: sessionSettings,
  unreadable: 'error',
});

/** A copy of a session, which the agent of its node watches. */
export const nodeSessionRecords = declareRecord({
  key: '/rollcall-kv/nodes/NODE/ID',
  description: 'a session, for the agent of its node',
  writers: ['kv'],
  lifetime: { ...sessionEnd, sweep: { owners: ['nodes/NODE', 'registry/failed-nodes/NODE'], absentMs: 3 * dayMs } },
  schema: sessionSettings,
  unreadable: 'absent',
});

/** A lock. It has the lease of its session, so its deletion tells agents to free the key. */
export const lockRecords = declareKey({
  key: '/rollcall-kv/locks/ID/KEY',
  description: 'the session holds this key',
  writers: ['kv'],
  lifetime: withLease,
  encoding: 'empty',
});

/** The lock delay of a key. Its value is the session that has ended. */
export const lockDelayRecords = declareKey({
  key: '/rollcall-kv/delays/KEY',
  description: 'nobody may lock this key yet',
  writers: ['kv'],
  lifetime: withLease,
  encoding: 'text',
});

/** One of Consul's user events. */
export const eventRecords = declareRecord({
  key: 'events/ID',
  description: 'one of the latest [events](kv.md#events)',
  writers: ['kv'],
  lifetime: latest(256),
  schema: v.object({
    name: v.string(),
    /** Base64. */
    payload: v.string(),
    /** The filters are regular expressions, and empty for all. */
    node: v.string(),
    service: v.string(),
    tag: v.string(),
  }),
  unreadable: 'absent',
});
export type UserEvent = RecordOf<typeof eventRecords>;

/** Keys that are not UTF-8 are shown with replacement characters, as in Consul. */
export function keyText(key: string): string {
  return /[\x80-\xff]/.test(key) ? keyBytes(key).toString() : key;
}

export function dataKey(key: string): string {
  return kvRecords.key(key);
}

export function sessionKey(id: string): string {
  return sessionRecords.key(id);
}

export function nodeSessionsPrefix(node: string): string {
  return `${nodeSessionRecords.prefix}${Buffer.from(node).toString('latin1')}/`;
}

export function sessionLocksPrefix(id: string): string {
  return `${lockRecords.prefix}${id}/`;
}

export function lockKey(id: string, key: string): string {
  return sessionLocksPrefix(id) + key;
}

export function delayKey(key: string): string {
  return lockDelayRecords.key(key);
}

/** A key of this file as a transaction takes it. */
export function keyBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

/** `/rollcall-kv/locks/ID/config/web` -> `/rollcall-kv/data/config/web`. */
export function lockedKey(lock: string): string {
  return dataKey(lock.slice(lock.indexOf('/', lockRecords.prefix.length) + 1));
}
