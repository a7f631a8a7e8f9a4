// What a question and its resolution say about the needs of a client. Pure.

import type { Selection } from '../catalog/selection.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import {
  type Demand,
  type DirectKind,
  type KnownCaller,
  type LookupMethod,
  wrongTag,
} from '../records/reports/usage-record.ts';
import type { Known, Query, Unavailable } from '../resolve/resolution.ts';
import { everyInstance } from '../resolve/selector.ts';

/** A client's text is cut to this length. */
const charsMax = 100;

export interface Asked {
  readonly how: LookupMethod;
  readonly direct?: DirectKind | undefined;
  readonly query: Query;
  readonly resolution: Known | Unavailable;
  /** As the client wrote it; several are separated by commas. */
  readonly tag?: string | undefined;
  readonly caller?: KnownCaller | undefined;
}

/** A service that lacks only the tag has both. One about which the host knows nothing has neither. */
export interface Demands {
  /** A service that is registered. */
  readonly used?: Demand | undefined;
  /** A name that is not. */
  readonly missing?: Demand | undefined;
}

/** `home`: the name of our datacenter. */
export function demandsOf(
  { caller, direct, how, query, resolution: { kind, tiers }, tag }: Asked,
  home: string,
): Demands {
  const asked = query.datacenter ?? home;
  const fallbacks = [...new Set(tiers.map(({ datacenter }) => datacenter))].filter((name) => name !== asked).sort();
  const label = labelOfService(query.service);
  const name = tiers[0]?.label ?? label;
  const demand = {
    name,
    ...(name !== label && { alias: label }),
    how,
    ...(direct && { direct }),
    ...(how === 'api' && query.selector === everyInstance && { ignoresSplit: true }),
    tag: tag?.slice(0, charsMax).toLowerCase() || undefined,
    datacenter: asked === home ? undefined : asked,
    fallbacks: fallbacks.length === 0 ? undefined : fallbacks,
    caller,
  };
  // DNS knows `a.b` by its label, and the API does not.
  const spelling = how === 'api' && direct === undefined && name === label ? query.service.toLowerCase() : undefined;
  const isKnown = kind !== 'unavailable';
  if (!tiers.some(({ whole }) => hasName(whole, spelling))) {
    return isKnown ? { missing: { ...demand, spelling: spelling?.slice(0, charsMax) } } : {};
  }
  if (demand.tag === undefined || tiers.some(({ selection }) => selection.size > 0)) return { used: demand };
  return { used: { ...demand, tag: wrongTag }, missing: isKnown ? demand : undefined };
}

function hasName(instances: Selection, name: string | undefined): boolean {
  if (name === undefined) return instances.size > 0;
  for (const { instance } of instances.members()) if (instance.service.toLowerCase() === name) return true;
  return false;
}
