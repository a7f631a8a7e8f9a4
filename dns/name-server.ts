// Chooses the addresses of `ns.<domain>` where --advertise names none. A resolver that has seen our NS
// record asks these addresses instead of those of its delegation, so they must lead here. Pure.

import { isIP, isIPv4 } from 'node:net';
import { type HostPort, isLoopback } from '../common/config/host-port.ts';
import { addressOctets } from '../common/host/address-octets.ts';
import type { HostNetwork } from '../common/host/host-network.ts';

/** They fit into a response of 512 octets. */
const addressesMax = 8;
const linkLocal = /^(?:169\.254\.|fe[89ab])/i;

/** `hostAddress` is the --advertise of an agent in this process; it may be empty, or a name. */
export function ownNameServerAddresses(
  listen: readonly HostPort[],
  network: Pick<HostNetwork, 'addresses' | 'guestAddresses'>,
  hostAddress: string,
): readonly string[] {
  // An NS record cannot name another port.
  const onDnsPort = listen.filter(({ port }) => port === 53);
  const advertised = isIP(hostAddress) === 0 || isLoopback(hostAddress) ? [] : [hostAddress];
  const own = network.addresses().filter((address) => !linkLocal.test(address));
  const served = (onDnsPort.length > 0 ? onDnsPort : listen).flatMap(({ host }) => {
    if (!['', '0.0.0.0', '::'].includes(host)) return host;
    const isServed = (address: string): boolean => host !== '0.0.0.0' || isIPv4(address);
    return advertised.some(isServed) ? advertised : own.filter(isServed);
  });
  const guests = new Set(network.guestAddresses?.());
  const keyOf = (address: string): string | undefined => addressOctets(address)?.toString('hex');
  const outer = new Set([...advertised, ...own.filter((it) => !isLoopback(it) && !guests.has(it))].map(keyOf));
  const reachable = served.filter((address) => outer.has(keyOf(address)));
  return [...new Set(reachable.length > 0 ? reachable : served)].slice(0, addressesMax);
}
