// Changes the health of instances at a fixed rate, and notes when each change reaches the real hosts
// that use its service, by blocking queries to their agents. In each second, one change is of the
// service that all use, and a fifth are of the real hosts' other services: at random, a large fleet
// would give them hardly any. Times count from when a change was due, so sending late hides nothing.

import { setTimeout as pause } from 'node:timers/promises';
import { machineMs } from '../watch-orders.ts';
import { commonService, type FleetLayout, nodeName } from './layout.ts';
import type { LightFleet } from './light-fleet.ts';
import type { Listed, RealHost } from './real-host.ts';

/** Waking up for each change would cost the driver more than a member needs for it. */
const pauseMsMin = 5;
const observedEvery = 5;
/** A prime: its multiples visit all instances, and neighboring changes are on different hosts. */
const stride = 100_003;

export type Load = Readonly<Record<'changesPerSecond' | 'forSeconds', number>>;

interface Change {
  readonly instance: number;
  readonly isPassing: boolean;
  readonly dueMs: number;
  /** The real hosts that it has not reached. */
  readonly readers: Set<RealHost>;
  /** The same for light clients, which report only the service that all use. */
  lightReaders: number;
  lastMs: number;
}

/** A change that has not arrived counts with the time that it has taken so far. */
export interface Delays {
  /** For each change and each real host that uses its service. */
  readonly toReaderMs: readonly number[];
  /** For each change of the service that all use: until the last host has it. */
  readonly toAllMs: readonly number[];
  readonly sent: number;
  readonly unfinished: number;
}

export class HealthChanges {
  readonly #layout: FleetLayout;
  readonly #light: LightFleet;
  readonly #real: readonly RealHost[];
  readonly #critical = new Set<number>();
  /** By instance. An instance is not changed again while its last change is on its way. */
  readonly #pending = new Map<number, Change>();
  readonly #pools: Readonly<Record<'common' | 'observed' | 'other', { instances: number[]; at: number }>>;
  #toReaderMs: number[] = [];
  #toAllMs: number[] = [];
  #sent = 0;

  constructor(layout: FleetLayout, light: LightFleet, real: readonly RealHost[]) {
    this.#layout = layout;
    this.#light = light;
    this.#real = real;
    const used = new Set(real.flatMap(({ identity }) => identity.used));
    const all = Array.from({ length: layout.instances }, (_, i) => (i * stride) % layout.instances);
    const others = all.filter((instance) => layout.serviceOf(instance) !== commonService);
    this.#pools = {
      common: { instances: layout.instancesOf(commonService), at: 0 },
      observed: { instances: others.filter((instance) => used.has(layout.serviceOf(instance))), at: 0 },
      other: { instances: others, at: Math.floor(others.length / 2) },
    };
    for (const host of real)
      for (const service of host.identity.used) void host.follow(service, (listed) => this.#see(host, service, listed));
  }

  async run({ changesPerSecond, forSeconds }: Load): Promise<void> {
    const begunMs = machineMs();
    for (let i = 0; i < forSeconds * changesPerSecond; i++) {
      const dueMs = begunMs + (i * 1000) / changesPerSecond;
      while (machineMs() < dueMs) await pause(Math.max(pauseMsMin, dueMs - machineMs()));
      const pool = this.#pools[i % changesPerSecond === 0 ? 'common' : i % observedEvery === 0 ? 'observed' : 'other'];
      for (let tries = 0; tries < pool.instances.length; tries++) {
        const instance = pool.instances[pool.at++ % pool.instances.length]!;
        if (this.#pending.has(instance)) continue;
        this.#send(instance, dueMs);
        break;
      }
    }
  }

  /** How many changes have not reached all their readers. */
  async unfinished(): Promise<number> {
    await this.#light.refresh();
    for (const { key, isPassing, clients, lastMs } of this.#light.deliveries.splice(0)) {
      const instance = this.#pools.common.instances.find((one) => key.includes(nodeName(this.#layout.hostOf(one))));
      const change = this.#pending.get(instance ?? -1);
      if (change?.isPassing !== isPassing) continue;
      change.lightReaders -= clients;
      this.#arrived(change, lastMs);
    }
    return this.#pending.size;
  }

  /** The delays since the last call. */
  take(): Delays {
    const unfinished = this.#pending.size;
    const nowMs = machineMs();
    for (const change of this.#pending.values()) {
      for (const reader of change.readers) this.#reached(change, reader, nowMs);
      if (change.lightReaders <= 0) continue;
      change.lightReaders = 0;
      this.#arrived(change, nowMs);
    }
    const delays = { toReaderMs: this.#toReaderMs, toAllMs: this.#toAllMs, sent: this.#sent, unfinished };
    [this.#toReaderMs, this.#toAllMs, this.#sent] = [[], [], 0];
    return delays;
  }

  #send(instance: number, dueMs: number): void {
    const layout = this.#layout;
    const [host, slot, service] = [layout.hostOf(instance), layout.slotOf(instance), layout.serviceOf(instance)];
    const isPassing = this.#critical.delete(instance);
    if (!isPassing) this.#critical.add(instance);
    const readers = new Set(this.#real.filter(({ identity }) => identity.used.includes(service)));
    const lightReaders = service === commonService ? this.#light.size : 0;
    if (readers.size > 0) this.#pending.set(instance, { instance, isPassing, dueMs, readers, lightReaders, lastMs: 0 });
    this.#sent++;
    const owner = this.#real[host - this.#light.size];
    if (owner === undefined) this.#light.setHealth(host, { slot, isPassing });
    else owner.setHealth(slot, isPassing).catch((error) => console.error(`  a change was refused: ${error}`));
  }

  #see(host: RealHost, service: number, listed: readonly Listed[]): void {
    const atMs = machineMs();
    for (const instance of this.#layout.instancesOf(service)) {
      const change = this.#pending.get(instance);
      if (change === undefined || !change.readers.has(host)) continue;
      const name = nodeName(this.#layout.hostOf(instance));
      if (listed.find(({ node }) => node === name)?.isPassing === change.isPassing) this.#reached(change, host, atMs);
    }
  }

  #reached(change: Change, reader: RealHost, atMs: number): void {
    change.readers.delete(reader);
    if (!this.#isCommon(change)) this.#toReaderMs.push(atMs - change.dueMs);
    this.#arrived(change, atMs);
  }

  #arrived(change: Change, atMs: number): void {
    change.lastMs = Math.max(change.lastMs, atMs);
    if (change.readers.size > 0 || change.lightReaders > 0) return;
    this.#pending.delete(change.instance);
    if (this.#isCommon(change)) this.#toAllMs.push(change.lastMs - change.dueMs);
  }

  #isCommon({ instance }: Change): boolean {
    return this.#layout.serviceOf(instance) === commonService;
  }
}
