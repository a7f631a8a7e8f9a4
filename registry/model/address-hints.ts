// Where to look for what is registered at an IP address, for reverse DNS on readers that follow a
// part of the registry. The keeper writes an empty key for each node, and for each instance that has
// an address of its own. Readers check the record, so a hint that is outdated does no harm.
//
//     registry/addresses/0a000005/nodes/host-a
//     registry/addresses/0a010007/services/web/host-a~web-1~5euixe16

import { addressesPrefix } from './key-kinds.ts';

/** `address` has 4 or 16 octets. Each key is followed by that of a record, without `prefix`. */
export function hintsPrefix(address: Buffer, prefix: string): string {
  return `${addressesPrefix(prefix)}${address.toString('hex')}/`;
}
