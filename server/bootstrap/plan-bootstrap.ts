// The first start of a member, from flags to a member list with ids: from a static list, through
// DNS, or through another cluster. Only for members without data. The caller carries out the plan
// (by writing the first log entries or an empty log).

import { unreachable } from '../../common/runtime/assert.ts';
import { UsageError } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { clusterId, memberId } from '../cluster/member-ids.ts';
import type { BootstrapConfig } from './bootstrap-source.ts';
import type { BootstrapEnvironment } from './environment.ts';
import type { OwnRegistration } from './gather-members.ts';
import type { HttpExchange } from './http-exchange.ts';
import { hasRunBefore, planJoin } from './join-existing.ts';
import { type BootstrapPlan, foundingMembers } from './planned-members.ts';
import { type DiscoveryOutcome, discoveryError } from './registered-members.ts';
import { isBootstrapped } from './remote-cluster.ts';
import { discoverBySrv } from './srv-discovery.ts';
import { formatUrlsMap, type UrlsMap } from './urls-map.ts';
import { discoverByV2 } from './v2-discovery.ts';
import { discoverByV3 } from './v3-discovery.ts';
import { type LocalMember, verifyFounder } from './verify-flags.ts';

export interface PlanEnvironment extends BootstrapEnvironment {
  /**
   * Opens a client for the cluster at these endpoints (--discovery-endpoints); closed once the plan
   * is made.
   */
  readonly connect: (endpoints: readonly string[]) => { readonly service: Service; close(): Promise<void> };
  /** HTTP through --discovery-proxy; an empty string for a direct connection. */
  readonly httpThrough: (proxy: string) => HttpExchange;
  /** --discovery-request-timeout, which applies to the v3 protocol. */
  readonly discoveryRequestTimeoutMs?: number;
  /** How long --discovery-srv retries. */
  readonly srvSearchMs?: number;
}

/** Written for the operator of a new host, who reads it in the log of the unit. */
const noCluster =
  'this node has no data yet and does not know its cluster. Set ROLLCALL_INIT=true on the first core node, and ' +
  'ROLLCALL_JOIN on the others. For an open cluster, set ROLLCALL_INITIAL_CLUSTER to all members ' +
  '(core-1=http://10.0.0.1:2380,core-2=…), or use discovery; for a cluster of this node alone, set ROLLCALL_SINGLE=yes';

/** Rejects with a UsageError or StartError that has etcd's message. */
export async function planBootstrap(
  config: BootstrapConfig,
  local: LocalMember,
  environment: PlanEnvironment,
): Promise<BootstrapPlan> {
  const { source } = config;
  if (config.isMissing) throw new UsageError(noCluster);
  switch (source.kind) {
    case 'static':
      return planFromMap(config, { local, map: source.members, namesAreShared: true }, environment);
    case 'srv': {
      const { srvSearchMs } = environment;
      const search = srvSearchMs === undefined ? source : { ...source, searchMs: srvSearchMs };
      const map = await discoverBySrv(search, local, environment);
      return planFromMap(config, { local, map, namesAreShared: false }, environment);
    }
    case 'v2-discovery':
    case 'v3-discovery': {
      const id = memberId(local.advertisePeerUrls, config.clusterToken).toString(16);
      const self = new Map([[local.name, [...local.advertisePeerUrls].sort()]]);
      const outcome = await discoverThrough(source, { id, self }, environment);
      return planDiscovered(config, local, outcome, environment);
    }
    default:
      return unreachable(source);
  }
}

interface Found {
  readonly local: LocalMember;
  readonly map: UrlsMap;
  /**
   * False after DNS discovery: there, a member knows only its own name, and the others are
   * numbered.
   */
  readonly namesAreShared: boolean;
}

async function planFromMap(
  config: BootstrapConfig,
  found: Found,
  environment: BootstrapEnvironment,
): Promise<BootstrapPlan> {
  if (config.state === 'existing') return planJoin(found.local, found.map, environment);
  await verifyFounder(found.local, found.map, environment);
  return planFounding(config, found, environment);
}

async function planDiscovered(
  config: BootstrapConfig,
  local: LocalMember,
  outcome: DiscoveryOutcome,
  environment: BootstrapEnvironment,
): Promise<BootstrapPlan> {
  if (outcome.kind === 'joined') {
    return planFounding(config, { local, map: outcome.members, namesAreShared: true }, environment);
  }
  if (config.source.kind !== 'v2-discovery' || config.source.fallback === 'exit') {
    throw discoveryError('fullCluster', `its members are ${formatUrlsMap(outcome.members)}`);
  }
  environment.log.warn('discovery cluster full, falling back to proxy', { members: formatUrlsMap(outcome.members) });
  return { kind: 'proxy', members: outcome.members };
}

async function planFounding(
  { clusterToken }: BootstrapConfig,
  { local, map, namesAreShared }: Found,
  environment: BootstrapEnvironment,
): Promise<BootstrapPlan> {
  const members = foundingMembers(map, clusterToken);
  const peerUrls = map.get(local.name)!;
  const ownId = memberId(peerUrls, clusterToken);
  const others = members.filter(({ id }) => id !== ownId).flatMap(({ peerUrls }) => peerUrls);
  if (await isBootstrapped(ownId, others, environment)) throw hasRunBefore({ id: ownId, peerUrls }, local.name);
  return {
    kind: 'found',
    memberId: ownId,
    clusterId: clusterId(members.map(({ id }) => id)),
    members: namesAreShared ? members : members.map((member) => ({ ...member, name: '' })),
  };
}

/** `own`: registers this node, if it is to be a member. */
export async function discoverThrough(
  source: BootstrapConfig['source'] & { readonly kind: 'v2-discovery' | 'v3-discovery' },
  own: OwnRegistration | undefined,
  environment: PlanEnvironment,
): Promise<DiscoveryOutcome> {
  if (source.kind === 'v2-discovery') {
    return discoverByV2({ url: source.url, http: environment.httpThrough(source.proxy) }, own, environment);
  }
  const { token, endpoints } = source;
  const { service, close } = environment.connect(endpoints);
  const requestTimeoutMs = environment.discoveryRequestTimeoutMs;
  try {
    return await discoverByV3({ service, endpoints: endpoints.join(','), token, requestTimeoutMs }, own, environment);
  } finally {
    await close();
  }
}
