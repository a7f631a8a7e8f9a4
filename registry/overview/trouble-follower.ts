// The instances that fail for proxies, by service, while a page is open. Instances of other
// datacenters are left out, because the overview does not list them.

import { labelOfService } from '../records/names/dns-label.ts';
import { TroubleFeed, type TroubleFeedOptions } from '../usage/trouble-feed.ts';
import type { Trouble } from '../usage/troubles.ts';

export interface ServiceTroubles {
  /** Differs whenever the page would show something else. */
  readonly version: string;
  readonly bySlot: ReadonlyMap<string, Trouble>;
}

/** By the label of the service. */
export type Troubles = ReadonlyMap<string, ServiceTroubles>;

export class TroubleFollower {
  readonly #options: Omit<TroubleFeedOptions, 'onTroubles'>;
  #feed: TroubleFeed | undefined;
  #troubles: Troubles = new Map();

  constructor(options: Omit<TroubleFeedOptions, 'onTroubles'>) {
    this.#options = options;
  }

  /** Another object after each change. */
  get current(): Troubles {
    return this.#troubles;
  }

  start(onChange: () => void): void {
    this.#feed = new TroubleFeed({
      ...this.#options,
      onTroubles: (troubles) => {
        this.#troubles = troublesByService(troubles);
        onChange();
      },
    });
  }

  stop(): void {
    this.#feed?.close();
    this.#feed = undefined;
    this.#troubles = new Map();
  }
}

export function troublesByService(troubles: readonly Trouble[]): Troubles {
  const services = new Map<string, { version: string; readonly bySlot: Map<string, Trouble> }>();
  for (const trouble of troubles) {
    if (trouble.datacenter !== undefined) continue;
    const label = labelOfService(trouble.service);
    const known = services.getOrInsertComputed(label, () => ({ version: '', bySlot: new Map() }));
    known.version += `${trouble.slot} ${trouble.sinceMs} ${trouble.text}\n`;
    known.bySlot.set(trouble.slot, trouble);
  }
  return services;
}
