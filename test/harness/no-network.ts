// What tests pass in place of the adapters that connect, send datagrams or look names up. No name exists
// but `localhost`, and nothing listens outside loopback.

import type { LookupFunction } from 'node:net';
import { type Reach, tcpReach } from '../../registry/keeper/tcp-reach.ts';
import type { NameResolver } from '../../server/bootstrap/name-resolver.ts';

function absent(what: string): () => never {
  return () => {
    throw new Error(`this test has no network, but the product has asked for ${what}`);
  };
}

/** Opens no socket at all. Spread it before the options of a test, which may replace some of it. */
export const noNetwork = {
  probes: { reach: async (): Promise<Reach> => 'dead', failsCheck: async (): Promise<boolean> => true },
  frozenProbes: { thawed: async (): Promise<void> => {}, close: (): void => {} },
  lookUpHost: async (): Promise<readonly string[]> => [],
  access: absent('another datacenter'),
  probeFor: absent('the probe of a check'),
  fetchKeys: async (): Promise<never> => absent('the keys of an issuer')(),
};

export const loopbackLookup: LookupFunction = (host, { all }, callback) => {
  const [address, family] = ['127.0.0.1', 4];
  const unknown = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
  process.nextTick(() => {
    if (host !== 'localhost' && host !== address) callback(unknown, '');
    else if (all) callback(null, [{ address, family }]);
    else callback(null, address, family);
  });
};

export const loopbackNames: NameResolver = {
  source: 'loopback',
  addresses: async (host) => (host === 'localhost' ? ['127.0.0.1'] : []),
  hosts: async () => [],
  srv: async () => [],
};

/** Probes the test's own servers. */
export async function loopbackReach(host: string, port: number): Promise<Reach> {
  return /^(127\.[\d.]+|::1|localhost)$/.test(host) ? tcpReach(host, port) : 'dead';
}
