// Adapter: whether a client of the agent's API runs on this machine, behind it, or elsewhere.

import type { IncomingMessage } from 'node:http';
import { isForwarded } from '../../access/acl/operations-sight.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { plainAddress } from '../../common/host/address-octets.ts';
import { hostNetwork, interfaceNetworks } from '../../common/host/host-network.ts';
import { memberTest } from '../../common/host/network.ts';

/** Undefined for a client in the network namespace of the agent. */
export function outerAddress({ socket }: IncomingMessage): string | undefined {
  const peer = plainAddress(socket.remoteAddress ?? '');
  if (peer === '' || isLoopback(peer)) return undefined;
  return hostNetwork.addresses().includes(peer) ? undefined : peer;
}

/**
 * The address of a client that others cannot reach at `hostAddress`, such as a container beside that of the agent.
 * Undefined for one on this machine, and for a container behind another of its interfaces, which publishes its ports.
 */
export function addressElsewhere(request: IncomingMessage, hostAddress: string): string | undefined {
  const peer = outerAddress(request);
  if (peer === undefined || hostAddress === '' || isForwarded(request)) return undefined;
  const inward = interfaceNetworks().filter((networks) => !networks.some((it) => it.startsWith(`${hostAddress}/`)));
  return !isLoopback(hostAddress) && memberTest(inward.flat())(peer) ? undefined : peer;
}
