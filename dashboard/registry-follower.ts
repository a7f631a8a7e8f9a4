// The registry for the dashboard of a process that does not need it otherwise: read while a page is
// open and for a moment after, so that reloading the page does not read everything again.

import type { Service } from '../common/api/generated/service.ts';
import type { Logger } from '../common/log.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import type { Random } from '../common/runtime/random.ts';
import { Catalog } from '../registry/catalog/catalog.ts';
import { CatalogFeed, type Freshness } from '../registry/catalog/catalog-feed.ts';
import { type KeyLayout, rollcallLayout } from '../registry/model/key-layout.ts';
import type { RegistryView } from './dashboard.ts';

const lingerMs = 30_000;
/** As long as DNS does by default. */
const staleForMs = 86_400_000;

export interface RegistryFollowerOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Registries of other systems, to read beside our own. */
  readonly foreignLayouts?: readonly KeyLayout[];
}

export class RegistryFollower implements RegistryView {
  readonly catalog: Catalog;
  readonly #options: RegistryFollowerOptions;
  readonly #listeners = new Set<() => void>();
  #feed: CatalogFeed | undefined;
  #ending: Timer | undefined;

  constructor(options: RegistryFollowerOptions) {
    this.#options = options;
    this.catalog = new Catalog([rollcallLayout(), ...(options.foreignLayouts ?? [])]);
  }

  get freshness(): Freshness {
    return this.#feed?.freshness ?? 'loading';
  }

  get lostForMs(): number {
    return this.#feed?.lostForMs ?? 0;
  }

  get problem(): string | undefined {
    return this.#feed?.problem;
  }

  follow(onChange: () => void): () => void {
    this.#ending?.cancel();
    this.#listeners.add(onChange);
    if (this.#feed === undefined) {
      const changed = (): void => {
        for (const listener of this.#listeners) listener();
      };
      this.#feed = new CatalogFeed({ ...this.#options, catalog: this.catalog, staleForMs, onChange: changed });
      this.#feed.start();
    }
    return () => {
      if (!this.#listeners.delete(onChange) || this.#listeners.size > 0) return;
      this.#ending = this.#options.clock.after(lingerMs, () => this.close());
    };
  }

  close(): void {
    this.#ending?.cancel();
    this.#feed?.close();
    this.#feed = undefined;
  }
}
