// Which clients may use the recursors: those in certain networks, private ones by default. Anybody
// else could use us to attack third parties with long answers, as with any open resolver.

import { addressOctets } from '../../common/host/address-octets.ts';
import { plainAddress } from '../local-clients.ts';

export interface Network {
  /** 4 or 16 octets. */
  readonly address: Buffer;
  readonly bits: number;
}

export const privateNetworks =
  '127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,169.254.0.0/16,100.64.0.0/10,::1,fc00::/7,fe80::/10';

/** `10.0.0.0/8`, `fd00::/8`, `192.0.2.1`; undefined for anything else. */
export function parseNetwork(text: string): Network | undefined {
  const [host = '', bits, ...more] = text.split('/');
  const address = addressOctets(host);
  if (address === undefined || more.length > 0) return undefined;
  const bitsMax = 8 * address.length;
  if (bits === undefined) return { address, bits: bitsMax };
  return /^\d{1,3}$/.test(bits) && Number(bits) <= bitsMax ? { address, bits: Number(bits) } : undefined;
}

/** `client` is in the form that sockets report. */
export function isInNetworks(client: string, networks: readonly Network[]): boolean {
  const address = addressOctets(plainAddress(client));
  return address !== undefined && networks.some((network) => isInNetwork(address, network));
}

export function isInNetwork(client: Buffer, { address, bits }: Network): boolean {
  if (client.length !== address.length) return false;
  const whole = bits >> 3;
  if (client.compare(address, 0, whole, 0, whole) !== 0) return false;
  const mask = 0xff00 >> (bits & 7);
  return whole === address.length || ((client[whole]! ^ address[whole]!) & mask & 0xff) === 0;
}
