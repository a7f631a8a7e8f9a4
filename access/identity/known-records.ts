// What somebody has read of the records of joining, with the revision of each key, and a change of them
// that counts only if none of its keys has changed since. Pure.

import type { LogFields } from '../../common/log.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import {
  authorityKey,
  claimsPrefix,
  coresPrefix,
  hostsPrefix,
  linksPrefix,
  removalsPrefix,
  tokensPrefix,
} from '../../registry/records/key-kinds.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import type { Authority } from '../trust/authority.ts';
import type { CoreRecord, HostRecord, LinkRecord, RemovalRecord, TokenRecord } from '../trust/join-records.ts';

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
  return claimsPrefix + foldedName(node);
}

/** The same for two copies of a machine that claim different names with one key. */
export function claimOfKey(key: string): string {
  return `${claimsPrefix}~${key.slice(0, 16)}`;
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
  readonly #lists: readonly (readonly [string, Map<string, object>])[] = [
    [tokensPrefix, this.tokens],
    [hostsPrefix, this.hosts],
    [coresPrefix, this.cores],
    [removalsPrefix, this.removals],
    [linksPrefix, this.links],
    [claimsPrefix, this.claims],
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

  /** `kv` is undefined for a key that was deleted. A value that is no JSON object counts as no record. */
  set(key: string, kv: KeyValue | undefined): void {
    const record = objectIn(kv?.value);
    if (kv === undefined) this.#revisions.delete(key);
    else this.#revisions.set(key, kv.modRevision);
    if (key === authorityKey) this.authority = record as Authority | undefined;
    const [prefix, list] = this.#lists.find(([start]) => key.startsWith(start)) ?? [];
    if (prefix === undefined || list === undefined) return;
    const name = key.slice(prefix.length);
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
