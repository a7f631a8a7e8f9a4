// What a question and its resolution say about the needs of a client. Pure.

import { labelOfService } from '../model/dns-label.ts';
import type { Demand, Identity, Way } from '../model/usage-record.ts';
import type { Known, Query, Unavailable } from '../resolve/resolution.ts';

/** A client's text is cut to this length. */
const tagCharsMax = 100;

export interface Asked {
  readonly how: Way;
  readonly query: Query;
  readonly resolution: Known | Unavailable;
  /** As the client wrote it; several are separated by commas. */
  readonly tag?: string | undefined;
  readonly caller?: Identity | undefined;
}

/** A service that lacks only the tag has both. */
export interface Demands {
  /** A service that is registered. */
  readonly used?: Demand | undefined;
  /** A name that is not, as far as this host knows. */
  readonly missing?: Demand | undefined;
}

/** `home`: the name of our datacenter. */
export function demandsOf({ caller, how, query, resolution: { tiers }, tag }: Asked, home: string): Demands {
  const asked = query.datacenter ?? home;
  const fallbacks = [...new Set(tiers.map(({ datacenter }) => datacenter))].filter((name) => name !== asked).sort();
  const demand = {
    name: labelOfService(query.service),
    how,
    tag: tag?.slice(0, tagCharsMax).toLowerCase() || undefined,
    datacenter: asked === home ? undefined : asked,
    fallbacks: fallbacks.length === 0 ? undefined : fallbacks,
    caller,
  };
  if (!tiers.some(({ whole }) => whole.size > 0)) return { missing: demand };
  if (demand.tag === undefined || tiers.some(({ selection }) => selection.size > 0)) return { used: demand };
  return { used: { ...demand, tag: undefined }, missing: demand };
}
