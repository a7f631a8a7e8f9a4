// Finds the names of services that lead to a DNS label, for a reader that follows only a part of the
// registry. The keeper's directory (model/service-names.ts) has them. A name that it lacks may be new,
// so the cluster is asked about it; where no keeper keeps the directory, the keys of all services
// are searched. Random names must not become a read each, so all reads share a budget.

import { RangeRequest, TxnRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { decisionMaxMs } from '../catalog/keeper-patience.ts';
import { labelOfService } from '../model/dns-label.ts';
import { failedPrefix } from '../model/failed-records.ts';
import { heldPrefix } from '../model/held-record.ts';
import { parseKey, servicePrefix, servicesPrefix } from '../model/key-layout.ts';
import { anyKeyBelow, hasKey } from '../model/service-names.ts';

const readCostMs = 200;
const burstMax = 100;
/** How long an answer that there is no such service counts; after a search, for each of its pages. */
const absentMs = 1_000;
const pageKeys = 2_000;
const timeoutMs = 3_000;

export interface NameFinderOptions {
  readonly service: Service;
  readonly prefix: string;
  readonly clock: Clock;
  /** A service with this name exists. `isAsked`: a client is waiting for it. */
  readonly onFound: (name: string, isAsked: boolean) => void;
  /** A lookup has ended. */
  readonly onLookedFor: () => void;
}

export class NameFinder {
  readonly #options: NameFinderOptions;
  /** By label: the names of the directory, and those of the last search. */
  readonly #listed = new Map<string, readonly string[]>();
  #searched = new Map<string, readonly string[]>();
  /** A keeper has listed all services at some time. */
  #isComplete = false;
  /** Undefined while there is a keeper. */
  #unkeptSinceMs: number | undefined;
  /** The labels that are being looked for. */
  readonly #asked = new Set<string>();
  /** The recent results by label; the oldest come first. */
  readonly #results = new Map<string, { readonly result: 'absent' | 'unknown'; readonly untilMs: number }>();
  #search: { readonly done: Promise<void>; validUntilMs: number } | undefined;
  /** The budget is empty at this time, and grows from then on. */
  #emptyAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: NameFinderOptions) {
    this.#options = options;
    this.#unkeptSinceMs = options.clock.monotonicMs();
  }

  /** Whether a name that the directory lacks is no service, or only just became one. */
  get hasAll(): boolean {
    return this.#isComplete && this.#unkeptSinceMs === undefined;
  }

  /** Nobody keeps the directory. A change of keeper is over sooner. */
  get isUnkept(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    return !this.#isComplete || nowMs - (this.#unkeptSinceMs ?? nowMs) > decisionMaxMs;
  }

  /** The names that the directory has for a label; '' stands for the directory itself. */
  listedFor(label: string): readonly string[] {
    return label === '' ? (this.#isComplete ? [''] : []) : (this.#listed.get(label) ?? []);
  }

  namesOf(label: string): readonly string[] {
    return [...new Set([...this.listedFor(label), ...(this.#searched.get(label) ?? [])])];
  }

  isListed(label: string): boolean {
    return this.#listed.has(label) || this.#searched.has(label);
  }

  isLookingFor(label: string): boolean {
    return this.#asked.has(label);
  }

  /** Replaces the directory. */
  load(names: readonly string[]): void {
    this.#listed.clear();
    this.#isComplete = false;
    for (const name of names) this.set(name, true);
  }

  /** `name` is the end of a key of the directory. */
  set(name: string, isListed: boolean): void {
    if (name === '') this.#isComplete = isListed;
    else put(this.#listed, name, isListed);
  }

  keeperIs(isPresent: boolean): void {
    this.#unkeptSinceMs = isPresent ? undefined : (this.#unkeptSinceMs ?? this.#options.clock.monotonicMs());
  }

  /** Starts a lookup, unless there is one or has just been one. Beyond the budget, the directory counts. */
  lookFor(name: string): 'absent' | 'asked' | 'unknown' {
    const nowMs = this.#options.clock.monotonicMs();
    const label = labelOfService(name);
    for (const [other, { untilMs }] of this.#results) {
      if (untilMs > nowMs) break;
      this.#results.delete(other);
    }
    if (this.#asked.has(label)) return 'asked';
    const known = this.#results.get(label);
    if (known !== undefined) return known.result;
    const emptyAtMs = Math.max(this.#emptyAtMs, nowMs - burstMax * readCostMs) + readCostMs;
    if (emptyAtMs > nowMs) return this.hasAll ? 'absent' : 'unknown';
    this.#emptyAtMs = emptyAtMs;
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
    const { prefix, service } = this.#options;
    const success = [servicePrefix, heldPrefix, failedPrefix].map((of) => anyKeyBelow(of(name, prefix)));
    const [{ responses }] = await Promise.all([
      service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs })),
      this.isUnkept ? this.#searchOnce() : undefined,
    ]);
    return [...(responses.some(hasKey) ? [name] : []), ...(this.#searched.get(label) ?? [])];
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
    let { key, rangeEnd } = prefixRange(servicesPrefix(prefix));
    for (let pages = 1; ; pages++) {
      const request = RangeRequest.create({ key, rangeEnd, limit: pageKeys, keysOnly: true });
      const { kvs, more } = await service.range(request, outgoingCall({ timeoutMs }));
      const places = kvs.map((kv) => parseKey(kv.key.toString(), prefix));
      for (const place of places) if (place.kind === 'instance') put(found, place.service, true);
      if (!more || kvs.length === 0) {
        this.#searched = found;
        for (const name of [...found.values()].flat()) onFound(name, false);
        return pages;
      }
      const last = kvs.at(-1)!.key;
      const slash = last.indexOf('/', Buffer.byteLength(servicesPrefix(prefix)));
      key = slash === -1 ? Buffer.concat([last, Buffer.of(0)]) : prefixRange(last.subarray(0, slash + 1)).rangeEnd;
    }
  }
}

function put(byLabel: Map<string, readonly string[]>, name: string, isPresent: boolean): void {
  const label = labelOfService(name);
  const others = (byLabel.get(label) ?? []).filter((other) => other !== name);
  if (isPresent || others.length > 0) byLabel.set(label, isPresent ? [...others, name] : others);
  else byLabel.delete(label);
}
