// The instances of one service as this proxy uses them. All routes and the HTTP port share it, so a
// connection counts wherever it came from. It follows the catalog, and keeps an instance that was
// deregistered for as long as it has connections.

import type { Random } from '../../common/runtime/random.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { InstanceLoad } from './instance-load.ts';
import { Rotation } from './rotation.ts';

interface Selected {
  readonly selection: Selection;
  readonly version: number;
  readonly rotation: Rotation;
}

/** Routes by tag are few; a client of the HTTP port may try any number of tags. */
const tagsMax = 256;
/** Instances that have gone are looked for once this many more have been seen. */
const sweepSlack = 16;

export class ServiceLoad {
  /** The label of the service. */
  readonly service: string;
  readonly failures = new RecentFailures();
  readonly budget = new RetryBudget();
  /** The open attempts that began as hedges, each with the function that ends it if it still is one. */
  readonly hedges = new Map<object, () => boolean>();
  open = 0;
  /** Totals, which include instances that have gone. */
  total = 0;
  failed = 0;
  bytesSent = 0;
  bytesReceived = 0;
  readonly #random: Random;
  readonly #loads = new Map<string, InstanceLoad>();
  readonly #selected = new Map<string, Selected>();
  #sweepAt = sweepSlack;

  constructor(service: string, random: Random) {
    this.service = service;
    this.#random = random;
  }

  /** How many selections have a rotation. */
  get tagCount(): number {
    return this.#selected.size;
  }

  loads(): Iterable<InstanceLoad> {
    return this.#loads.values();
  }

  /** `whole` has every instance of the service, `selection` those that the client asked for. */
  rotation(tag: string, selection: Selection, whole: Selection): Rotation {
    const known = this.#selected.get(tag);
    if (known?.selection === selection && known.version === selection.version) return known.rotation;
    const loads: InstanceLoad[] = [];
    for (const { instance } of selection.serving) if (instance.port !== 0) loads.push(this.#follow(instance));
    const rotation = new Rotation(loads, known?.rotation, this.#random, selection.split);
    if (known === undefined && loads.length === 0) return rotation;
    if (known === undefined && this.#selected.size >= tagsMax) this.#selected.clear();
    this.#selected.set(tag, { selection, version: selection.version, rotation });
    if (this.#loads.size > this.#sweepAt) this.#sweep(whole);
    return rotation;
  }

  /** For a connection that is already open. The catalog's record of the instance takes precedence. */
  adopt(instance: Instance): InstanceLoad {
    return this.#loads.get(keyOf(instance)) ?? this.#follow(instance);
  }

  #follow(instance: Instance): InstanceLoad {
    const key = keyOf(instance);
    const known = this.#loads.get(key);
    if (known !== undefined) {
      known.instance = instance;
      return known;
    }
    const load = new InstanceLoad(instance);
    this.#loads.set(key, load);
    return load;
  }

  /** Forgets instances that are neither registered nor connected, and the tags that only they had. */
  #sweep(whole: Selection): void {
    const registered = new Set<string>();
    for (const { instance } of whole.members()) {
      registered.add(keyOf(instance));
      for (const { port } of instance.ports ?? []) registered.add(keyOf({ ...instance, port }));
    }
    for (const [key, { open }] of this.#loads) if (open === 0 && !registered.has(key)) this.#loads.delete(key);
    const kept = new Set(this.#loads.values());
    for (const [tag, { rotation }] of this.#selected) {
      if (![...rotation.loads()].some((load) => kept.has(load))) this.#selected.delete(tag);
    }
    this.#sweepAt = 2 * this.#loads.size + sweepSlack;
  }
}

/** An instance that comes back at another address has no failures there. Each port has its own. */
function keyOf({ slot, address, port }: Instance): string {
  return `${slot} ${address} ${port}`;
}

interface Failure {
  /** Wall-clock time. */
  readonly atMs: number;
  /** The id of the instance. */
  readonly instance: string;
  /** `host:port`, as it was tried. */
  readonly address: string;
  readonly cause: string;
}

const failuresMax = 20;
/** Causes are messages of the system or of an instance, so their length is not ours to decide. */
const causeCharsMax = 200;

/**
 * The latest failures to reach instances of a service, with their causes, for /proxy/status. The oldest ones are
 * dropped.
 */
class RecentFailures {
  readonly #failures: Failure[] = [];

  add(failure: Failure): void {
    if (this.#failures.length === failuresMax) this.#failures.shift();
    this.#failures.push({ ...failure, cause: failure.cause.slice(0, causeCharsMax) });
  }

  /** The newest first. */
  list(): Failure[] {
    return [...this.#failures].reverse();
  }
}

/** Each request allows this much of a repetition, and so does each second. */
const perRequest = 0.1;
const perSecond = 1;
const savedAtStart = 20;
/** Besides one for each open request, because these fail together when an instance dies. */
const savedMax = 100;

/**
 * Limits how often a service gets a request a second time, as a retry or as a hedge. If the whole service is in
 * trouble, more requests would make that worse.
 */
class RetryBudget {
  #saved = savedAtStart;
  #earnedAtMs: number | undefined;

  /** Counts a new request. `open`: how many the service has at this moment. */
  earn(nowMs: number, open: number): void {
    const seconds = (nowMs - (this.#earnedAtMs ?? nowMs)) / 1000;
    this.#earnedAtMs = nowMs;
    this.#saved = Math.min(savedMax + open, this.#saved + perRequest + perSecond * seconds);
  }

  get isEmpty(): boolean {
    return this.#saved < 1;
  }

  spend(): void {
    this.#saved--;
  }
}
