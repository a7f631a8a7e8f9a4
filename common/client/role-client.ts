// Creates the client of a long-lived role (agent, `run`, DNS, proxy) from the settings that they
// share.

import { clientOptions } from '../config/client-options.ts';
import type { OptionValues } from '../config/option.ts';
import type { RoleEnvironment } from '../runtime/role.ts';
import { readClientTls } from '../tls/client-tls.ts';
import { readCredentials } from './auth/read-credentials.ts';
import type { ClientOptions, ClusterClient } from './cluster-client.ts';
import { discoverEndpoints, discoveredServerName } from './endpoints/srv-endpoints.ts';
import { lookupSrv } from './endpoints/srv-lookup.ts';
import { networkClient } from './network-client.ts';

export type RoleClientValues = OptionValues<typeof clientOptions>;

/** Throws UsageError or StartError for invalid settings. The cluster need not be reachable. */
export function createRoleClient(
  values: RoleClientValues,
  { clock, random, log }: RoleEnvironment,
  more: Partial<ClientOptions> = {},
): ClusterClient {
  const { discoverySrv, endpoints } = values;
  const isDiscovered = discoverySrv !== '';
  // Ignore the default endpoint if DNS supplies the endpoints.
  const isDefault = endpoints.join() === clientOptions.endpoints.default;
  const wanted = { ...values, endpoints: isDefault ? [] : endpoints };
  const complain = (line: string): void => log.info(line);
  return networkClient({
    endpoints: isDiscovered ? [] : endpoints,
    ...(isDiscovered
      ? {
          discovery: {
            name: `SRV records of ${discoverySrv}`,
            find: () => discoverEndpoints(wanted, { lookupSrv, complain }),
          },
        }
      : {}),
    tls: readClientTls(values, discoveredServerName(values)),
    credentials: readCredentials(values),
    loginPace: {},
    connectTimeoutMs: values.dialTimeout,
    follow: true,
    clock,
    random,
    log,
    ...more,
  });
}
