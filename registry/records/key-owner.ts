// Which keys belong to service discovery, and to whom. When the store is full, only these keys are
// still written, and their owners share the room (server/cluster/reserve.ts). Pure.

import { tokenUseRecords } from './access/acl-records.ts';
import { defaultPrefix, joinPrefix } from './declaration.ts';
import { noteRecords } from './journal/change-note.ts';
import { kvRecords } from './kv/kv-records.ts';
import { kindOf, ownPrefixes } from './record-kinds.ts';

/** Every key of discovery is below one of these. */
export const discoveryAreas: readonly string[] = [defaultPrefix, joinPrefix];

export interface KeyOwner {
  /** `host web-1`. For keys without a node, it is `writers of` and the prefix of their kind. */
  readonly writer: string;
  readonly service: string | undefined;
  /** It is an instance or a node. Other keys drain those, or keep them registered. */
  readonly isRegistration: boolean;
}

/** `cluster`: the keeper or the core nodes. Undefined for the keys of applications. */
export function ownerOfKey(key: string): KeyOwner | 'cluster' | undefined {
  const kind = discoveryAreas.some((area) => key.startsWith(area)) ? kindOf(key) : undefined;
  if (kind === undefined || kind.writers.includes('kv')) return undefined;
  // Every host may write any number of these, and their names do not say which one has.
  if (kind.prefix === tokenUseRecords.prefix) return undefined;
  if (kind.writers.every((writer) => writer === 'keeper' || writer === 'core')) return 'cluster';
  const { prefix, rest } = kind;
  const own = key.slice(prefix.length);
  const service = rest.startsWith('SERVICE/') ? own.slice(0, Math.max(0, own.indexOf('/'))) : undefined;
  // An operator may write the note of any command, and must not get a share for each name.
  const node = key.startsWith(`${noteRecords.prefix}cli-`) ? undefined : nodeIn(own, rest);
  const writer = node === undefined ? `writers of ${prefix}` : `host ${node}`;
  return { writer, service, isRegistration: kind.restore === 'registration' };
}

/** `own` is the end of a key, and `pattern` says what its parts are: `SERVICE/NODE~ID~MARK`. */
function nodeIn(own: string, pattern: string): string | undefined {
  const [, before, after] = /^(|SERVICE\/|ROLE-on-)NODE(.?)/.exec(pattern) ?? [];
  if (before === undefined) return undefined;
  const separator = before.replace(/^[A-Z]+/, '');
  const start = own.indexOf(separator) + separator.length;
  const end = after === '' ? own.length : own.indexOf(after!, start);
  return end === -1 ? undefined : own.slice(start, end);
}

/** Decides what a key is to a person: an entry of Consul's KV, one of Rollcall's own, or a plain key of the store. */
export function scopeOf(key: Buffer): 'entry' | 'own' | 'plain' {
  if (entryName(key)) return 'entry';
  const name = key.toString('latin1');
  return ownPrefixes.some((prefix) => name.startsWith(prefix)) ? 'own' : 'plain';
}

/** The name of a key or folder in Consul's KV, in latin1. Empty for its root, and undefined outside. */
export function entryName(key: Buffer): string | undefined {
  const name = key.toString('latin1');
  return name.startsWith(kvRecords.prefix) ? name.slice(kvRecords.prefix.length) : undefined;
}
