// Prepares a node that runs as a proxy: opens its part of the data directory and hands everything
// over to the proxy role.

import { ProxyInstead } from '../../common/port/serve/proxy-mode.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { serverNames, systemNames } from '../bootstrap/node-names.ts';
import { planEnvironment } from '../first-start.ts';
import { listenAddress, metricsAddress } from '../listen-address.ts';
import { openListenerTls, openPeerTls } from '../node-tls.ts';
import type { ProxyModeConfig } from '../options/proxy-mode-config.ts';
import { ClusterFile } from './cluster-file.ts';
import { UpstreamSearch } from './upstream-search.ts';

/** `firstPeers`: the peer URLs of the cluster, if this node has just found it full. */
export async function proxyInstead(
  config: ProxyModeConfig,
  environment: RoleEnvironment,
  firstPeers: readonly string[] = [],
): Promise<ProxyInstead> {
  const { srvResolver, clientTls, source, refreshMs, questionMs } = config;
  if (config.wantsAuditLog) {
    environment.log.warn('--audit-log has no effect on a node that runs as a proxy: set it on the members');
  }
  const tls = await openListenerTls(clientTls, environment);
  const names = srvResolver === '' ? systemNames() : await serverNames(srvResolver);
  const { dialer } = await openPeerTls(config.peerTls, names, environment);
  const file = await ClusterFile.open(config.dataDir, environment);
  const search = new AbortController();
  const { discovery, memory } = new UpstreamSearch({
    source,
    file,
    environment: { ...planEnvironment(config, names, environment, dialer), signal: search.signal },
    refreshMs,
    questionMs,
    firstPeers,
  });
  return new ProxyInstead(config.argv, {
    listen: config.listenClients.map((url) => listenAddress(url, tls, environment)),
    option: '--listen-client-urls',
    listenMetrics: config.listenMetrics.map((url) => metricsAddress(url, tls)),
    isReadonly: config.isReadonly === true,
    upstream: { endpoints: [], discovery, memory },
    release: () => {
      search.abort();
      file.close();
    },
  });
}
