// With whom a call takes turns (common/runtime/tasks/fair-queue.ts): its client, then its connection, then the
// clients of a proxy. Nothing needs to be trusted for that: a client that claims to be a proxy divides
// only its own turn, and a client of a real proxy cannot change the address that the proxy adds for it.

import { formatHostPort } from '../../config/host-port.ts';
import { peerNetwork } from '../../host/peer-network.ts';
import type { Call } from './call.ts';
import { proxiesMax, proxyClientsName } from './proxy-path.ts';

type Caller = Pick<Call, 'metadata' | 'peer'>;

/** `client` is the name of its user, if it has one. */
export function callerPath(call: Caller, client: string = addressOf(call.peer)): readonly string[] {
  return [client, call.peer, ...proxiedPeers(call).flatMap((peer) => [addressOf(peer), peer])];
}

/** The addresses from which proxies got the call; the first is the one that the nearest proxy has seen. */
export function proxiedPeers({ metadata }: Caller): readonly string[] {
  return (metadata.get(proxyClientsName)?.split(',') ?? []).slice(-proxiesMax).reverse();
}

/** The `peer` of a call over this socket; empty for a Unix socket. */
export function peerName(socket: object): string {
  const { remoteAddress: host, remotePort: port } = socket as { remoteAddress?: string; remotePort: number };
  return host === undefined ? '' : formatHostPort({ host, port });
}

/** `address 10.0.0.7` of `10.0.0.7:41234`. All clients of Unix sockets are one. */
export function addressOf(peer: string): string {
  const host = peer.slice(0, Math.max(0, peer.lastIndexOf(':')));
  return `address ${host.startsWith('[') ? (peerNetwork(host.slice(1, -1)) ?? host) : host}`;
}
