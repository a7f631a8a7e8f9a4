// What intentions need to know of one container: which callers it is, the paths to it that the guard cannot
// close (gaps), and every port that leads to its services. Those are more than the registered ports, because
// neighbors can route to the container's own address, and a port can be published more than once. Pure.

import { canonicalAddress } from '../../common/host/network.ts';
import type { Gap, GuardedContainer } from '../../network/intentions/callers.ts';
import type { Offer } from '../../network/intentions/port-claims.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { bypassOf } from './container-networks.ts';
import type { ContainerRules, ContainerServices } from './container-services.ts';
import type { InspectedContainer } from './inspected-container.ts';

type PlainNames = NonNullable<GuardedContainer['plainNames']>;

/** The addresses behind docker_gwbridge are an entry of their own, because no other machine sees them. */
export function guardedContainers(
  container: InspectedContainer,
  registered: ContainerServices,
  { hostAddress, internal }: ContainerRules,
): GuardedContainer[] {
  const { address, gatewayAddresses = [], isRunning, name, otherAddresses = [], variables } = container;
  const canonical = (all: readonly string[]): string[] =>
    container.isRootless ? [] : all.flatMap((each) => canonicalAddress(each) ?? []);
  const [addresses, hidden] = [canonical([address, ...otherAddresses]), canonical(gatewayAddresses)];
  const offers = offersOf(container, registered, { ownAddresses: [...addresses, ...hidden], isInternal: internal });
  const cause = bypassOf(container, hostAddress?.());
  const bypass = cause && `container ${name} ${cause}`;
  const plainNames = plainNamesOf(registered);
  const gaps = gapsOf(registered, plainNames, bypass);
  const names = [...variables].flatMap(([key, value]) => (/^SERVICE_(\d+_)?NAME$/i.test(key) && value) || []);
  const callers = names.map(labelOfService);
  // Callers are admitted by their address, so a container without one of its own cannot be a caller.
  const isRefused = isRunning && callers.length > 0 && addresses.length + hidden.length === 0;
  const refusal = isRefused && { refusedCallers: { container: name, names: [...new Set(callers)] } };
  return [
    {
      addresses,
      isRouted: internal,
      callers: addresses.length > 0 ? callers : [],
      offers,
      gaps,
      bypass,
      plainNames,
      ...refusal,
    },
    { addresses: hidden, isRouted: false, callers, offers: [], gaps: [], plainNames: [] },
  ].filter(
    (it) =>
      'refusedCallers' in it || it.addresses.length + it.offers.length + it.gaps.length + it.plainNames.length > 0,
  );
}

/**
 * The ports that lead to the services, apart from those that are registered. `isInternal`: services are registered
 * with the container's own address and port, and not with a port that is published on the host.
 */
function offersOf(
  { isRunning, ports }: InspectedContainer,
  { services }: ContainerServices,
  { isInternal, ownAddresses }: { readonly isInternal: boolean; readonly ownAddresses: readonly string[] },
): Offer[] {
  return services.flatMap(({ definition }) => {
    const service = labelOfService(definition.service);
    const isRegistered = ({ port }: { readonly port: number }): boolean => port === definition.port;
    const offer = (host: string, port: number): Offer => ({ service, host, port, isTrusted: false, isAside: true });
    const portsOfService = ports.filter((each) => (isInternal ? isRegistered(each) : each.bindings.some(isRegistered)));
    const others = portsOfService.flatMap(({ bindings, port }) => [
      ...ownAddresses.map((host) => offer(host, port)),
      ...bindings.filter((it) => isInternal || !isRegistered(it)).map((it) => offer(it.address || '0.0.0.0', it.port)),
    ]);
    // A container that is paused or stopping has no registration, but its port is still open.
    return isRunning ? others : [...others, offer(definition.address || '0.0.0.0', definition.port)];
  });
}

/** `bypass` says how the container's network avoids the guard, which opens a gap for each of its services. */
function gapsOf({ services }: ContainerServices, plainNames: PlainNames, bypass: string | undefined): Gap[] {
  if (bypass === undefined) return [];
  return services.flatMap(({ definition: { address: host, port, service } }) => {
    const label = labelOfService(service);
    const labels = [label, ...plainNames.flatMap(([suffixed, plain]) => (suffixed === label ? plain : []))];
    return labels.map((each) => ({ service: each, text: bypass, instance: { host, port } }));
  });
}

/** A container that gives one port the plain name has chosen its names. */
function plainNamesOf({ services, suffixed }: ContainerServices): PlainNames {
  const own = services.map(({ definition }) => labelOfService(definition.service));
  const pairs = [...suffixed].map(([port, name]) => [labelOfService(`${name}-${port}`), labelOfService(name)] as const);
  return pairs.filter(([, plain]) => !own.includes(plain));
}
