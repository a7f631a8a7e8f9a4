// Reads what the description of a container omits about its networks, and decides whether all packets
// to it pass the firewall of its host (rule 10 of network/intentions/DESIGN.md).

import { contains, parseNetwork } from '../../common/host/network.ts';
import type { Engine } from './engine.ts';
import type { ContainerNetwork, InspectedContainer } from './inspected-container.ts';

/** Reads each network once. A failure yields undefined, because it must not cost a registration. */
export function networkReader(engine: Engine, answers = new Map<string, Promise<unknown>>()): Engine['network'] {
  const read = (id: string): Promise<unknown> => engine.network(id).catch(() => undefined);
  return (id) => answers.get(id) ?? answers.set(id, read(id)).get(id)!;
}

/** If the engine does not tell, the facts in `known` stay, and the default networks are bridges. */
export async function withNetworks(
  container: InspectedContainer,
  known: ReadonlyMap<string, { readonly container: InspectedContainer }>,
  read: Engine['network'],
): Promise<InspectedContainer> {
  const lastDriver = ({ id, name }: ContainerNetwork): string | undefined =>
    [...known.values()].flatMap((it) => it.container.networks ?? []).find((it) => it.id === id && it.driver)?.driver ??
    (name === 'bridge' || name === 'podman' ? 'bridge' : undefined);
  const networks: ContainerNetwork[] = [];
  for (const network of container.networks ?? [])
    networks.push({ ...network, driver: Object(await read(network.id)).Driver ?? lastDriver(network) });
  if (networks.every(({ driver }) => driver === 'bridge')) return { ...container, networks };
  // Docker connects a container to this bridge if its own networks have no way out (moby's default_gateway.go).
  const members = Object(await read('docker_gwbridge')).Containers;
  const { IPv4Address, IPv6Address } = Object(members?.[container.id]);
  const found = [IPv4Address, IPv6Address].flatMap((each) => String(each ?? '').split('/')[0] || []);
  const last = known.get(container.id)?.container;
  const gatewayAddresses = members || last?.pid !== container.pid ? found : (last.gatewayAddresses ?? []);
  return { ...container, networks, gatewayAddresses };
}

/** Why packets may reach the container past its host, with the remedy. Undefined if none can. */
export function bypassOf({ address, networks = [] }: InspectedContainer, hostAddress = ''): string | undefined {
  const host = parseNetwork(hostAddress);
  const hasHost = (subnet: string): boolean => contains(parseNetwork(subnet)!, host!);
  for (const { driver, gateways, name, subnets } of networks) {
    if (driver === undefined) return `is in the network "${name}" of an unknown kind: let the agent read /networks/`;
    if (driver !== 'bridge') return `is in the ${driver} network "${name}", which no guard sees: use only bridges`;
    if (host !== undefined && !gateways.includes(host.text) && subnets.some(hasHost))
      return `is in the network "${name}", which is the host's LAN: use a bridge with a subnet of its own`;
  }
  return networks.length === 0 && address !== '' ? 'has an address in an unknown network: use only bridges' : undefined;
}
