// Where a command finds the agent of its host.

import { type EndpointAddress, parseEndpoint } from '../client/endpoints/endpoint-address.ts';
import { isLoopback } from '../config/host-port.ts';
import { attempt } from '../runtime/attempt.ts';

export const defaultAgent = '127.0.0.1:8500';

/** `variable`: the value of CONSUL_HTTP_ADDR. It may be meant for a Consul elsewhere, which must not get in the way. */
export function ownAgentAt(variable: string): EndpointAddress {
  // It may be empty, or no address.
  const address = attempt(() => parseEndpoint(variable));
  if (address !== undefined && (address.host === 'localhost' || isLoopback(address.host))) return address;
  return parseEndpoint(defaultAgent);
}
