// Encodes the three resources of a name: a listener with its routes, a cluster, and its endpoints. A client that rejects
// a resource keeps the old one, so each must be valid for all libraries. DESIGN.md has the mapping. Pure.

import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import { balanceHeader, type TrafficSettings } from '../../registry/records/routing/traffic-settings.ts';
import { type Allotment, weightOfShare } from '../../registry/resolve/allotments.ts';
import * as m from './generated/messages.ts';

const envoyType = (name: string): string => `type.googleapis.com/envoy.${name}`;

export const resourceTypes = {
  listener: envoyType('config.listener.v3.Listener'),
  cluster: envoyType('config.cluster.v3.Cluster'),
  endpoints: envoyType('config.endpoint.v3.ClusterLoadAssignment'),
} as const;
export type ResourceKind = keyof typeof resourceTypes;

const connectionManagerType = envoyType('extensions.filters.network.http_connection_manager.v3.HttpConnectionManager');
const routerType = envoyType('extensions.filters.http.router.v3.Router');
/** Without a number, gRPC refuses a call while 1,024 others are open. */
const unlimitedCalls = 2 ** 31 - 1;

const seconds = (count: number): m.Duration => ({ seconds: count, nanos: 0 });

/**
 * gRPC counts every status as a failure, also NOT_FOUND. So a client avoids an instance only if all of its calls there
 * have failed, and it leaves most instances in use even then.
 */
const outlierDetection: m.OutlierDetection = {
  interval: seconds(2),
  baseEjectionTime: seconds(10),
  maxEjectionTime: seconds(30),
  maxEjectionPercent: { value: 33 },
  enforcingSuccessRate: { value: 0 },
  enforcingFailurePercentage: { value: 100 },
  failurePercentageThreshold: { value: 99 },
  failurePercentageMinimumHosts: { value: 2 },
  failurePercentageRequestVolume: { value: 5 },
};

/** `tags`: those that the header of `--tag-header` may name. */
export function listenerOf(
  name: string,
  { balance, tagHeader = '' }: TrafficSettings,
  tags: readonly string[],
): Buffer {
  const hashPolicy = hashPolicyOf(balance);
  const routeTo = (cluster: string, headers: m.HeaderMatcher[]): m.Route => ({
    match: { prefix: '/', headers },
    route: { cluster, hashPolicy },
  });
  const tagged = tags.map((tag) =>
    routeTo(`${tag}.${name}`, [{ name: tagHeader.toLowerCase(), stringMatch: { exact: tag, ignoreCase: true } }]),
  );
  const manager = encode(m.HttpConnectionManager, {
    routeConfig: { name, virtualHosts: [{ name, domains: ['*'], routes: [...tagged, routeTo(name, [])] }] },
    httpFilters: [{ name: 'router', typedConfig: m.Any.create({ typeUrl: routerType }) }],
  });
  return encode(m.Listener, { name, apiListener: { apiListener: { typeUrl: connectionManagerType, value: manager } } });
}

/** Empty if calls take turns. `least` is never sent: some libraries then fail every call, and others ignore the split. */
function hashPolicyOf(balance: TrafficSettings['balance']): m.HashPolicy[] {
  const header = balanceHeader(balance)?.toLowerCase();
  if (header !== undefined) return [m.HashPolicy.create({ header: { name: header } })];
  return balance === 'source' ? [m.HashPolicy.create({ filterState: { name: 'io.grpc.channel_id' } })] : [];
}

export function clusterOf(name: string, rules: TrafficSettings, detectsOutliers: boolean): Buffer {
  const { balance, maxConnections = unlimitedCalls } = rules;
  return encode(m.Cluster, {
    name,
    type: m.DiscoveryType.EDS,
    edsClusterConfig: { edsConfig: m.ConfigSource.create({ ads: {} }) },
    lbPolicy: hashPolicyOf(balance).length > 0 ? m.LbPolicy.RING_HASH : m.LbPolicy.ROUND_ROBIN,
    circuitBreakers: { thresholds: [{ maxRequests: { value: maxConnections } }] },
    outlierDetection: detectsOutliers ? outlierDetection : undefined,
    lrsServer: m.ConfigSource.create({ self: {} }),
  });
}

export interface EndpointsOptions {
  /** The IP addresses of an instance, each in one spelling. */
  readonly addressesOf: (instance: Instance) => readonly string[];
  /** Envoy goes by the weights of endpoints. gRPC goes by those of localities, and its ring hash would multiply both. */
  readonly weighsEndpoints?: boolean;
  /** Instances that get no calls, and that Envoy must go on counting. */
  readonly draining?: readonly Instance[];
}

interface Place {
  readonly instance: Instance;
  readonly priority: number;
  readonly addresses: string[];
  /** 0 for an instance that is draining. */
  share: number;
}

/** Each instance is a locality of its own, so its share is a weight, and load reports count it. */
export function endpointsOf(name: string, allotments: readonly Allotment[], options: EndpointsOptions): Buffer {
  const { addressesOf, draining = [], weighsEndpoints } = options;
  const places = placesOf(
    [...allotments, ...draining.map((instance) => ({ instance, priority: 0, share: 0 }))],
    addressesOf,
  );
  // Merging may have left a gap.
  const priorities = [...new Set(places.map(({ priority }) => priority))];
  const endpoints = places.map(({ addresses, instance, priority, share }) => ({
    locality: localityOf(instance),
    priority: priorities.indexOf(priority),
    loadBalancingWeight: { value: weightOfShare(share) },
    lbEndpoints: addresses.map((address) => ({
      endpoint: { address: { socketAddress: { address, portValue: instance.port } } },
      healthStatus: share === 0 ? m.HealthStatus.DRAINING : m.HealthStatus.HEALTHY,
      loadBalancingWeight: weighsEndpoints ? { value: weightOfShare(share / addresses.length) } : undefined,
    })),
  }));
  return encode(m.ClusterLoadAssignment, { clusterName: name, endpoints });
}

/** Clients reject an address that occurs twice. The first instance that has it gets the shares of its equals too. */
function placesOf(allotments: readonly Allotment[], addressesOf: EndpointsOptions['addressesOf']): Place[] {
  const owners = new Map<string, Place>();
  return allotments.flatMap(({ instance, priority, share }) => {
    const place: Place = { instance, priority, addresses: [], share: 0 };
    const addresses = addressesOf(instance);
    for (const address of addresses) {
      const owner = owners.get(`${address} ${instance.port}`) ?? place;
      owners.set(`${address} ${instance.port}`, owner);
      if (owner === place) place.addresses.push(address);
      if (owner.priority === priority) owner.share += share / addresses.length;
    }
    return place.addresses.length === 0 ? [] : place;
  });
}

function localityOf({ datacenter = '', service, slot }: Instance): m.Locality {
  return { region: datacenter, zone: service, subZone: slot };
}

/** The `reportedKey` of the instance that a locality stands for. */
export function keyOfLocality({ region, subZone, zone }: m.Locality): string {
  return reportedKey({ datacenter: region, service: zone, slot: subZone });
}
