// What intentions need to know of one container: which caller it is, its gaps, and every port that leads
// to its services. Neighbors can route to its own address, and a port can be published more than once. Pure.

import { canonicalAddress } from '../../common/host/network.ts';
import type { Gap, GuardedContainer } from '../../network/intentions/callers.ts';
import type { Offer } from '../../network/intentions/port-claims.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { bypassOf } from './container-networks.ts';
import type { ContainerRules, ContainerServices } from './container-services.ts';
import type { InspectedContainer } from './inspected-container.ts';

/** The addresses behind docker_gwbridge are an entry of their own, because no other machine sees them. */
export function guardedContainers(
  container: InspectedContainer,
  { services, suffixed }: ContainerServices,
  { hostAddress, internal }: ContainerRules,
): GuardedContainer[] {
  const { address, gatewayAddresses = [], isRunning, name, otherAddresses = [], ports, variables } = container;
  const canonical = (all: readonly string[]): string[] =>
    container.isRootless ? [] : all.flatMap((each) => canonicalAddress(each) ?? []);
  const [addresses, hidden] = [canonical([address, ...otherAddresses]), canonical(gatewayAddresses)];
  const offers = services.flatMap(({ definition }) => {
    const service = labelOfService(definition.service);
    const isRegistered = ({ port }: { readonly port: number }): boolean => port === definition.port;
    const offer = (host: string, port: number): Offer => ({ service, host, port, isTrusted: false, isAside: true });
    const aside = ports
      .filter((each) => (internal ? [each] : each.bindings).some(isRegistered))
      .flatMap(({ bindings, port }) => [
        ...[...addresses, ...hidden].map((host) => offer(host, port)),
        ...bindings.flatMap((it) => (internal || !isRegistered(it) ? offer(it.address || '0.0.0.0', it.port) : [])),
      ]);
    // A container that is paused or stopping has no registration, but its port is still open.
    return isRunning ? aside : [...aside, offer(definition.address || '0.0.0.0', definition.port)];
  });
  const cause = bypassOf(container, hostAddress?.());
  const bypass = cause && `container ${name} ${cause}`;
  const gaps = services.flatMap(({ definition: { address: host, port, service } }): Gap[] =>
    bypass ? [{ service: labelOfService(service), text: bypass, instance: { host, port } }] : [],
  );
  for (const [port, plain] of suffixed) {
    const [service, unless] = [labelOfService(plain), labelOfService(`${plain}-${port}`)];
    const text = `container ${name} registers port ${port} as ${unless}, which has no intention: set SERVICE_${port}_NAME`;
    if (!services.some((it) => labelOfService(it.definition.service) === service)) gaps.push({ service, text, unless });
  }
  const names = [...variables].flatMap(([key, value]) => (/^SERVICE_(\d+_)?NAME$/i.test(key) && value) || []);
  const callers = names.map(labelOfService);
  const isRefused = isRunning && callers.length > 0 && addresses.length + hidden.length === 0;
  const refusal = isRefused && { refusedCallers: { container: name, names: [...new Set(callers)] } };
  return [
    { addresses, isRouted: internal, callers: addresses.length > 0 ? callers : [], offers, gaps, bypass, ...refusal },
    { addresses: hidden, isRouted: false, callers, offers: [], gaps: [] },
  ].filter((it) => 'refusedCallers' in it || it.addresses.length + it.offers.length + it.gaps.length > 0);
}
