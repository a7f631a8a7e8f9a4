// What intentions need to know of one container: which caller it is, and every port that leads to its
// services. Neighbors can route to its own address, and a port can be published more than once. Pure.

import { canonicalAddress } from '../../common/host/network.ts';
import type { GuardedContainer } from '../../network/intentions/callers.ts';
import type { Offer } from '../../network/intentions/port-claims.ts';
import { labelOfService } from '../../registry/model/dns-label.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { InspectedContainer } from './inspected-container.ts';

/** `isInternal`: see `ContainerRules`. Undefined for a container without an address of its own. */
export function guardedContainer(
  { address, otherAddresses = [], ports, variables }: InspectedContainer,
  services: readonly SourcedService[],
  isInternal: boolean,
): GuardedContainer | undefined {
  const addresses = [address, ...otherAddresses].flatMap((each) => canonicalAddress(each) ?? []);
  if (addresses.length === 0) return undefined;
  const offers = services.flatMap(({ definition }) => {
    const service = labelOfService(definition.service);
    const isRegistered = ({ port }: { readonly port: number }): boolean => port === definition.port;
    const offer = (host: string, port: number): Offer => ({ service, host, port, isTrusted: false, isAside: true });
    return ports
      .filter((each) => (isInternal ? [each] : each.bindings).some(isRegistered))
      .flatMap(({ bindings, port }) => [
        ...addresses.map((host) => offer(host, port)),
        ...bindings.flatMap((it) => (isInternal || !isRegistered(it) ? offer(it.address || '0.0.0.0', it.port) : [])),
      ]);
  });
  const names = [...variables].flatMap(([name, value]) => (/^SERVICE_(\d+_)?NAME$/i.test(name) && value) || []);
  return { addresses, isRouted: isInternal, callers: names.map(labelOfService), offers };
}
