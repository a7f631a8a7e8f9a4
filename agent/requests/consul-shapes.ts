// Builds the responses of the local API in Consul's format, for its client libraries.

import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import type { TaggedAddresses } from '../../registry/records/instances/consul-details.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import { givenAddressOf } from '../../registry/records/instances/instance-value.ts';
import type { Locality } from '../../registry/records/instances/locality.ts';
import type { NamedPorts } from '../../registry/records/instances/named-ports.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import type { RunningCheck } from '../checks/running-check.ts';
import { checkTiming } from '../definitions/check-timing.ts';
import type { LocalService } from '../state/local-service.ts';
import { isHealthCheck } from '../state/local-service.ts';
import { type Maintenance, maintenanceReport, nodeSubject } from '../state/maintenance.ts';
import { agentCheckId } from '../state/running-checks.ts';
import { nodeId } from './node-id.ts';

/**
 * The version whose API this is. Clients compare it with what they need: Nomad starts no job with
 * services where it is below 1.7.
 */
const apiVersion = '1.14.5';

export const agentVersion = { SHA: '', BuildDate: '', HumanVersion: apiVersion, FIPS: '' } as const;

type Fields = Record<string, unknown>;

export function agentService({ definition }: LocalService, datacenter: string): Fields {
  const { service, id, port, tags, meta, weight, warningWeight, enableTagOverride = false } = definition;
  return {
    ID: id,
    Service: service,
    Tags: tags,
    Meta: meta,
    Port: port,
    Ports: consulPorts(definition),
    Address: givenAddressOf(definition),
    TaggedAddresses: taggedAddresses(definition),
    Weights: { Passing: weight, Warning: warningWeight },
    EnableTagOverride: enableTagOverride,
    Locality: consulLocality(definition),
    Datacenter: datacenter,
  };
}

/** Consul omits the field if it says nothing. */
export function consulLocality({ region = '', zone = '' }: Locality): Fields | undefined {
  return region === '' && zone === '' ? undefined : { Region: region, Zone: zone };
}

/** Consul omits the field without named ports, and its ports have no protocol. */
export function consulPorts({ ports }: NamedPorts): readonly Fields[] | undefined {
  return ports?.map(({ name, port, isDefault = false }) => ({ Name: name, Port: port, Default: isDefault }));
}

interface Reachable {
  readonly address: string;
  readonly port: number;
  readonly taggedAddresses?: TaggedAddresses;
}

/**
 * The addresses that a service has by name. Consul adds its own address under two names, and omits
 * the field if the service came without any.
 */
export function taggedAddresses({ address, port, taggedAddresses: own }: Reachable): Fields | undefined {
  const place = { Address: address, Port: port };
  const family = isIP(address);
  const usual = family === 6 ? { lan_ipv6: place, wan_ipv6: place } : { lan_ipv4: place, wan_ipv4: place };
  // Nearly all: large answers have fifty thousand of them.
  if (own === undefined && family !== 0) return usual;
  const chosen = Object.entries(own ?? {}).map(([name, each]) => [name, { Address: each.address, Port: each.port }]);
  const all = { ...(family === 0 ? {} : usual), ...Object.fromEntries(chosen) };
  return Object.keys(all).length === 0 ? undefined : all;
}

/** Changes whenever the result of `agentService` does. */
export function contentHash(service: LocalService): string {
  return createHash('sha256')
    .update(JSON.stringify(agentService(service, '')))
    .digest('hex')
    .slice(0, 16);
}

/** `service` is undefined for a check of the node. */
export function agentCheck(service: LocalService | undefined, check: RunningCheck, node: string): Fields {
  const { definition, state } = check;
  return checkEntry(node, service, {
    id: service === undefined ? definition.id : agentCheckId(service, check),
    name: definition.name,
    status: state.status,
    notes: definition.notes,
    output: state.output,
    type: definition.target.kind,
    ...checkTiming(definition),
  });
}

interface CheckContent {
  readonly id: string;
  readonly name: string;
  readonly status: CheckStatus;
  readonly notes: string;
  readonly output: string;
  readonly type: string;
  readonly interval?: string;
  readonly timeout?: string;
}

