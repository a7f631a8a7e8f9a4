// Turns the values of the option table into the configuration of a node that runs as a proxy
// (`--proxy`). It needs less than a member does.

import type { ProxyMode } from '../../common/port/serve/proxy-mode.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { type BootstrapSource, bootstrapConfig } from '../bootstrap/bootstrap-source.ts';
import { type DiscoveryClientConfig, discoveryClientConfig } from './discovery-client.ts';
import { clientListenUrls, dataDirOf, defaultPeerUrl, listenUrls, sortedUrls } from './server-config.ts';
import type { ServerValues } from './server-options.ts';
import {
  clientTlsConfig,
  type ListenerTlsConfig,
  type ListenUrl,
  type PeerTlsConfig,
  peerTlsConfig,
} from './tls-config.ts';

export interface ProxyModeConfig extends Pick<ProxyMode, 'isReadonly'> {
  readonly dataDir: string;
  readonly listenClients: readonly ListenUrl[];
  readonly listenMetrics: readonly ListenUrl[];
  /** For the URLs of both; undefined without a certificate. */
  readonly clientTls: ListenerTlsConfig | undefined;
  readonly peerTls: PeerTlsConfig;
  /** How the cluster's members are found. */
  readonly source: BootstrapSource;
  readonly refreshMs: number;
  /** Time limit for one question to a member. */
  readonly questionMs: number;
  /** `host:port`; empty for the system's name servers. */
  readonly srvResolver: string;
  readonly discoveryClient: DiscoveryClientConfig;
  /** A proxy records no calls: its cluster does. */
  readonly wantsAuditLog: boolean;
  /** Settings of `rollcall proxy`, as arguments. */
  readonly argv: readonly string[];
}

/** Stands for etcd's "no limit" where the proxy needs one. */
const noLimitMs = 3_600_000;
/** About as long as the system tries to connect. */
const systemDialMs = 120_000;
/** The least that `rollcall proxy` accepts for its write timeout and failure wait. */
const proxyLeastMs = 100;
/** Members answer at once; this is for the way there. */
const questionLeastMs = 2_000;
const questionMostMs = 10_000;

export function proxyModeConfig(values: ServerValues): ProxyModeConfig {
  const listenClients = clientListenUrls(values);
  const listenMetrics = listenUrls('listen-metrics-urls', values.listenMetricsUrls);
  const dataDir = dataDirOf(values);
  const advertisePeerUrls = sortedUrls(values.initialAdvertisePeerUrls ?? [defaultPeerUrl]);
  // Whether the cluster is new does not matter to a proxy.
  const { source } = bootstrapConfig(
    { ...values, initialClusterState: 'new' },
    { name: values.name, advertisePeerUrls },
  );
  return {
    dataDir,
    isReadonly: values.proxy === 'readonly',
    listenClients,
    listenMetrics,
    clientTls: clientTlsConfig(values, dataDir, [...listenClients, ...listenMetrics]),
    peerTls: peerTlsConfig(values, dataDir, []),
    source,
    refreshMs: values.proxyRefreshInterval,
    questionMs: Math.min(Math.max(values.proxyDialTimeout, questionLeastMs), questionMostMs),
    srvResolver: values.discoverySrvResolver,
    discoveryClient: discoveryClientConfig(values),
    wantsAuditLog: values.auditLog !== '',
    argv: proxyArguments(values),
  };
}

function proxyArguments(values: ServerValues): string[] {
  const settings: Readonly<Record<string, string>> = {
    'dial-timeout': formatDuration(values.proxyDialTimeout || systemDialMs),
    'write-timeout': formatDuration(Math.max(values.proxyWriteTimeout || noLimitMs, proxyLeastMs)),
    'read-timeout': formatDuration(values.proxyReadTimeout),
    'failure-wait': formatDuration(Math.max(values.proxyFailureWait, proxyLeastMs)),
    'max-request-bytes': String(Math.max(values.maxRequestBytes, 1024)),
    cors: values.cors.join(','),
    'host-whitelist': values.hostWhitelist.join(','),
    // As in etcd, the certificate for the node's clients is also used towards the members.
    cacert: values.trustedCaFile,
    cert: values.clientCertFile || values.certFile,
    key: values.clientKeyFile || values.keyFile,
  };
  return Object.entries(settings).flatMap(([name, text]) => (text === '' ? [] : [`--${name}=${text}`]));
}
