// Which clients may use the recursors: those in certain networks, private ones by default. Anybody
// else could use us to attack third parties with long answers, as with any open resolver.

import { addressOctets, plainAddress } from '../../common/host/address-octets.ts';
import { hasAddress, type Network } from '../../common/host/network.ts';

export const privateNetworks =
  '127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,169.254.0.0/16,100.64.0.0/10,::1,fc00::/7,fe80::/10';

/** `client` is in the form that sockets report. */
export function isInNetworks(client: string, networks: readonly Network[]): boolean {
  const address = addressOctets(plainAddress(client));
  return address !== undefined && networks.some((network) => hasAddress(network, address));
}