function checkEntry(node: string, service: LocalService | undefined, check: CheckContent): Fields {
  return {
    Node: node,
    CheckID: check.id,
    Name: check.name,
    Status: check.status,
    Notes: check.notes,
    Output: check.output,
    ServiceID: service?.definition.id ?? '',
    ServiceName: service?.definition.service ?? '',
    ServiceTags: service?.definition.tags ?? [],
    Type: check.type,
    Interval: check.interval ?? '',
    Timeout: check.timeout ?? '',
    Definition: {},
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

/** Checks and maintenance of the node itself. */
export interface NodeHealth {
  readonly checks: readonly RunningCheck[];
  readonly maintenance: Maintenance | undefined;
}

/** All checks of a service, or those of the node if there is none. */
export function agentChecks(service: LocalService | undefined, of: NodeHealth, node: string): readonly Fields[] {
  const { maintenance } = of;
  const checks = of.checks.filter(isHealthCheck).map((check) => agentCheck(service, check, node));
  if (maintenance === undefined) return checks;
  const { summary, ...report } = maintenanceReport(service?.definition.id ?? nodeSubject, maintenance);
  return [...checks, checkEntry(node, service, { ...report, notes: summary, output: '' })];
}

/** For /v1/agent/health/service: one service with its checks, and those of the node. */
export function serviceHealth(
  service: LocalService,
  nodeHealth: NodeHealth,
  { node, datacenter }: SelfDescription,
): Fields {
  return {
    AggregatedStatus: aggregatedStatus(service, nodeHealth),
    Service: agentService(service, datacenter),
    Checks: [...agentChecks(service, service, node), ...agentChecks(undefined, nodeHealth, node)],
  };
}

export type AggregatedStatus = CheckStatus | 'maintenance';

export function aggregatedStatus({ maintenance, status }: LocalService, nodeHealth: NodeHealth): AggregatedStatus {
  return maintenance === undefined && nodeHealth.maintenance === undefined ? status : 'maintenance';
}

/** Consul's HTTP status for a health status, for load balancers that check only that. */
export function healthHttpStatus(status: AggregatedStatus): number {
  return { passing: 200, warning: 429, critical: 503, maintenance: 503 }[status];
}

export interface SelfDescription {
  readonly node: string;
  readonly id?: Node['id'];
  readonly datacenter: string;
  readonly meta?: Node['meta'];
  readonly address: string;
  /** Where this API listens. */
  readonly httpHost: string;
  readonly httpPort: number;
  readonly version: string;
  /** The agent has a user or a certificate for the cluster. */
  readonly usesCredentials?: boolean;
}

export function agentSelf(
  { node, id = nodeId(node), datacenter, meta = {}, address, httpHost, httpPort, version }: SelfDescription,
  services: readonly LocalService[],
): Record<string, unknown> {
  const checks = services.reduce((sum, service) => sum + service.checks.length, 0);
  return {
    Config: {
      Datacenter: datacenter,
      PrimaryDatacenter: datacenter,
      NodeName: node,
      NodeID: id,
      Revision: '',
      Server: false,
      Version: apiVersion,
    },
    Coord: null,
    DebugConfig: { AdvertiseAddrLAN: address, ClientAddrs: [httpHost], HTTPPort: httpPort, ...absentParts },
    Member: agentMember({ name: node, id, address }, datacenter),
    Meta: meta,
    // `consul info` prints these, and expects text. Here is the version of Rollcall.
    Stats: { agent: { checks: String(checks), services: String(services.length) }, build: { version } },
  };
}

/** As in an agent of Consul without DNS and service mesh. Nomad looks for them. */
const absentParts = { ConnectEnabled: false, DNSAddrs: [], DNSPort: -1, GRPCPort: -1, GRPCTLSPort: -1 };

/** What Consul 1.14 speaks with other members. `consul members` shows them. */
const gossipVersions = {
  ProtocolMin: 1,
  ProtocolMax: 5,
  ProtocolCur: 2,
  DelegateMin: 2,
  DelegateMax: 5,
  DelegateCur: 4,
};

/**
 * The role is that of Consul's agents that are not servers. The status is serf's "alive" or "failed".
 * The port would be that of gossip.
 */
export function agentMember(
  { name, id = nodeId(name), address, isFailed }: Pick<Node, 'name' | 'id' | 'address'> & { readonly isFailed?: true },
  datacenter: string,
): Record<string, unknown> {
  const Tags = { build: `${apiVersion}:`, dc: datacenter, id, role: 'node', segment: '' };
  return { Name: name, Addr: address, Port: 0, Tags, Status: isFailed ? 4 : 1, ...gossipVersions };
}

/** `host:port` of a member, which Consul's routes give as the address of a server. */
export function peerAddress({ peerUrls: [url = ''] }: Member): string {
  return url.replace(/^\w+:\/\//, '');
}
