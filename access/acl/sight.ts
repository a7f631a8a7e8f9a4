// What a token lets its holder see of instances, as a part of a question to the resolver. So failover and
// zones count only the instances that the client may get. Pure.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import { givenNameOf, type Instance, serviceNames } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { shownNodeOf } from '../../registry/records/nodes/node.ts';
import { narrowed, type Selector } from '../../registry/resolve/selector.ts';
import type { Access } from './access.ts';
import { type Need, Rights, type Rules, toRead, toReadAny } from './rights.ts';

const noRights = new Rights([]);

/** The rules that are enforced, if they hide anything here, in `asked`, or in a datacenter that the catalog knows. */
export function limitsOf(
  { isEnforced, rules = noRights }: Access,
  { routing }: Catalog,
  asked?: string,
): Rules | undefined {
  if (!isEnforced) return undefined;
  return [undefined, asked, ...routing.datacenters.keys()].every((it) => rules.showsAll(it)) ? undefined : rules;
}

export function seesNothing(rules: Rules): boolean {
  return ![toReadAny('service'), toReadAny('node')].every((need) => rules.decide(need).isAllowed);
}

/**
 * The names that rules are about, for a name as a client or a metric spells it: those with which the instances
 * of that service were registered.
 */
export function registeredNames(catalog: Catalog, name: string): readonly string[] {
  const label = labelOfService(serviceNames(name).service);
  const entry = catalog.service(label) ?? catalog.departures.services(label)[0];
  const members = entry?.whole().members() ?? [];
  const names = new Set(Array.from(members, ({ instance }) => givenNameOf(instance)));
  return names.size === 0 || names.has(name) ? [name] : [...names];
}

export function toSee(instance: Instance, datacenter?: string): readonly Need[] {
  return [toRead('service', givenNameOf(instance), datacenter), toRead('node', shownNodeOf(instance), datacenter)];
}

/** Has the first denial reported that hides one of these instances. */
export function reportHidden(all: Selection, access: Access, datacenter: string): void {
  for (const { instance } of all.members()) {
    const needs = toSee(instance, datacenter);
    if (!needs.every(access.has)) return void access.lack(...needs);
  }
}

export function seenWith(selector: Selector, rules: Rules): Selector {
  return narrowed(selector, `rights ${rules.digest}`, (instance, datacenter) =>
    toSee(instance, datacenter).every((need) => rules.decide(need).isAllowed),
  );
}
