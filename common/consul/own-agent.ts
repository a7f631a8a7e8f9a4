// Where a command finds the agent of its host.

import { type EndpointAddress, parseEndpoint } from '../client/endpoint-address.ts';
import { isLoopback } from '../config/host-port.ts';

export const defaultAgent = '127.0.0.1:8500';

/** `variable`: the value of CONSUL_HTTP_ADDR. It may be meant for a Consul elsewhere, which must not get in the way. */
export function ownAgentAt(variable: string): EndpointAddress {
  try {
    const address = parseEndpoint(variable);
    if (address.host === 'localhost' || isLoopback(address.host)) return address;
  } catch {
    // It is empty, or no address.
  }
  return parseEndpoint(defaultAgent);
}
