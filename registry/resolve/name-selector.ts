// Selects the instances that a name stands for. If the client has dialed the number of a port, an instance that listens on this
// number gets the client there, whatever it calls the port. So a rollout may rename a port, or change the default. Pure.

import { type InstanceEntry, partOf, type Selection } from '../catalog/selection.ts';
import { portViews } from '../records/instances/port-views.ts';
import { dnsLabel } from '../records/names/dns-label.ts';
import type { ServiceName } from '../records/names/service-name.ts';
import { atPortNamed, byId, byTag, type Selector } from './selector.ts';

/** For one selection. Clients may dial any number, so the cache starts again when it is full. */
const cachedMax = 64;
const known = new WeakMap<Selection, { readonly version: number; readonly byKey: Map<string, Selection> }>();

/** `among`: what a prepared query has selected. */
export function selectorOf({ id, portName, portNumber, tag }: ServiceName, among?: Selector): Selector {
  const selector = among ?? (id === undefined ? byTag(tag) : byId(dnsLabel(id)));
  return portNumber === undefined ? atPortNamed(selector, portName) : atPortNumber(selector, portNumber, portName);
}

/** The other instances are selected as by `atPortNamed`. */
function atPortNumber(selector: Selector, number: number, name: string | undefined): Selector {
  const label = name ? dnsLabel(name) : '';
  const key = `number ${number} ${label}`;
  const viewOf = (member: InstanceEntry): InstanceEntry[] => {
    const views = new Map([['', member.instance], ...portViews(member.instance)]);
    const exact = [...views.values()].find(({ port, protocol }) => port === number && protocol !== 'udp');
    const instance = exact ?? views.get(label);
    return instance === undefined ? [] : [{ ...member, instance }];
  };
  return {
    ...selector,
    key: `${key} ${selector.key}`,
    select(entry, catalog, datacenter) {
      const all = selector.select(entry, catalog, datacenter);
      if (all.size === 0) return all;
      if (known.get(all)?.version !== all.version) known.set(all, { version: all.version, byKey: new Map() });
      const { byKey } = known.get(all)!;
      if (!byKey.has(key) && byKey.size >= cachedMax) byKey.clear();
      if (!byKey.has(key)) byKey.set(key, partOf(all, [...all.members()].flatMap(viewOf)));
      return byKey.get(key)!;
    },
  };
}
