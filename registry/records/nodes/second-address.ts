// The address of an instance or a node in the IP family that its main address is not of. Consul's
// tagged addresses have it: `lan_ipv6` beside an IPv4 address, and so on. Pure.

import { isIP } from 'node:net';
import type { Instance } from '../instances/instance.ts';
import type { Node } from './node.ts';

export function secondAddress({ address, lanPlace, taggedAddresses: tagged }: Instance): string | undefined {
  return tagged && inOtherFamily(address, lanPlace !== undefined, (tag) => tagged[tag]?.address);
}

export function secondNodeAddress({ address, external, lanAddress }: Node): string | undefined {
  return inOtherFamily(address, lanAddress !== undefined, (tag) => external?.taggedAddresses?.[tag]);
}

/** `isWan`: the main address is the one for other datacenters (remote-reading.ts). */
function inOtherFamily(main: string, isWan: boolean, tagged: (tag: string) => string | undefined): string | undefined {
  if (isIP(main) === 0) return undefined;
  const family = isIP(main) === 4 ? 6 : 4;
  const address = tagged(`${isWan ? 'wan' : 'lan'}_ipv${family}`) ?? '';
  return isIP(address) === family && !address.includes('%') && !/^[0.:]+$/.test(address) ? address : undefined;
}
