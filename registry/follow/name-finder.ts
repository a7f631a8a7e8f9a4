// Finds the names of services that lead to a DNS label, for a reader that follows only a part of the
// registry. One read gets the keeper's record of the label, and all that following the name needs. Where
// nobody keeps such records, the keys of all services are searched. Random names must not become a read each, so
// beyond a budget only those are looked up that the keeper's lists may have (service-directory.ts).

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { MirrorReads } from '../../common/client/watch/mirror-reads.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { drainedPrefix } from '../records/drains/drained-instances.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { labelRecords } from '../records/keeper/service-labels.ts';
import { parseKey, servicePrefix } from '../records/layouts/key-layout.ts';
import { failedPrefix } from '../records/leases/failed-records.ts';
import { heldPrefix } from '../records/leases/held-record.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import type { AddressFinderOptions } from './address-finder.ts';
import { oneKey } from './copied-keys.ts';
import { type ServiceDirectory, setName } from './service-directory.ts';

const lookups = { burst: 100, perSecond: 5 } as const;
/** How long an answer that there is no such service counts; after a search, for each of its pages. */
const absentMs = 1_000;
const pageKeys = 2_000;
const timeoutMs = 3_000;

export interface NameFinderOptions extends AddressFinderOptions {
  readonly directory: ServiceDirectory;
  readonly reads: MirrorReads;
  /** A service with this name exists. `isAsked`: a client is waiting for it. */
  readonly onFound: (name: string, isAsked: boolean) => void;
}

export class NameFinder {
  readonly #options: NameFinderOptions;
  /** By label: the names of the last search. */
  #searched = new Map<string, readonly string[]>();
  /** The labels that are being looked for. */
  readonly #asked = new Set<string>();
  /** The recent results by label; the oldest come first. */
  readonly #results = new Map<string, { readonly result: 'absent' | 'unknown'; readonly untilMs: number }>();
  #search: { readonly done: Promise<void>; validUntilMs: number } | undefined;
  readonly #budget: TokenBucket;

  constructor(options: NameFinderOptions) {
    this.#options = options;
    this.#budget = new TokenBucket(lookups, options.clock.monotonicMs());
  }

  /** The names that are known for a label, without a lookup. */
  namesOf(label: string): readonly string[] {
    return [...new Set([...(this.#options.directory.namesOf(label) ?? []), ...(this.#searched.get(label) ?? [])])];
  }

  isLookingFor(label: string): boolean {
    return this.#asked.has(label);
  }

  /** Starts a lookup, unless there is one or has just been one. `believes`: the keeper's lists will do. */
  lookFor(name: string, believes = false): 'absent' | 'asked' | 'unknown' {
    const { directory } = this.#options;
    const nowMs = this.#options.clock.monotonicMs();
    const label = labelOfService(name);
    for (const [other, { untilMs }] of this.#results) {
      if (untilMs > nowMs) break;
      this.#results.delete(other);
    }
    if (this.#asked.has(label)) return 'asked';
    const known = this.#results.get(label);
    if (known !== undefined) return known.result;
    if (believes && directory.hasAll && directory.mayExist(label) === false) return 'absent';
    if (!this.#budget.take(nowMs)) {
      const mayExist = directory.mayExist(label);
      if (mayExist === undefined) return 'asked';
      if (!mayExist) return directory.hasAll ? 'absent' : 'unknown';
    }
    void this.#lookUp(name, label);
    return 'asked';
  }

  async #lookUp(name: string, label: string): Promise<void> {
    const { clock, onFound, onLookedFor } = this.#options;
    this.#asked.add(label);
    const names = await this.#find(name, label).catch(() => undefined);
    this.#asked.delete(label);
    const result = names === undefined ? 'unknown' : 'absent';
    if (!names?.length) this.#results.set(label, { result, untilMs: clock.monotonicMs() + absentMs });
    for (const each of names ?? []) onFound(each, true);
    onLookedFor();
  }

  async #find(name: string, label: string): Promise<readonly string[]> {
    const { directory, prefix, reads } = this.#options;
    const followed = [servicePrefix, heldPrefix, drainedPrefix].map((of) => prefixRange(of(name, prefix)));
    const anyFailed = RangeRequest.create({ ...prefixRange(failedPrefix(name, prefix)), limit: 1, keysOnly: true });
    const [[labels, instances, held, , failed]] = await Promise.all([
      reads.ahead([oneKey(labelRecords.under(prefix).key(label)), ...followed], [anyFailed], timeoutMs),
      directory.isUnkept ? this.#searchOnce() : undefined,
    ]);
    const record = directory.has('labels') ? labels!.kvs[0] : undefined;
    const listed = (record && labelRecords.parse(record.value)?.names) ?? [];
    const exists = [instances, held, failed].some((found) => found!.kvs.length > 0);
    const names = [...new Set([...listed, ...(exists ? [name] : []), ...this.namesOf(label)])];
    if (names.length > 0) directory.follow(label, listed);
    return names;
  }

  #searchOnce(): Promise<void> {
    const { clock } = this.#options;
    if (this.#search !== undefined && clock.monotonicMs() < this.#search.validUntilMs) return this.#search.done;
    const ended = (pages: number): void => {
      search.validUntilMs = clock.monotonicMs() + pages * absentMs;
    };
    const search = { done: this.#searchAll().then(ended), validUntilMs: Number.POSITIVE_INFINITY };
    search.done.catch(() => ended(1));
    this.#search = search;
    return search.done;
  }

  /** Resolves with the number of pages. Each page begins with another service. */
  async #searchAll(): Promise<number> {
    const { onFound, prefix, service } = this.#options;
    const found = new Map<string, readonly string[]>();
    let { key, rangeEnd } = instanceRecords.under(prefix).range;
    for (let pages = 1; ; pages++) {
      const request = RangeRequest.create({ key, rangeEnd, limit: pageKeys, keysOnly: true });
      const { kvs, more } = await service.range(request, outgoingCall({ timeoutMs }));
      const places = kvs.map((kv) => parseKey(kv.key.toString(), prefix));
      for (const place of places) if (place.kind === 'instance') setName(found, place.service, true);
      if (!more || kvs.length === 0) {
        this.#searched = found;
        for (const name of [...found.values()].flat()) onFound(name, false);
        return pages;
      }
      const last = kvs.at(-1)!.key;
      const slash = last.indexOf('/', Buffer.byteLength(instanceRecords.under(prefix).prefix));
      key = slash === -1 ? Buffer.concat([last, Buffer.of(0)]) : prefixRange(last.subarray(0, slash + 1)).rangeEnd;
    }
  }
}
