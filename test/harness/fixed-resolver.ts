// The real resolver on a catalog that a test fills directly, without a cluster.

import { silentLogger } from '../../common/log.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Freshness, Source } from '../../registry/catalog/source.ts';
import { Resolver } from '../../registry/resolve/resolver.ts';
import { SimulatedClock } from './simulated-clock.ts';

/** `wait`: what a question waits for while the catalog cannot answer. */
export function fixedResolver(catalog: Catalog, freshness: () => Freshness, wait?: () => Promise<boolean>): Resolver {
  const causes = { loading: 'unread', expired: 'expired', live: undefined, stale: undefined } as const;
  const home: Source = {
    name: 'dc1',
    catalog,
    get freshness() {
      return freshness();
    },
    lostForMs: 0,
    ageMs: () => 0,
    confirm: async () => {},
    problem: undefined,
    obstacleTo() {
      const cause = causes[freshness()];
      return cause && { cause, datacenter: undefined, ...(wait && { wait }) };
    },
    doubtAbout: () => undefined,
    subscribe: () => () => {},
  };
  const sources = { home, remotes: new Map(), remote: () => undefined };
  return new Resolver({ sources, zone: '', onChange: () => {}, clock: new SimulatedClock(), log: silentLogger });
}
