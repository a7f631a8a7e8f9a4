// Where clients outside Kubernetes reach a Service: at its external IPs, its load balancers, the nodes
// of its pods, or the pods themselves. Pure.

import { isIP } from 'node:net';
import { type Endpoint, type KubeNode, type KubeService, type Readiness, readiness, type Slice } from './objects.ts';

export type PlaceKind = 'pod' | 'node' | 'front';

export interface ServiceEndpoint extends Partial<Pick<Endpoint, 'kind' | 'name' | 'node' | 'zone'>> {
  readonly address: string;
  /** By the names of the Service's ports. A pod may lack some. */
  readonly ports: Slice['ports'];
  /** Undefined if Kubernetes knows nothing about what is behind the address. */
  readonly readiness: Readiness | undefined;
}

export interface AddressSettings {
  readonly podAddresses: boolean;
  readonly nodeAddress: 'external' | 'internal';
}

export interface Surroundings extends AddressSettings {
  readonly slices: readonly Slice[];
  readonly nodeOf: (name: string) => KubeNode | undefined;
  readonly problems: string[];
}

/** `front` stands for a load balancer or an external IP. */
export function placeKindOf({ externalIps, type }: KubeService, { podAddresses }: AddressSettings): PlaceKind {
  if (podAddresses) return 'pod';
  if (externalIps.length > 0 || type === 'LoadBalancer') return 'front';
  return type === 'NodePort' ? 'node' : 'pod';
}

/** An address may occur several times: a node runs several pods, and a pod may be in two slices for a moment. */
export function placesOf(service: KubeService, surroundings: Surroundings): readonly ServiceEndpoint[] {
  const kind = placeKindOf(service, surroundings);
  if (kind === 'front') return fronts(service, surroundings);
  const { problems, slices } = surroundings;
  if (kind === 'pod') return slices.flatMap(({ endpoints, ports }) => endpoints.map((it) => ({ ports, ...it })));
  const ports = service.ports.flatMap(({ name, nodePort }) => (nodePort ? { name, port: nodePort } : []));
  const places = slices.flatMap(({ endpoints, family }) =>
    endpoints.flatMap(({ node: name, readiness }) => {
      const node = name === undefined ? undefined : surroundings.nodeOf(name);
      const address = node && nodeAddress(node, family, surroundings);
      return address === undefined ? [] : { address, ports, readiness, name, node: name, zone: node?.zone };
    }),
  );
  if (places.length === 0 && slices.some(({ endpoints }) => endpoints.length > 0)) {
    problems.push('none of its endpoints is on a node with an address, so its node ports cannot be registered');
  }
  return places;
}

/** Of equal places, the one with the best readiness counts. */
export function isBetter(place: ServiceEndpoint, other: ServiceEndpoint): boolean {
  return readiness.indexOf(place.readiness ?? 'ready') < readiness.indexOf(other.readiness ?? 'ready');
}

function fronts(service: KubeService, { problems, slices }: Surroundings): readonly ServiceEndpoint[] {
  const { externalIps, hasSelector, loadBalancers, ports } = service;
  const addresses = externalIps.length > 0 ? externalIps : loadBalancers;
  if (addresses.length === 0) problems.push('its load balancer has no address yet');
  const isReady = slices.some(({ endpoints }) => endpoints.some((it) => it.readiness === 'ready'));
  const isKnown = hasSelector || slices.length > 0;
  return addresses.map((address) => ({
    address,
    ports,
    readiness: isReady ? 'ready' : isKnown ? 'not ready' : undefined,
  }));
}

function nodeAddress({ external, internal }: KubeNode, family: string, settings: AddressSettings): string | undefined {
  const addresses = settings.nodeAddress === 'external' ? [...external, ...internal] : internal;
  return addresses.find((address) => `IPv${isIP(address)}` === family);
}
