// Finds the client that has given a member the most work lately, for metrics, `doctor` and the log.
// It takes samples, so that a call costs only an addition: whichever call completes a hundred units
// of work (common/port/serve/call-cost.ts) is charged with them.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf, proxiedPeers } from '../../common/wire/api/caller-path.ts';
import type { ClientName } from './client-limits.ts';

const sampleCost = 100;
/** A report covers the current period and the one before it. */
const periodMs = 15_000;
/** Connections beyond these are counted, but not named. */
const connectionsMax = 10_000;

export interface BusiestClient {
  readonly client: ClientName;
  /** `address:port` of its busiest connection; behind a proxy, as that proxy has seen it. */
  readonly peer: string;
  /** Of the work of all clients, from 0 to 1. */
  readonly share: number;
  readonly costPerSecond: number;
}

interface Charge {
  readonly client: ClientName;
  readonly peer: string;
  cost: number;
}

interface Period {
  readonly beganMs: number;
  readonly charges: Map<string, Charge>;
  cost: number;
}

export class ClientShares {
  readonly #clock: Clock;
  readonly #nameOf: (call: Call) => ClientName;
  /** The newest is the first. */
  #periods: readonly Period[] = [];
  #unsampled = 0;

  constructor(clock: Clock, nameOf: (call: Call) => ClientName) {
    this.#clock = clock;
    this.#nameOf = nameOf;
  }

  charge(call: Call, cost: number): void {
    this.#unsampled += cost;
    if (this.#unsampled >= sampleCost) this.#sample(call);
  }

  /** Undefined if there was next to no work. */
  busiest(): BusiestClient | undefined {
    const periods = this.#current();
    const charges = periods.flatMap((period) => [...period.charges.values()]);
    if (charges.length === 0) return undefined;
    const [client, cost] = largestSum(charges, (charge) => charge.client);
    const own = charges.filter((charge) => charge.client === client);
    const [peer] = largestSum(own, (charge) => charge.peer);
    const seconds = Math.max(1, (this.#clock.monotonicMs() - periods.at(-1)!.beganMs) / 1000);
    const total = periods.reduce((sum, period) => sum + period.cost, 0);
    return { client, peer, share: cost / total, costPerSecond: cost / seconds };
  }

  #sample(call: Call): void {
    const [period, cost] = [this.#current()[0]!, this.#unsampled];
    this.#unsampled = 0;
    period.cost += cost;
    const [name, proxied] = [this.#nameOf(call), proxiedPeers(call).at(-1)];
    // A proxy may claim anything about its clients, so it is named as well.
    const peer = proxied?.replace(/[^\w.:[\]%-]/g, '?').slice(0, 64) ?? call.peer;
    const client = proxied === undefined ? name : `${addressOf(peer)} behind the proxy with ${name}`;
    const key = `${client} ${peer}`;
    const charge = period.charges.get(key);
    if (charge !== undefined) charge.cost += cost;
    else if (period.charges.size < connectionsMax) period.charges.set(key, { client, peer, cost });
  }

  #current(): readonly Period[] {
    const nowMs = this.#clock.monotonicMs();
    const ageMs = nowMs - (this.#periods[0]?.beganMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs >= periodMs) {
      const last = ageMs < 2 * periodMs ? this.#periods.slice(0, 1) : [];
      this.#periods = [{ beganMs: nowMs, charges: new Map(), cost: 0 }, ...last];
    }
    return this.#periods;
  }
}

function largestSum(charges: readonly Charge[], keyOf: (charge: Charge) => string): readonly [string, number] {
  const sums = new Map<string, number>();
  for (const charge of charges) sums.set(keyOf(charge), (sums.get(keyOf(charge)) ?? 0) + charge.cost);
  return [...sums].reduce((most, each) => (each[1] > most[1] ? each : most));
}
