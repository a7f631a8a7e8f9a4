// Whether a name with a virtual address still exists (rule 3 of DESIGN.md). It asks about every name of a full table, so
// it follows no service and connects to no datacenter. A name that may exist where this host does not look counts as existing.

import type { HostRegistry } from '../../registry/host-registry.ts';
import { executionOf } from '../../registry/queries/execution.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { isTemplate } from '../../registry/records/routing/prepared-query.ts';
import { selectorOf } from '../../registry/resolve/name-selector.ts';
import type { Selector } from '../../registry/resolve/selector.ts';
import type { VirtualName } from './virtual-name.ts';

/** `matched`: only a template makes it exist. `unread`: the host cannot tell yet. */
export type Standing = 'departed' | 'matched' | 'exists' | 'unread';

export function standingOf({ home, resolver }: Pick<HostRegistry, 'home' | 'resolver'>, name: VirtualName): Standing {
  const { catalog } = home;
  const { datacenter = resolver.home.datacenter, id, service } = name;
  if (home.obstacleTo('routing') !== undefined) return 'unread';
  if (datacenter !== resolver.home.datacenter) return resolver.isOther(datacenter) ? 'exists' : 'departed';
  const ofInstances = (label: string, selector: Selector, failsOver: boolean, found: Standing): Standing => {
    const entry = catalog.service(label);
    if (failsOver) return found;
    if (entry !== undefined) return selector.select(entry, catalog, datacenter).size > 0 ? found : 'departed';
    const mayExist = home.mayHave(label);
    return mayExist === undefined ? 'unread' : mayExist ? found : 'departed';
  };
  if (!name.isQuery) {
    const label = labelOfService(resolver.serviceOf(service));
    const failsOver =
      (name.datacenter ?? id) === undefined && Boolean(catalog.routing.policyOf(label)?.failover?.length);
    return ofInstances(label, selectorOf(name), failsOver, 'exists');
  }
  const execution = executionOf(resolver, { catalog, datacenter, name: service });
  if (execution === undefined) return 'departed';
  const { query, question, targets } = execution;
  if (!isTemplate(query)) return 'exists';
  return ofInstances(
    labelOfService(resolver.serviceOf(question.service)),
    question.selector,
    targets.length > 0,
    'matched',
  );
}
