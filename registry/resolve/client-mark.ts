// Who a client is, for the choices that must be the same each time: the instances in a DNS answer
// that is cut, and the instance of `--balance source`. Pure.

import { slotMark } from '../records/names/dns-label.ts';

/** Loopback and link-local addresses, which every host has. */
const onEveryHost = /^(?:(?:::ffff:)?(?:127|169\.254)\.|::1$)/;

/** Identifies a client by its address, and by our own host if the address does not. */
export function clientName(address: string, host: string): string {
  return onEveryHost.test(address) ? address + host : address;
}

/** A 32-bit hash of a client's name or address, without the port. */
export function clientMark(address: string): number {
  return slotMark(address);
}
