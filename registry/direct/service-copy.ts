// The records from which `rollcall run --uses` decides about one name. The agent cuts them out of its registry, and the
// proxy of `run` gives them to a resolver of its own (copied-sources.ts), so both follow the same rules. Pure.

import { hash } from 'node:crypto';
import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';
import { formatInstance, type Instance, isServing } from '../records/instances/instance.ts';
import { isInZone } from '../records/instances/locality.ts';
import { isInMaintenance } from '../records/instances/verdict.ts';
import { instanceKey } from '../records/layouts/key-layout.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { aliasRecords } from '../records/routing/service-alias.ts';
import { policyDefaults, policyRecords } from '../records/routing/service-policy.ts';
import { rulesRecords } from '../records/routing/service-rules.ts';
import type { SelectedTier } from '../resolve/choice.ts';
import type { Known, Query } from '../resolve/resolution.ts';
import type { Resolver } from '../resolve/resolver.ts';

export const copyPath = '/v1/rollcall/copy';
/** Stands for the zone of the agent, so that its client need not know the name. */
export const ownZone = 'own';

export const serviceCopy = v.object({
  /** The agent's own comes first. It has no name, and also has the rules. */
  datacenters: v.array(
    v.object({ name: v.string(), isStale: v.boolean(), rows: v.array(v.tuple([v.string(), v.string()])) }),
  ),
  /** An intention is enforced, so the program's port must not pass its access on to other users. */
  isGuarded: v.boolean(),
  /** Why that intention does not admit the caller. */
  refusal: v.optional(v.string()),
  hash: v.string(),
});
export type ServiceCopy = field.Value<typeof serviceCopy>;
type Row = [key: string, value: string];

export function serviceCopyOf(resolver: Resolver, query: Query, resolution: Known, refusal?: string): ServiceCopy {
  const { routing } = resolver.status.catalog;
  const [asked, service] = [labelOfService(query.service), resolver.serviceOf(query.service)];
  const label = labelOfService(service);
  const tiers = resolution.tiers.filter(({ zone }) => zone === undefined);
  const [home, others] = [tiers.filter(({ place }) => place.isHome), tiers.filter(({ place }) => !place.isHome)];
  const policy = {
    ...(routing.policyOf(label) ?? policyDefaults),
    preferZone: resolution.tiers.some(({ zone }) => zone !== undefined),
    failover: others.map(({ datacenter }) => datacenter),
  };
  const rules: Row[] = [
    [policyRecords.key(label), policyRecords.format(policy)],
    [rulesRecords.key(label), rulesRecords.format(resolver.rules.of(label))],
  ];
  if (asked !== label) rules.push([aliasRecords.key(asked), aliasRecords.format({ service })]);
  const rowsOf = (tier: SelectedTier): Row[] =>
    instancesOf([tier])
      .map((instance) => rowOf(instance, resolver.home.zone))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  const copy = {
    datacenters: [
      { name: '', isStale: false, rows: [...rules, ...home.flatMap(rowsOf)] },
      ...others.map((tier) => ({ name: tier.datacenter, isStale: tier.isStale, rows: rowsOf(tier) })),
    ],
    isGuarded: routing.intentions.byLabel.get(label)?.mode === 'enforce',
    refusal,
  };
  return { ...copy, hash: hash('sha256', JSON.stringify(copy)).slice(0, 16) };
}

/** All that a name stands for, whatever their health. */
export function instancesOf(tiers: readonly SelectedTier[]): Instance[] {
  return tiers.flatMap(({ selection }) => Array.from(selection.members(), ({ instance }) => instance));
}

/** The agent has chosen the port, and has judged the checks. What the proxy does not need would only cause changes. */
function rowOf({ isHidden: _, ...instance }: Instance, zone: string): Row {
  const { ports: _ports, since: _since, tagChecks: _tagChecks, ...rest } = instance;
  const isLeaving = instance.status === 'draining' || isInMaintenance(instance);
  const bare = {
    ...rest,
    meta: {},
    checks: [],
    status: isServing(instance) ? instance.status : isLeaving ? 'draining' : 'critical',
    servesWarning: instance.status === 'warning' || undefined,
    zone: zone !== '' && isInZone(instance, zone) ? ownZone : undefined,
  };
  return [instanceKey(instance.service, instance.slot), formatInstance(bare as Instance)];
}
