// The registry for the dashboard of a process that does not need it otherwise: read while a page is
// open and for a moment after, so that reloading the page does not read everything again.

import type { Timer } from '../common/runtime/clock.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { Catalog } from './catalog/catalog.ts';
import type { RestoredRegistry } from './catalog/restored-registry.ts';
import type { Freshness } from './catalog/source.ts';
import { Datacenter } from './follow/datacenter.ts';
import { type KeyLayout, rollcallLayout } from './records/layouts/key-layout.ts';
import { defaultDatacenter } from './records/names/dns-label.ts';

const lingerMs = 30_000;
/** As long as DNS does by default. */
const staleForMs = 86_400_000;

export interface OnDemandRegistryOptions extends TaskEnvironment {
  readonly service: Service;
  /** Registries of other systems, to read beside our own. */
  readonly foreignLayouts?: readonly KeyLayout[];
  /** What this process still knows while the cluster is away. */
  readonly lastKnown?: () => RestoredRegistry | undefined;
}

export class OnDemandRegistry {
  readonly #options: OnDemandRegistryOptions;
  readonly #listeners = new Set<() => void>();
  readonly #datacenter: Datacenter;
  #isReading = false;
  #ending: Timer | undefined;

  constructor(options: OnDemandRegistryOptions) {
    this.#options = options;
    this.#datacenter = new Datacenter({
      ...options,
      name: defaultDatacenter,
      layouts: [rollcallLayout(), ...(options.foreignLayouts ?? [])],
      staleForMs,
      onChange: () => {
        queueMicrotask(() => this.#recall());
        for (const listener of this.#listeners) listener();
      },
    });
  }

  get catalog(): Catalog {
    return this.#datacenter.catalog;
  }

  get freshness(): Freshness {
    return this.#datacenter.freshness;
  }

  get lostForMs(): number {
    return this.#datacenter.lostForMs;
  }

  get problem(): string | undefined {
    return this.#datacenter.problem;
  }

  /** Starts reading, and calls `onChange` after each change. Returns a function that ends it. */
  follow(onChange: () => void): () => void {
    const { clock, service } = this.#options;
    this.#ending?.cancel();
    this.#listeners.add(onChange);
    if (!this.#isReading) this.#datacenter.connect(service);
    this.#isReading = true;
    this.#recall();
    return () => {
      if (!this.#listeners.delete(onChange) || this.#listeners.size > 0) return;
      this.#ending = clock.after(lingerMs, () => this.close());
    };
  }

  /** The next `follow` reads the registry again. */
  close(): void {
    this.#ending?.cancel();
    this.#isReading = false;
    this.#datacenter.pause();
  }

  #recall(): void {
    const isUnread = this.#isReading && !this.catalog.hasLoaded(this.catalog.layouts[0]!);
    const known = isUnread && this.#options.lastKnown?.();
    if (known) this.#datacenter.recall(known);
  }
}
