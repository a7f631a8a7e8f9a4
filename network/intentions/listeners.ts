// What the sockets of a machine say about its guarded ports: whose they are, and whether they take UDP. Pure.

import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';

export interface Listener extends Endpoint {
  readonly user: number;
  readonly isUdp: boolean;
  /** The inode of a socket of root. */
  readonly socket?: number | undefined;
  /** The user who accepts its connections, if that is known (port-owners.ts). */
  readonly server?: number | undefined;
}

/** The user whose socket gets the TCP connections to this place. If no socket does, that of any at the port. */
export function ownerAt(listeners: readonly Listener[], { address, port }: Endpoint): number | undefined {
  const candidates = listeners.filter((it) => it.port === port && !it.isUdp);
  const order = address.includes(':') ? [address, '::'] : [address, '0.0.0.0', '::'];
  const [first = candidates[0]] = order.flatMap((bound) => candidates.filter((it) => it.address === bound));
  return first?.server ?? first?.user;
}

/** Without any socket, NAT may lead both protocols to a container. */
export function isTcpOnly(listeners: readonly Listener[], port: number): boolean {
  const atPort = listeners.filter((it) => it.port === port);
  const owners = atPort.flatMap(({ isUdp, user }) => (isUdp ? [] : user));
  return owners.length > 0 && !atPort.some(({ isUdp, user }) => isUdp && owners.includes(user));
}
