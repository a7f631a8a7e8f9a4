// The answer to `?recurse` or `?keys`. Each page of the tree becomes text as it arrives. Only locked entries stay
// objects, because their sessions may turn out to have ended. Pure.

import { JsonList } from '../../common/runtime/json-out.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { entryKeyOf, entryOf, levelNames } from '../../registry/kv/kv-reads.ts';
import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { keyText } from '../../registry/records/kv/kv-records.ts';
import { consulEntry } from './kv-shapes.ts';

/** A client whose rights cover only a part of the tree. */
export interface TreeReader {
  /** The same for all clients that see the same keys. */
  readonly name: string;
  sees(key: string): boolean;
}

/** Keys are in latin1. */
export interface TreeQuestion {
  readonly prefix: string;
  /** Set if only names are wanted. Unless it is empty, they end at its first occurrence after the prefix. */
  readonly separator?: string | undefined;
  readonly isPretty?: boolean;
  readonly reader?: TreeReader | undefined;
}

export interface TreeAnswer {
  readonly json: Buffer;
  readonly isEmpty: boolean;
  /** The name of the reader for whom it was filtered. */
  readonly reader: string | undefined;
  readonly hasHidden: boolean;
  /** Hidden keys count for these two. `lastModified` is 0 if there are no keys. */
  readonly isLocked: boolean;
  readonly lastModified: number;
}

export class TreeListing {
  /** As they are stored. */
  readonly locked: KvEntry[] = [];
  readonly #reader: TreeReader | undefined;
  readonly #nameOf: ReturnType<typeof levelNames> | undefined;
  readonly #list: JsonList;
  /** By key: the locked entries as clients get them. */
  #settled = new Map<string, KvEntry>();
  /** That of the entries without a lock. */
  #lastModified = 0;
  #hasHidden = false;

  constructor({ isPretty, prefix, reader, separator }: TreeQuestion) {
    this.#reader = reader;
    this.#nameOf = separator === undefined ? undefined : levelNames(prefix, separator);
    this.#list = new JsonList(isPretty);
  }

  /** Takes the pages in order. */
  add(page: readonly KeyValue[]): void {
    const rows: unknown[] = [];
    for (const kv of page) {
      const row = this.#nameOf === undefined ? this.#entryRow(entryOf(kv), rows) : this.#nameRow(kv);
      if (row !== undefined) rows.push(row);
    }
    this.#list.add(rows);
  }

  /** `settled`: what is left of `locked` without the sessions that have ended. */
  answer(settled: readonly KvEntry[]): TreeAnswer {
    this.#settled = new Map(settled.map((entry) => [entry.key, entry]));
    const json = this.#list.bytes();
    return {
      json,
      isEmpty: json.length === '[]'.length,
      reader: this.#reader?.name,
      hasHidden: this.#hasHidden,
      isLocked: settled.some(({ holder }) => holder !== undefined),
      lastModified: settled.reduce((last, { modifyIndex }) => Math.max(last, modifyIndex), this.#lastModified),
    };
  }

  #nameRow(kv: KeyValue): string | undefined {
    this.#lastModified = Math.max(this.#lastModified, kv.modRevision);
    const key = entryKeyOf(kv);
    const name = this.#sees(key) ? this.#nameOf!(key) : undefined;
    return name && keyText(name);
  }

  /** `earlier`: the rows of this page that are not in the list yet. */
  #entryRow(entry: KvEntry, earlier: unknown[]): unknown {
    const isSeen = this.#sees(entry.key);
    if (entry.holder === undefined) {
      this.#lastModified = Math.max(this.#lastModified, entry.modifyIndex);
      return isSeen ? consulEntry(entry) : undefined;
    }
    this.locked.push(entry);
    if (!isSeen) return undefined;
    this.#list.add(earlier.splice(0)).addLater(() => {
      const settled = this.#settled.get(entry.key);
      return settled === undefined ? [] : [consulEntry(settled)];
    });
    return undefined;
  }

  #sees(key: string): boolean {
    const isSeen = this.#reader?.sees(key) ?? true;
    this.#hasHidden ||= !isSeen;
    return isSeen;
  }
}
