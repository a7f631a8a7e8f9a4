// A session without `Node` belongs to the Consul agent that is asked. If that agent is on another
// machine, only a TTL ends the session when this host dies. The request is passed on as it is,
// because Consul may no longer know a node with the name of this host. Pure.

import { isLoopback } from '../../common/config/host-port.ts';

/** Whether the body of `session/create`, sent to `consul`, makes a session that may outlive this host. */
export function outlivesHost(body: Buffer, consul: URL): boolean {
  const host = consul.hostname.replace(/^\[|\]$/g, '');
  if (host === 'localhost' || isLoopback(host)) return false;
  try {
    const fields = Object.entries(body.length === 0 ? {} : (JSON.parse(body.toString()) ?? {}));
    return !fields.some(([name, value]) => /^(?:node|ttl)$/i.test(name) && value && value !== '0s');
  } catch {
    // Consul refuses it.
    return false;
  }
}
