// Follows the complaints of all proxies, for the journal and the dashboard. It keeps only the records
// that have one, and reads who else uses a service only while somebody complains.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { silentLogger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readersPrefix } from '../presence/reader-presence.ts';
import { proxyingHosts } from './cluster-usage.ts';
import { type HostComplaints, hostComplaints, type Trouble, troublesOf } from './troubles.ts';
import type { UsageCache } from './usage-cache.ts';

/** Thousands of hosts may complain within seconds. */
const gatherMs = 500;
/** Hosts begin and cease to use a service without a change of the complaints. */
const recountMs = 120_000;
const silenceMs = 60_000;

export interface TroubleFeedOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly prefix?: string;
  readonly usage: UsageCache;
  /** Called with all troubles: once when they are known, and then whenever they change. */
  readonly onTroubles: (troubles: readonly Trouble[], revision: number) => void;
}

export class TroubleFeed {
  readonly #options: TroubleFeedOptions;
  readonly #reports = new Map<string, HostComplaints>();
  readonly #mirror: Mirror;
  #timer: Timer | undefined;
  #isDue = false;
  #told: string | undefined;
  #isClosed = false;

  /** Starts at once. */
  constructor(options: TroubleFeedOptions) {
    const { clock, prefix, random, service } = options;
    this.#options = options;
    this.#mirror = createMirror(service, {
      clock,
      random,
      silenceMs,
      log: silentLogger,
      prefix: readersPrefix(prefix),
      onSnapshot: (kvs) => {
        this.#reports.clear();
        for (const kv of kvs) this.#take(kv, true);
        this.#changed();
      },
      onChange: (events) => {
        const changes = events.map(({ kv, type }) => this.#take(kv!, type === EventEventType.PUT));
        if (changes.includes(true)) this.#changed();
      },
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#mirror.close();
    this.#timer?.cancel();
  }

  /** Returns whether the record has complaints, or had some. */
  #take(kv: KeyValue, exists: boolean): boolean {
    const report = exists ? hostComplaints(kv, this.#options.prefix) : undefined;
    if (report === undefined) return this.#reports.delete(kv.key.toString());
    this.#reports.set(kv.key.toString(), report);
    return true;
  }

  #changed(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(gatherMs, () => void this.#tell());
  }

  async #tell(): Promise<void> {
    const { clock, onTroubles, usage } = this.#options;
    const nobody = new Map<string, ReadonlySet<string>>();
    // Without the reports of use, only the hosts that complain are counted.
    const proxying = this.#reports.size === 0 ? nobody : await usage.read().then(proxyingHosts, () => nobody);
    if (this.#isClosed) return;
    this.#isDue = false;
    const troubles = troublesOf(this.#reports.values(), proxying);
    if (troubles.length > 0) this.#timer = clock.after(recountMs, () => this.#changed());
    const text = JSON.stringify(troubles);
    if (text === this.#told) return;
    this.#told = text;
    onTroubles(troubles, this.#mirror.revision);
  }
}
