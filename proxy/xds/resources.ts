// Encodes the three resources of a name: a listener with its routes, a cluster, and its endpoints. A client that rejects
// a resource keeps the old one, so each must be valid for all libraries. DESIGN.md has the mapping. Pure.

import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Target } from '../../registry/direct/direct-list.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import { balanceHeader, type TrafficSettings } from '../../registry/records/routing/traffic-settings.ts';
import { weightOfShare } from '../../registry/resolve/allotments.ts';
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
 * have failed, and it leaves half of the instances in use even then. With a lower share, some libraries would eject none of two.
 */
const outlierDetection: m.OutlierDetection = {
  interval: seconds(2),
  baseEjectionTime: seconds(10),
  maxEjectionTime: seconds(30),
  maxEjectionPercent: { value: 50 },
  enforcingSuccessRate: { value: 0 },
  enforcingFailurePercentage: { value: 100 },
  failurePercentageThreshold: { value: 99 },
  failurePercentageMinimumHosts: { value: 2 },
  failurePercentageRequestVolume: { value: 5 },
};

/** For a name that the host cannot answer: it has no instance. */
export function emptyResource(kind: ResourceKind, name: string): Buffer {
  if (kind === 'endpoints') return endpointsOf(name, [], false);
  return kind === 'listener' ? listenerOf(name, {}, []) : clusterOf(name, {}, false);
}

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

/**
 * Each instance is a locality of its own, so its share is a weight, and load reports count it. A target without a share
 * is draining. Envoy goes by the weights of endpoints. gRPC goes by those of localities, and its ring hash would multiply both.
 */
export function endpointsOf(name: string, all: readonly Target[], weighsEndpoints: boolean): Buffer {
  const places = [...Map.groupBy(merged(all), ({ instance }) => instance)];
  // Merging may have left a gap.
  const priorities = [...new Set(places.map(([, targets]) => targets[0]!.priority))];
  const endpoints = places.map(([instance, targets]) => {
    const at = (address: string): m.Address => ({ socketAddress: { address, portValue: instance.port } });
    return {
      locality: localityOf(instance),
      priority: priorities.indexOf(targets[0]!.priority),
      loadBalancingWeight: { value: weightOfShare(targets.reduce((sum, { share }) => sum + share, 0)) },
      lbEndpoints: targets.map(({ address, alternate, share }) => ({
        endpoint: { address: at(address), additionalAddresses: alternate ? [{ address: at(alternate) }] : [] },
        healthStatus: share === 0 ? m.HealthStatus.DRAINING : m.HealthStatus.HEALTHY,
        loadBalancingWeight: weighsEndpoints ? { value: weightOfShare(share) } : undefined,
      })),
    };
  });
  return encode(m.ClusterLoadAssignment, { clusterName: name, endpoints });
}

/** Clients reject an address that occurs twice. The first target that has it gets the shares of its equals too. */
function merged(all: readonly Target[]): Target[] {
  const byPlace = Map.groupBy(all, ({ address, instance }) => `${address} ${instance.port}`);
  const taken = new Set(byPlace.keys());
  return Array.from(byPlace.values(), (equals) => {
    const first = equals[0]!;
    const share = equals.reduce((sum, it) => sum + (it.priority === first.priority ? it.share : 0), 0);
    const isFree = taken.size < taken.add(`${first.alternate} ${first.instance.port}`).size;
    return { ...first, share, alternate: isFree ? first.alternate : undefined };
  });
}

function localityOf({ datacenter = '', service, slot }: Instance): m.Locality {
  return { region: datacenter, zone: service, subZone: slot };
}

/** The `reportedKey` of the instance that a locality stands for. */
export function keyOfLocality({ region, subZone, zone }: m.Locality): string {
  return reportedKey({ datacenter: region, service: zone, slot: subZone });
}
