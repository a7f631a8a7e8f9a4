// Whose share of a limit a query uses while it waits. Programs on loopback have one address, so the
// name that they ask for tells them apart as well. Pure.

import { peerNetwork } from '../common/host/peer-network.ts';
import type { Holder } from '../common/runtime/limits/fair-share.ts';
import { shownName } from '../common/runtime/limits/holder-names.ts';
import { labelsOf, type Name } from './wire/name.ts';

/** For any name. A name server that is down delays a whole domain, and operators need see no more. */
export function domainHolder(address: string, name: Name): Holder {
  return [shownName('address', peerNetwork(address)), shownName('domain', labelsOf(name).slice(-2).join('.'))];
}

/** For a name of the registry. */
export function nameHolder(address: string, name: Name): Holder {
  return [shownName('address', peerNetwork(address)), shownName('name', labelsOf(name).join('.'))];
}
