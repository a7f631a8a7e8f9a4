// What a token lets its holder see of instances, as a part of a question to the resolver. So failover and
// zones count only the instances that the client may get. Pure.

import type { Catalog } from '../catalog/catalog.ts';
import { labelOfService } from '../model/dns-label.ts';
import type { Instance } from '../model/instance.ts';
import { shownNodeOf } from '../model/node.ts';
import { givenNameOf, serviceNames } from '../model/service-name.ts';
import { narrowed, type Selector } from '../resolve/selector.ts';
import { type Need, type Rights, toRead } from './rights.ts';

const ids = new WeakMap<Rights, number>();
let lastId = 0;

/** Equal only for the same rights. */
export function idOf(rights: Rights): number {
  if (!ids.has(rights)) ids.set(rights, ++lastId);
  return ids.get(rights)!;
}

export function seesEverything(rights: Rights): boolean {
  return rights.readsAllServices && rights.readsAllNodes;
}

export function seesNothing(rights: Rights): boolean {
  return !rights.readsAny('service') || !rights.readsAny('node');
}

/**
 * The names that rules are about, for a name as a client or a metric spells it: those with which the instances
 * of that service were registered.
 */
export function registeredNames(catalog: Catalog, name: string): readonly string[] {
  const members =
    catalog
      .service(labelOfService(serviceNames(name).service))
      ?.whole()
      .members() ?? [];
  const names = new Set(Array.from(members, ({ instance }) => givenNameOf(instance)));
  return names.size === 0 || names.has(name) ? [name] : [...names];
}

/** What the rights lack to see the instance. */
export function lackFor(rights: Rights, instance: Instance): Need | undefined {
  const needs = [toRead('service', givenNameOf(instance)), toRead('node', shownNodeOf(instance))];
  return needs.find((need) => !rights.decide(need).isAllowed);
}

export function seenWith(selector: Selector, rights: Rights): Selector {
  if (seesEverything(rights)) return selector;
  return narrowed(selector, `rights ${idOf(rights)}`, (instance) => lackFor(rights, instance) === undefined);
}
