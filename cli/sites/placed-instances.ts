// The tiers of a service under its policy, as a command on this host reads them. Unlike a running
// host, it has no history and no last known state: it sees what is best at this moment.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoutingTable } from '../../registry/catalog/routing-table.ts';
import type { DatacenterRecord } from '../../registry/model/datacenter-record.ts';
import { type Instance, isServing } from '../../registry/model/instance.ts';
import { isInZone } from '../../registry/model/locality.ts';
import { gradeOf, rankTiers, type Tier, tierPlaces } from '../../registry/model/nearest-tier.ts';
import { remoteInstance } from '../../registry/model/remote-reading.ts';
import { policyName } from '../../registry/model/routing-keys.ts';
import type { ServicePolicy } from '../../registry/model/service-policy.ts';
import { checkedZone } from '../../registry/sites/site-options.ts';
import { readRegistry, readServiceNames } from '../service/registry-read.ts';
import type { Session } from '../session.ts';
import { inRemote } from './remote-session.ts';
import { ownDatacenterText } from './routing-read.ts';

export interface ReadTier extends Tier {
  readonly instances: readonly Instance[];
  /** Why another datacenter could not be read. */
  readonly problem: string | undefined;
}

export interface PlacedInstances {
  readonly policy: ServicePolicy;
  /** The nearest first. Other datacenters are missing if they were not needed. */
  readonly tiers: readonly ReadTier[];
  /** Undefined if no instance passes anywhere. */
  readonly chosen: ReadTier | undefined;
}

export interface PlacementQuestion {
  readonly service: string;
  readonly routing: RoutingTable;
  /** Its instances in this datacenter. */
  readonly own: readonly Instance[];
  readonly isWanted?: (instance: Instance) => boolean;
  /** Read the other datacenters even if this one has enough. */
  readonly readsAll?: boolean;
}

/** Undefined if the service has no policy. */
export async function placeInstances(
  session: Session,
  { isWanted = () => true, own, readsAll = false, routing, service }: PlacementQuestion,
): Promise<PlacedInstances | undefined> {
  const policy = routing.policyOf(policyName(service));
  if (policy === undefined) return undefined;
  const zone = checkedZone(session.global.zone).toLowerCase();
  const home = { datacenter: await ownDatacenterText(session, routing), zone };
  const places = tierPlaces(policy, home);
  const tierOf = (place: (typeof places)[number], all: readonly Instance[], problem?: string): ReadTier => {
    const instances = all.filter((each) => isWanted(each) && (place.zone === undefined || isInZone(each, place.zone)));
    return { ...place, instances, passing: instances.filter(isServing).length, isStale: false, problem };
  };
  const near = places.filter(({ datacenter }) => datacenter === home.datacenter).map((place) => tierOf(place, own));
  const isEnough = !readsAll && near.some((tier) => gradeOf(tier, policy) === 0);
  const far = (isEnough ? [] : places.slice(near.length)).map(async (place) => {
    const record = routing.datacenters.get(place.datacenter);
    if (record === undefined) return tierOf(place, [], 'this cluster does not know it');
    return readRemoteInstances(session, record, service).then(
      (instances) => tierOf(place, instances),
      (error: unknown) => tierOf(place, [], messageOf(error)),
    );
  });
  const tiers = [...near, ...(await Promise.all(far))];
  return { policy, tiers, chosen: rankTiers(tiers, policy)[0] };
}

/** As in DNS, the service may be spelled differently there. */
export function readRemoteInstances(session: Session, record: DatacenterRecord, service: string): Promise<Instance[]> {
  return inRemote(session, record, async (remote) => {
    let { instances } = await readRegistry(remote, service);
    if (instances.length === 0) {
      const name = (await readServiceNames(remote)).find((each) => policyName(each) === policyName(service));
      if (name !== undefined) ({ instances } = await readRegistry(remote, name));
    }
    return instances.map(({ instance }) => remoteInstance(instance, record));
  });
}
