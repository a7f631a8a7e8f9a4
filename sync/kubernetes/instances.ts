// The instances of one Service, from its places and its settings. Pure, and independent of the order of
// slices and endpoints. Tags and metadata have the names that consul-k8s gives them.

import { isIP } from 'node:net';
import { type InstanceCheck, metaPairsMax } from '../../registry/records/instances/instance.ts';
import { locality } from '../../registry/records/instances/locality.ts';
import { type NamedPort, namedPorts, namedPortsMax } from '../../registry/records/instances/named-ports.ts';
import { readinessCheckType } from '../../registry/records/instances/verdict-advice.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import type { SourceInstance } from '../source.ts';
import type { ServiceSettings } from './annotations.ts';
import type { KubeService, Readiness } from './objects.ts';
import { type OptIn, optInMetaKey } from './opt-in.ts';
import { isBetter, type PlaceKind, type ServiceEndpoint } from './places.ts';

const statuses = { ready: 'passing', 'not ready': 'critical', terminating: 'draining' } as const;

const outputs: Readonly<Record<PlaceKind, Readonly<Record<Readiness, string>>>> = {
  pod: { ready: 'the pod is ready', 'not ready': 'the pod is not ready', terminating: 'the pod is terminating' },
  node: {
    ready: 'a pod on this node is ready',
    'not ready': 'no pod on this node is ready',
    terminating: 'the pods on this node are terminating',
  },
  front: { ready: 'a pod is ready', 'not ready': 'no pod is ready', terminating: 'the pods are terminating' },
};

export interface Subject {
  readonly service: KubeService;
  readonly settings: ServiceSettings;
  readonly kind: PlaceKind;
  readonly optIn: OptIn;
  readonly clusterName: string;
}

type Ports = Pick<SourceInstance, 'port' | 'protocol' | 'namesTcp' | 'ports'>;

/** Places that lack the default port are left out. */
export function instancesOf(places: readonly ServiceEndpoint[], subject: Subject): readonly SourceInstance[] {
  const chosen = new Map<string, { readonly place: ServiceEndpoint; readonly ports: Ports }>();
  // All places of a slice share one list.
  const resolved = new Map<ServiceEndpoint['ports'], Ports | undefined>();
  for (const place of places) {
    if (!resolved.has(place.ports)) resolved.set(place.ports, portsOf(place.ports, subject));
    const ports = resolved.get(place.ports);
    if (ports === undefined) continue;
    const key = `${place.address} ${ports.port}`;
    const other = chosen.get(key)?.place;
    const wins = !other || isBetter(place, other) || (!isBetter(other, place) && `${place.name}` < `${other.name}`);
    if (wins) chosen.set(key, { place, ports });
  }
  return Array.from(chosen.values(), ({ place, ports }) => instanceOf(place, ports, subject));
}

function portsOf(available: ServiceEndpoint['ports'], { service, settings }: Subject): Ports | undefined {
  const named = service.ports.flatMap(({ name, namesTcp, protocol }) => {
    const port = available.find((each) => each.name === name)?.port;
    return port === undefined ? [] : { name, port, protocol, ...(namesTcp && { namesTcp }) };
  });
  const choice = settings.port ?? service.ports[0]?.name;
  if (choice === undefined) return { port: 0, protocol: 'tcp' };
  const listed = named.find(({ name, port }) => name === choice || port === choice);
  const main = listed ?? (typeof choice === 'number' ? { name: 'default', port: choice, protocol: 'tcp' } : undefined);
  if (main === undefined) return undefined;
  const { name, port, protocol, ...mark } = main;
  const others = named
    .filter((it) => it.name !== name && it.name !== '')
    .map(({ protocol: own, ...it }): NamedPort => (own === protocol ? it : { ...it, protocol: own }));
  const isNamed = listed === undefined ? others.length > 0 : name !== '';
  const ports = isNamed ? [{ name, port, ...mark, isDefault: true } as const, ...others].slice(0, namedPortsMax) : [];
  return { port, protocol, ...mark, ...namedPorts({ ports }) };
}

function instanceOf(place: ServiceEndpoint, ports: Ports, subject: Subject): SourceInstance {
  const { kind, service, settings } = subject;
  const { address, readiness } = place;
  const family = `IPv${isIP(address)}`;
  const isSecond = place.name !== undefined && isIP(address) !== 0 && family !== (service.firstFamily ?? family);
  // As in Consul, an id is unique on its node, and all instances of a sync are on one.
  const id = `${dnsLabel(place.name ?? address)}${isSecond ? `-${family.toLowerCase()}` : ''}.${service.name}.${service.namespace}`;
  return {
    service: settings.name,
    id,
    address,
    ...ports,
    tags: settings.tags,
    meta: metaOf(place, subject),
    weight: settings.weight,
    priority: 1,
    status: statuses[readiness ?? 'ready'],
    checks: readiness === undefined ? [] : [checkOf(id, readiness, kind)],
    ...locality(place),
  };
}

function checkOf(id: string, readiness: Readiness, kind: PlaceKind): InstanceCheck {
  const status = readiness === 'ready' ? 'passing' : 'critical';
  const output = outputs[kind][readiness];
  return { id: `service:${id}`, name: 'Kubernetes readiness', type: readinessCheckType, status, output };
}

function metaOf(
  place: ServiceEndpoint,
  { clusterName, kind, optIn, service, settings }: Subject,
): Readonly<Record<string, string>> {
  const meta: Record<string, string> = {
    'external-source': 'kubernetes',
    'external-k8s-cluster': clusterName,
    'external-k8s-ns': service.namespace,
  };
  if (optIn === 'namespace') meta[optInMetaKey] = optIn;
  if (kind === 'pod' && place.kind) meta['external-k8s-ref-kind'] = place.kind;
  if (kind === 'pod' && place.name) meta['external-k8s-ref-name'] = place.name;
  if (place.node) meta['external-k8s-node-name'] = place.node;
  if (place.zone) meta['external-k8s-topology-zone'] = place.zone;
  for (const [name, value] of Object.entries(settings.meta)) if (!Object.hasOwn(meta, name)) meta[name] = value;
  const room = metaPairsMax - Object.keys(meta).length;
  for (const { name, port } of service.ports.slice(0, room)) meta[`port-${name}`] ??= String(port);
  return meta;
}
