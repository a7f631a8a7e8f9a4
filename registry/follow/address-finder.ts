// Finds what is registered at an IP address, for a reader that follows only a part of the registry:
// it reads the keeper's hints (registry/records/keeper/service-labels.ts), and then their records. Nothing is followed
// afterwards, so a program that looks up many addresses costs only reads, and those have a budget.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get } from '../../common/wire/api/txn.ts';
import { Catalog } from '../catalog/catalog.ts';
import { hintsPrefix } from '../records/keeper/service-labels.ts';
import { rollcallLayout } from '../records/layouts/key-layout.ts';

const lookups = { burst: 200, perSecond: 20 } as const;
const validMs = 2_000;
/** Nodes come first, and any one record gives a name. */
const hintsMax = 20;
const timeoutMs = 3_000;

export interface AddressFinderOptions {
  readonly service: Service;
  readonly prefix: string;
  readonly clock: Clock;
  /** A lookup has ended. */
  readonly onLookedFor: () => void;
}

/** A catalog that has only what is at the address; `unknown` after a failure and beyond the budget. */
export type Occupants = Catalog | 'asked' | 'unknown';

export class AddressFinder {
  readonly #options: AddressFinderOptions;
  readonly #budget: TokenBucket;
  readonly #asked = new Set<string>();
  /** By the prefix of the hints; the oldest come first. */
  readonly #results = new Map<string, { readonly occupants: Occupants; readonly untilMs: number }>();

  constructor(options: AddressFinderOptions) {
    this.#options = options;
    this.#budget = new TokenBucket(lookups, options.clock.monotonicMs());
  }

  /** Starts a lookup, unless there is one or has just been one. */
  lookFor(address: Buffer): Occupants {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [other, { untilMs }] of this.#results) {
      if (untilMs > nowMs) break;
      this.#results.delete(other);
    }
    const below = hintsPrefix(address, this.#options.prefix);
    const known = this.#asked.has(below) ? 'asked' : this.#results.get(below)?.occupants;
    if (known !== undefined) return known;
    if (!this.#budget.take(nowMs)) return 'unknown';
    void this.#lookUp(below);
    return 'asked';
  }

  /** The result of the last lookup, which `lookFor` has just returned. */
  found(address: Buffer): Catalog | undefined {
    const occupants = this.#results.get(hintsPrefix(address, this.#options.prefix))?.occupants;
    return occupants instanceof Catalog ? occupants : undefined;
  }

  async #lookUp(below: string): Promise<void> {
    const { clock, onLookedFor } = this.#options;
    this.#asked.add(below);
    // The mirrors report a cluster that does not answer.
    const occupants = await this.#read(below).catch(() => 'unknown' as const);
    this.#asked.delete(below);
    this.#results.set(below, { occupants, untilMs: clock.monotonicMs() + validMs });
    onLookedFor();
  }

  async #read(below: string): Promise<Catalog> {
    const { prefix, service } = this.#options;
    const request = m.RangeRequest.create({ ...prefixRange(below), limit: hintsMax });
    const { header, kvs } = await service.range(request, outgoingCall({ timeoutMs }));
    const success = kvs.map((hint) => {
      const key = Buffer.from(prefix + hint.key.toString().slice(below.length));
      return get(key);
    });
    const read =
      kvs.length === 0 ? undefined : await service.txn(m.TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
    const records = read?.responses.flatMap(({ responseRange }) => responseRange?.kvs.map(copyOfKeyValue) ?? []);
    const catalog = new Catalog([rollcallLayout(prefix)]);
    catalog.load(catalog.layouts[0]!, records ?? [], header?.revision ?? 0);
    return catalog;
  }
}
