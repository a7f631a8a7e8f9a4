// Which name has which virtual address. It decides how a name gets one, and when an address may go
// to another name; DESIGN.md has the rules. Its two files and the clock are arguments.

import { crc32 } from 'node:zlib';
import type { Clock } from '../../common/runtime/clock.ts';
import type { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import type { Standing } from './name-standing.ts';
import { addressText, numberOf, type VirtualRange } from './range.ts';
import {
  dayMs,
  formatStoredAddress,
  keyOfName,
  nameOfKey,
  parseStoredAddress,
  type VirtualName,
} from './virtual-name.ts';

export type AddressFile = Pick<DurableMap, 'entries' | 'set'>;

/** Only the day of a use is known, so this is at least 35 whole days. */
const reclaimAfterDays = 36;
/** A template answers any number of names. They get addresses only while queries have less than this. */
const templateShare = 0.25;
const templateNamesMax = 1_024;
/** A search that has found no address to reclaim is not repeated sooner. */
const searchPauseMs = 1_000;

interface Entry {
  /** From the first address of the range. */
  readonly offset: number;
  readonly key: string;
  usedDay: number;
  isServed: boolean;
}

export interface TableOptions {
  readonly range: VirtualRange;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** The file in the data directory, if the host has one. */
  readonly saved: AddressFile | undefined;
  readonly standingOf: (name: VirtualName) => Standing;
}

export class AddressTable {
  readonly #options: TableOptions;
  readonly #byOffset = new Map<number, Entry>();
  readonly #byKey = new Map<string, Entry>();
  /** The entries that are being saved. */
  readonly #saving = new Map<Entry, Promise<void>>();
  /** Those that were dialed. The proxy caches by these objects. */
  readonly #names = new WeakMap<Entry, VirtualName>();
  readonly #capacity: number;
  /** The wall clock when the monotonic one was at zero. */
  readonly #epochMs: number;
  #ledger: AddressFile | undefined;
  /** The entries of prepared queries. */
  readonly #ofQueries = new Set<Entry>();
  /** By offset: how many connections are open, if there are any. */
  readonly #connections = new Map<number, number>();
  /** For each limit, on the monotonic clock. */
  readonly #nextSearchMs = { range: 0, templates: 0 };

  /** Call `useLedger` before anything else. */
  constructor(options: TableOptions) {
    const { clock, range, saved } = options;
    this.#options = options;
    this.#capacity = range.capacity;
    this.#epochMs = clock.wallMs() - clock.monotonicMs();
    for (const entry of this.#entriesIn(saved)) this.#put(entry);
  }

  /**
   * The ledger lists the addresses that programs on this machine may still have, so it wins over the
   * saved table. Resolves when it has all entries of the table; the table works even if that fails.
   */
  async useLedger(ledger: AddressFile): Promise<void> {
    this.#ledger = ledger;
    for (const entry of this.#entriesIn(ledger)) {
      const known = this.#byOffset.get(entry.offset);
      if (known?.key === entry.key) known.usedDay = Math.max(known.usedDay, entry.usedDay);
      else this.#put({ ...entry, isServed: entry.isServed && this.#options.saved === undefined });
    }
    await Promise.all(Array.from(this.#byOffset.values(), (entry) => this.#write(ledger, entry)));
  }

  /** How many addresses belong to a name. */
  get size(): number {
    return this.#byOffset.size;
  }

  /** The address of a name, if it has one. That counts as no use. */
  peek(name: VirtualName): string | undefined {
    const entry = this.#byKey.get(keyOfName(name));
    return entry?.isServed ? this.#addressOf(entry) : undefined;
  }

  /** Like `peek`, but it is a use. */
  addressOf(name: VirtualName): string | undefined {
    const entry = this.#use(this.#byKey.get(keyOfName(name)));
    return entry && this.#addressOf(entry);
  }

  /** The name that an address leads to. That is a use. */
  nameAt(address: string): VirtualName | undefined {
    const entry = this.#use(this.#byOffset.get(this.#offsetOf(address)));
    return entry && this.#nameOf(entry);
  }

  /** A connection to the address is open until the result is called. That is a use for as long as it lasts. */
  connected(address: string): () => void {
    const offset = this.#offsetOf(address);
    this.#connections.set(offset, (this.#connections.get(offset) ?? 0) + 1);
    return () => {
      const left = this.#connections.get(offset)! - 1;
      if (left > 0) this.#connections.set(offset, left);
      else this.#connections.delete(offset);
      this.#use(this.#byOffset.get(offset));
    };
  }

  /** Saves the use of addresses with open connections, for the next process. Call this at least once a day. */
  useConnected(): void {
    for (const offset of this.#connections.keys()) this.#use(this.#byOffset.get(offset));
  }

  /** Up to `countMax` addresses that were used today or yesterday, with their names. That counts as no use. */
  lately(countMax: number): (readonly [address: string, name: VirtualName])[] {
    const sinceDay = this.#days.earliest - 1;
    const entries = [...this.#byOffset.values()].filter(({ isServed, usedDay }) => isServed && usedDay >= sinceDay);
    return entries.slice(0, countMax).map((entry) => [this.#addressOf(entry), this.#nameOf(entry)]);
  }

  /** Resolves when the name has an address, and that is saved. Rejects if it gets none. */
  async allocate(name: VirtualName, { isOfTemplate } = { isOfTemplate: false }): Promise<void> {
    const key = keyOfName(name);
    const entry = this.#byKey.get(key) ?? this.#put(this.#newEntry(key, isOfTemplate));
    if (entry.isServed) return;
    if (!this.#saving.has(entry))
      this.#saving.set(
        entry,
        this.#save(entry).finally(() => this.#saving.delete(entry)),
      );
    await this.#saving.get(entry);
  }

  #nameOf(entry: Entry): VirtualName {
    if (!this.#names.has(entry)) this.#names.set(entry, nameOfKey(entry.key));
    return this.#names.get(entry)!;
  }

  #newEntry(key: string, isOfTemplate: boolean): Entry {
    const queryNamesMax = Math.min(templateNamesMax, Math.ceil(templateShare * this.#capacity));
    while (isOfTemplate && this.#ofQueries.size >= queryNamesMax) {
      const unused = this.#reclaimable('templates', this.#ofQueries);
      const message = `prepared queries have ${queryNamesMax} addresses, which is the limit for templates`;
      if (unused === undefined) throw refusal('TEMPLATES', message);
      this.#release(unused);
    }
    const offset = this.#byOffset.size < this.#capacity ? this.#freeOffset(key) : this.#unusedOffset();
    return { offset, key, usedDay: this.#days.latest, isServed: false };
  }

  #freeOffset(key: string): number {
    for (let place = crc32(key); ; place++) {
      const offset = 1 + (place % (this.#options.range.size - 2));
      if (!this.#byOffset.has(offset)) return offset;
    }
  }

  #unusedOffset(): number {
    const unused = this.#reclaimable('range', this.#byOffset.values());
    if (unused !== undefined) return unused.offset;
    throw refusal(
      'RANGE_FULL',
      `all ${this.#capacity} addresses of ${this.#options.range} were used in the last 35 days, or their names still exist`,
    );
  }

  /** The entry that loses its address, if any may. */
  #reclaimable(limit: 'range' | 'templates', entries: Iterable<Entry>): Entry | undefined {
    const [{ clock, standingOf }, { earliest }] = [this.#options, this.#days];
    if (clock.monotonicMs() < this.#nextSearchMs[limit]) return undefined;
    this.useConnected();
    const isIdle = ({ usedDay }: Entry): boolean => earliest >= usedDay + reclaimAfterDays;
    const all = [...entries].sort((a, b) => a.usedDay - b.usedDay);
    const oldest: Partial<Record<Standing, Entry>> = {};
    for (const entry of isIdle(all[0]!) ? all : []) {
      oldest[standingOf(nameOfKey(entry.key))] ??= entry;
      if (oldest.departed !== undefined) break;
    }
    const ofExisting = oldest.unread ? [] : [oldest.matched, limit === 'range' ? oldest.exists : undefined];
    const found = (oldest.departed ? [oldest.departed] : ofExisting).find((it) => it !== undefined && isIdle(it));
    if (found === undefined) this.#nextSearchMs[limit] = clock.monotonicMs() + searchPauseMs;
    return found;
  }

  /** The address becomes free, so a program that still has it most likely gets a reset, and no other service. */
  #release(entry: Entry): void {
    this.#remove(entry);
    // An entry that stays in a file returns at the next start, as unused as it was.
    for (const file of [this.#options.saved, this.#ledger])
      file?.set(this.#addressOf(entry), undefined).catch(() => {});
  }

  #remove(entry: Entry): void {
    this.#byOffset.delete(entry.offset);
    this.#ofQueries.delete(entry);
    if (this.#byKey.get(entry.key) === entry) this.#byKey.delete(entry.key);
  }

  /** The ledger comes first, so that it has every address that the table has. */
  async #save(entry: Entry): Promise<void> {
    const { saved } = this.#options;
    entry.usedDay = this.#days.latest;
    // Both files keep their texts in memory, so they get the same ones.
    const [address, value] = [this.#addressOf(entry), formatStoredAddress({ ...entry, isServed: true })];
    if (saved !== undefined) {
      await this.#ledger!.set(address, formatStoredAddress(entry));
      await saved.set(address, value);
    }
    await this.#ledger!.set(address, value);
    entry.isServed = true;
  }

  #use(entry: Entry | undefined): Entry | undefined {
    if (!entry?.isServed) return undefined;
    const { latest } = this.#days;
    if (latest <= entry.usedDay) return entry;
    entry.usedDay = latest;
    // Either file is enough to keep the address, and the next day tries again.
    for (const file of [this.#ledger, this.#options.saved]) if (file) this.#write(file, entry).catch(() => {});
    return entry;
  }

  #put(entry: Entry): Entry {
    const before = this.#byOffset.get(entry.offset);
    if (before !== undefined) this.#remove(before);
    if (entry.key.includes('/?')) this.#ofQueries.add(entry);
    this.#byOffset.set(entry.offset, entry);
    // After a loss of the table, a name may have two addresses.
    if (!this.#byKey.get(entry.key)?.isServed) this.#byKey.set(entry.key, entry);
    return entry;
  }

  /** Entries outside the range stay in the file, for a start with the earlier range. */
  *#entriesIn(file: AddressFile | undefined): Iterable<Entry> {
    for (const [address, value] of file?.entries ?? []) {
      const [offset, stored] = [this.#offsetOf(address), parseStoredAddress(value)];
      if (stored !== undefined && offset > 0 && offset < this.#options.range.size - 1) {
        yield { offset, key: stored.key, usedDay: stored.usedDay, isServed: stored.isServed };
      }
    }
  }

  #write(file: AddressFile, entry: Entry): Promise<void> {
    return file.set(this.#addressOf(entry), formatStoredAddress(entry));
  }

  #addressOf({ offset }: Entry): string {
    return addressText(this.#options.range.first + offset);
  }

  #offsetOf(address: string): number {
    return (numberOf(address) ?? -1) - this.#options.range.first;
  }

  /** The wall clock may jump. So a use gets the later of two days, and an age is counted to the earlier. */
  get #days(): { readonly earliest: number; readonly latest: number } {
    const { clock } = this.#options;
    const [wall, steady] = [
      Math.floor(clock.wallMs() / dayMs),
      Math.floor((this.#epochMs + clock.monotonicMs()) / dayMs),
    ];
    return { earliest: Math.min(wall, steady), latest: Math.max(wall, steady) };
  }
}

function refusal(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
