// How a node without a cluster connects to the cluster that serves discovery (v3 protocol), with
// etcd's --discovery-* flags.

import { readCredentials } from '../../common/client/auth/read-credentials.ts';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { networkClient } from '../../common/client/network-client.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { type ClientTlsValues, readClientTls } from '../../common/tls/client-tls.ts';
import type { ServerValues } from './server-options.ts';

export interface DiscoveryClientConfig {
  readonly requestTimeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly tls: ClientTlsValues;
  /** Whether endpoints without a scheme use TLS even if no file is given. */
  readonly prefersTls: boolean;
  readonly user: string;
  readonly password: string;
}

export function discoveryClientConfig(values: ServerValues): DiscoveryClientConfig {
  return {
    requestTimeoutMs: values.discoveryRequestTimeout,
    connectTimeoutMs: values.discoveryDialTimeout,
    tls: {
      cacert: values.discoveryCacert,
      cert: values.discoveryCert,
      key: values.discoveryKey,
      insecureSkipTlsVerify: values.discoveryInsecureSkipTlsVerify,
    },
    prefersTls: !values.discoveryInsecureTransport,
    user: values.discoveryUser,
    password: values.discoveryPassword,
  };
}

/** Throws UsageError or StartError for invalid settings. The cluster need not be reachable. */
export function createDiscoveryClient(
  { connectTimeoutMs, tls, prefersTls, user, password }: DiscoveryClientConfig,
  endpoints: readonly string[],
  { clock, random, log }: RoleEnvironment,
): ClusterClient {
  const prefix = 'discovery-';
  return networkClient({
    endpoints,
    tls: readClientTls(tls, { isAsked: prefersTls, prefix }),
    credentials: readCredentials({ user, password, passwordFile: '' }, prefix),
    connectTimeoutMs,
    clock,
    random,
    log,
  });
}
