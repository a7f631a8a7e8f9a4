// Asks a DNS server on loopback.

import type { ResolverOptions } from 'node:dns';
import { Resolver } from 'node:dns/promises';

/**
 * One try, so that a lost question shows. Without `maxTimeout`, c-ares ends a try after 5 s,
 * and a restart on a busy machine can take longer.
 */
const patient = { tries: 1, timeout: 30_000, maxTimeout: 30_000 };

export function dnsClient(port: number | string, options: ResolverOptions = patient) {
  const resolver = (): Resolver => {
    const made = new Resolver(options);
    made.setServers([`127.0.0.1:${port}`]);
    return made;
  };
  return {
    resolve4: (name: string) => resolver().resolve4(name),
    resolvePtr: (name: string) => resolver().resolvePtr(name),
    resolveSrv: (name: string) => resolver().resolveSrv(name),
  };
}
