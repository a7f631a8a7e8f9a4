// Which ports of an instance speak HTTP, as its checks show. Such a port has the protocol `http`,
// unless the registration or the service's rule names another (`protocolOf`). Pure.
//
// Example: an instance at 10.0.0.5 has the ports 8080 and 9090, and checks of http://10.0.0.5:8080/,
// https://10.0.0.5:9090/ and http://10.0.0.6:9090/ -> [8080].

import { isLoopback } from '../../common/config/host-port.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { type HttpPorts, httpPorts } from '../../registry/records/instances/named-ports.ts';

export interface CheckedInstance extends Pick<Instance, 'address' | 'port' | 'ports' | 'meta' | 'httpPorts'> {
  /** Those of its HTTP checks. A path refers to its default port. */
  readonly urls: readonly string[];
  /** The node's name, if the checks run on the machine of the instance. That name and loopback then lead to it. */
  readonly localNode?: string | undefined;
}

/** The result includes `httpPorts`, which come from checks that run elsewhere or were lost. */
export function checkedHttpPorts(instance: CheckedInstance): HttpPorts {
  const { meta, port, ports = [], urls } = instance;
  // Consul's formats have no other place for a protocol.
  if ((meta.protocol || 'http').toLowerCase() !== 'http') return {};
  const checked = new Set([...(instance.httpPorts ?? []), ...urls.map((url) => ownPortIn(url, instance))]);
  const own = new Set([port, ...ports.map((each) => each.port)]);
  return httpPorts({ httpPorts: [...own].filter((each) => checked.has(each)) });
}

function ownPortIn(text: string, { address, localNode, port }: CheckedInstance): number | undefined {
  if (text.startsWith('/')) return port;
  const url = URL.parse(text);
  if (url?.protocol !== 'http:') return undefined;
  const host = plainHost(url.hostname);
  const isLocal = localNode !== undefined && (isThisMachine(host) || host === localNode.toLowerCase());
  return isLocal || host === plainHost(address) ? Number(url.port || 80) : undefined;
}

/** Whether a connection to this host ends on the machine on which it began. */
export function isThisMachine(host: string): boolean {
  return ['localhost', '0.0.0.0', '::'].includes(host) || isLoopback(host);
}

function plainHost(host: string): string {
  return host.toLowerCase().replace(/^\[|[\].]$/g, '');
}
