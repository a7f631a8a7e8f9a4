// The instances of one service as this proxy uses them. All routes and the HTTP port share it, so a
// connection counts wherever it came from. It follows the catalog, and keeps an instance that was
// deregistered for as long as it has connections.

import type { Random } from '../../common/runtime/random.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { InstanceLoad } from './instance-load.ts';
import { RecentFailures } from './recent-failures.ts';
import { RetryBudget } from './retry-budget.ts';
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
