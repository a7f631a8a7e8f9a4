// What somebody has read of the records of joining, with the revision of each key, and a change of them
// that counts only if none of its keys has changed since. Pure.

import type { LogFields } from '../../common/log.ts';
import type { RecordKeys } from '../../common/records/record-keys.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import {
  type Authority,
  authorityRecord,
  type CoreRecord,
  claimRecords,
  coreRecords,
  type HostRecord,
  hostRecords,
  joinTokenRecords,
  type LinkRecord,
  linkRecords,
  type RemovalRecord,
  removalRecords,
  type TokenRecord,
} from '../../registry/records/access/join-records.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';

export interface Change {
  /** By key; undefined deletes it. */
  readonly writes: Readonly<Record<string, object | undefined>>;
  /** For the log. */
  readonly line?: readonly [message: string, fields?: LogFields] | undefined;
  /** For the history: a host has lost its name. */
  readonly note?: { readonly node: string; readonly why: string } | undefined;
  /** Keys outside the records that must not exist. */
  readonly absent?: readonly string[];
}

/** Readers ignore case, and DNS has a dash for each dot. A sync has no name in DNS. */
export function foldedName(node: string): string {
  return isSyncNode(node) ? node.toLowerCase() : dnsLabel(node);
}

/** Two machines that claim names with the same label both compare this key, and one of them writes it. */
export function claimKey(node: string): string {
  return claimRecords.key(foldedName(node));
}

/** The same for two copies of a machine that claim different names with one key. */
export function claimOfKey(key: string): string {
  return `${claimRecords.prefix}~${key.slice(0, 16)}`;
}

/** Sets of names by a text that they share. */
export class NameIndex {
  readonly #names = new Map<string, readonly string[]>();

  get(shared: string): readonly string[] {
    return this.#names.get(shared) ?? [];
  }

  set(shared: string, name: string, isPresent: boolean): void {
    const names = [...this.get(shared).filter((other) => other !== name), ...(isPresent ? [name] : [])];
    if (names.length === 0) this.#names.delete(shared);
    else this.#names.set(shared, names);
  }
}

export class KnownRecords {
  authority: Authority | undefined;
  /** By the rest of their keys. */
  readonly tokens = new Map<string, TokenRecord>();
  readonly hosts = new Map<string, HostRecord>();
  readonly cores = new Map<string, CoreRecord>();
  readonly removals = new Map<string, RemovalRecord>();
  readonly links = new Map<string, LinkRecord>();
  readonly claims = new Map<string, { readonly node: string }>();
  /** The keys that were read one by one. A change also depends on these. */
  readonly asked: readonly string[];
  readonly #revisions = new Map<string, number>();
  readonly #hostsByKey = new NameIndex();
  readonly #hostsByFold = new NameIndex();
  readonly #lists: readonly (readonly [RecordKeys<object>, Map<string, object>])[] = [
    [joinTokenRecords, this.tokens],
    [hostRecords, this.hosts],
    [coreRecords, this.cores],
    [removalRecords, this.removals],
    [linkRecords, this.links],
    [claimRecords, this.claims],
  ];

  constructor(kvs: readonly KeyValue[] = [], asked: readonly string[] = []) {
    this.asked = asked;
    for (const kv of kvs) this.set(kv.key.toString(), kv);
  }

  /** 0 if the key does not exist. */
  revisionOf(key: string): number {
    return this.#revisions.get(key) ?? 0;
  }

  has(key: string): boolean {
    return this.#revisions.has(key);
  }

  /** Looks at every key, so it is for few of them. */
  hasBelow(prefix: string): boolean {
    return [...this.#revisions.keys()].some((key) => key.startsWith(prefix));
  }

  /** The names that this key has. Only 0.3.0 has given a key more than one. */
  namesOfKey(key: string): readonly string[] {
    return this.#hostsByKey.get(key);
  }

  /** The hosts that readers take for this one, including itself. */
  namesakes(node: string): readonly string[] {
    return this.#hostsByFold.get(foldedName(node));
  }

  /** The same for the names that hosts have lost, and whose keys may still be there. */
  unclearNamesakes(node: string): string[] {
    return [...this.removals].flatMap(([name, { isClear }]) =>
      isClear !== true && foldedName(name) === foldedName(node) ? name : [],
    );
  }

  /** The record of a member that has joined. */
  coreOf(member: bigint): CoreRecord | undefined {
    return [...this.cores.values()].find(({ memberId }) => memberId === member.toString(16));
  }

  /** `kv` is undefined for a key that was deleted. */
  set(key: string, kv: KeyValue | undefined): void {
    if (kv === undefined) this.#revisions.delete(key);
    else this.#revisions.set(key, kv.modRevision);
    if (key === authorityRecord.key()) this.authority = authorityRecord.parse(kv?.value);
    const [kind, list] = this.#lists.find(([{ prefix }]) => key.startsWith(prefix)) ?? [];
    if (kind === undefined || list === undefined) return;
    const [name, record] = [kind.nameOf(key), kind.parse(kv?.value)];
    if (list === this.hosts) this.#index(name, false);
    if (record === undefined) list.delete(name);
    else list.set(name, record);
    if (list === this.hosts) this.#index(name, true);
  }

  #index(node: string, isPresent: boolean): void {
    const host = this.hosts.get(node);
    if (host === undefined) return;
    this.#hostsByKey.set(host.key, node, isPresent);
    this.#hostsByFold.set(foldedName(node), node, isPresent);
  }
}
