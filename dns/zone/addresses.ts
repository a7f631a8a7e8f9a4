// Converts addresses from the registry to octets. An IP address is converted directly.
// HostAddresses resolves host names outside the zone; names within the zone lead to their
// addresses in the catalog.

import { addressOctets } from '../../common/host/address-octets.ts';
import { emptySelection, type Selection } from '../../registry/catalog/selection.ts';
import { nameInDomain } from '../../registry/records/names/service-name.ts';
import { noSplit } from '../../registry/records/routing/split.ts';
import { selectorOf } from '../../registry/resolve/name-selector.ts';
import { sharesOf } from '../../registry/resolve/shares.ts';
import { labelsAbove, nameFromText } from '../wire/name.ts';
import { withoutDatacenter } from './consul-names.ts';
import type { Sources } from './owner.ts';
import { zoneOf } from './zone.ts';

/**
 * How many own names may refer to each other: `db` -> `host-a.node.D` -> an address. This also ends
 * loops.
 */
const stepsMax = 3;

/** How many addresses of an own name are followed. */
const addressesPerStepMax = 4;

/** Undefined while the host name `address` has not been resolved; empty if it has no addresses. */
export function octetsOf(sources: Sources, address: string, steps = 0): readonly Buffer[] | undefined {
  const octets = addressOctets(address);
  if (octets !== undefined) return [octets];
  const name = nameFromText(address);
  const zone = zoneOf(sources.zone, name);
  if (zone === undefined) return sources.hosts.octets(address.toLowerCase());
  if (steps === stepsMax) return [];
  const next = ownAddresses(
    sources,
    withoutDatacenter(labelsAbove(name, zone.apex)!, sources.remote ?? zone.datacenter),
  ).slice(0, addressesPerStepMax);
  return next.flatMap((each) => octetsOf(sources, each, steps + 1) ?? []);
}

/**
 * The addresses of `host-a.node`, `web-1.web.instance`, `web.service`, `geo-db.query` or `n1.peer` in
 * the catalog and the member list.
 */
function ownAddresses({ bootstrap, registry }: Sources, labels: readonly string[]): readonly string[] {
  const [first = ''] = labels;
  const kind = labels.at(-1)!;
  const name = ['service', 'instance', 'query'].includes(kind) ? nameInDomain(labels) : undefined;
  if (name?.isQuery) {
    registry.hasQueryAddress = true;
    return mainAddresses(registry.execute(name.service)?.selection ?? emptySelection);
  }
  if (name) return mainAddresses(registry.selectHere(name.service, selectorOf(name)));
  const isMember = labels.length === 2 && (kind === 'peer' || kind === 'client');
  const address = isMember ? bootstrap.address(kind, first) : undefined;
  const nodeName = labels.slice(0, -1).join('.');
  const nodes = kind === 'node' ? registry.list({ node: nodeName, isTyped: true }) : undefined;
  const node = registry.seenNode(nodes?.nodeNamed(nodeName))?.address;
  return [address, node].filter((each) => each !== undefined);
}

/** An address that leads to a service cannot be drawn, so it has the best priority and the largest side of a split. */
function mainAddresses({ serving, split, traits }: Selection): readonly string[] {
  const members = split === undefined && !traits.isTiered ? serving : sharesOf(serving, split ?? noSplit)[0]?.members;
  return (members ?? []).slice(0, addressesPerStepMax).map(({ instance }) => instance.address);
}
