// Turns the values of the option table into the configuration of a node: fills in defaults that
// depend on one another, and refuses conflicting values with etcd's messages
// (server/embed/config.go, server/config/config.go).

import { isDeepStrictEqual } from 'node:util';
import { formatHostPort, type HostPort, parseHostPort } from '../../common/config/host-port.ts';
import { formatUnixUrl, parseUnixUrl } from '../../common/config/unix-url.ts';
import type { BrowserRules } from '../../common/port/routes/browser-policy.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { formatDuration, parseDuration } from '../../common/runtime/units.ts';
import { chooseProtocols } from '../../common/tls/protocol-choice.ts';
import { type ListenerTlsValues, wantsTls } from '../../common/tls/server-tls.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import type { KeyLayout } from '../../registry/records/layouts/key-layout.ts';
import type { AuditFilesOptions } from '../audit/audit-files.ts';
import { type AuthTokenSettings, parseAuthToken } from '../auth/auth-token-setting.ts';
import { type BootstrapConfig, bootstrapConfig } from '../bootstrap/bootstrap-source.ts';
import type { GivenFlags } from '../bootstrap/ignored-flags.ts';
import { leaseCheckpointEveryMs } from '../lease/lease-expiry.ts';
import type { AutoCompactionPolicy } from '../mvcc/auto-compactor.ts';
import type { NodeSettings } from '../node/core-node-options.ts';
import { type DiscoveryClientConfig, discoveryClientConfig } from './discovery-client.ts';
import type { ServerValues } from './server-options.ts';
import {
  clientTlsConfig,
  type ListenerTlsConfig,
  type ListenUrl,
  type PeerTlsConfig,
  peerTlsConfig,
} from './tls-config.ts';

export interface ServerConfig {
  readonly name: string;
  readonly dataDir: string;
  /** Undefined: within the data directory. */
  readonly walDir: string | undefined;
  /** Passed on to the core node as they are. */
  readonly node: NodeSettings;
  readonly listenClients: readonly ListenUrl[];
  readonly listenPeers: readonly ListenUrl[];
  readonly peerTls: PeerTlsConfig;
  /** Additional addresses that serve only metrics and health. */
  readonly listenMetrics: readonly ListenUrl[];
  /** For the URLs of both; undefined without a certificate. */
  readonly clientTls: ListenerTlsConfig | undefined;
  /** Whether the metrics include how long calls take. */
  readonly callTimes: boolean;
  /** Sorted, without a trailing slash, as etcd stores them. */
  readonly advertisePeerUrls: readonly string[];
  /** How a member without data finds its cluster. */
  readonly bootstrap: BootstrapConfig;
  /** The flags that were set: a member with data warns if it does not agree with them. */
  readonly givenFlags: GivenFlags;
  /** `host:port`; empty for the system's name servers. */
  readonly srvResolver: string;
  readonly discoveryClient: DiscoveryClientConfig;
  readonly forceNewCluster: boolean;
  /** Per client connection; undefined for the limit of the HTTP/2 engine. */
  readonly concurrentStreamsMax: number | undefined;
  /** For each client port. */
  readonly connectionsMax: number;
  readonly browsers: Required<BrowserRules>;
  readonly authToken: AuthTokenSettings;
  readonly bcryptCost: number;
  /** Registries of other systems that the dashboard shows. */
  readonly foreignLayouts: readonly KeyLayout[];
  readonly dashboard: DashboardConfig;
  /** Undefined: no audit log. */
  readonly auditLog: (AuditFilesOptions & { readonly reads: boolean }) | undefined;
}

export interface DashboardConfig {
  readonly listen: readonly ListenUrl[];
  /** Undefined: an https URL shows the certificate of the client port. */
  readonly tls: ListenerTlsValues | undefined;
  readonly sessionTtlMs: number;
}

export const defaultClientUrl = 'http://localhost:2379';
export const defaultPeerUrl = 'http://localhost:2380';
/** etcd's limit (maxElectionMs). */
const electionMsMax = 50_000;
/**
 * etcd keeps all history unless it is configured otherwise, so its disk fills up. A number of
 * revisions has no good default.
 */
const retentionDefaults = { periodic: '1h', revision: '0' } as const;
const quotaBytesDefault = 2 * 1024 ** 3;
const authTokenTtlDefaultMs = 300_000;

export function serverConfig(values: ServerValues): ServerConfig {
  refuseConflicts(values);
  refuseTimings(values.heartbeatInterval, values.electionTimeout);
  if (values.name === '') throw new UsageError('--name: must not be empty');
  const advertisePeerUrls = sortedUrls(values.initialAdvertisePeerUrls ?? [defaultPeerUrl]);
  refuseUnreachable('initial-advertise-peer-urls', advertisePeerUrls);
  const clientUrls = sortedUrls(values.advertiseClientUrls ?? [defaultClientUrl]);
  refuseUnreachable('advertise-client-urls', clientUrls);
  const listenClients = clientListenUrls(values);
  const listenMetrics = listenUrls('listen-metrics-urls', values.listenMetricsUrls);
  const listenPeers = listenUrls('listen-peer-urls', values.listenPeerUrls ?? [defaultPeerUrl]);
  const dataDir = dataDirOf(values);
  const bootstrap = bootstrapConfig(values, { name: values.name, advertisePeerUrls });
  return {
    name: values.name,
    dataDir,
    walDir: values.walDir === '' ? undefined : values.walDir,
    node: {
      clientUrls,
      heartbeatMs: values.heartbeatInterval,
      electionMs: values.electionTimeout,
      txnOpsMax: values.maxTxnOps,
      requestBytesMax: values.maxRequestBytes,
      progressNotifyMs: values.watchProgressNotifyInterval,
      leaseCheckpointMs: leaseCheckpointEveryMs,
      quotaBytes: values.quotaBackendBytes < 0 ? undefined : values.quotaBackendBytes || quotaBytesDefault,
      autoCompaction: autoCompaction(values.autoCompactionMode, values.autoCompactionRetention),
      compactsEarly: values.autoCompactionMode === 'periodic' && isAuto(values.autoCompactionRetention),
      corruptCheckMs: values.corruptCheckTime,
      strictReconfigCheck: values.strictReconfigCheck,
      learnersMax: values.maxLearners,
      clientCertAuth: values.clientCertAuth,
      // As in etcd, no time at all means the default.
      authTokenTtlMs: values.authTokenTtl > 0 ? values.authTokenTtl : authTokenTtlDefaultMs,
      clientLimits: {
        requests: values.maxRequestsPerClient || Number.POSITIVE_INFINITY,
        streams: values.maxStreamsPerClient || Number.POSITIVE_INFINITY,
        watches: values.maxWatchesPerClient || Number.POSITIVE_INFINITY,
        leases: values.maxLeasesPerClient || Number.POSITIVE_INFINITY,
      },
    },
    listenClients,
    listenPeers,
    peerTls: peerTlsConfig(values, dataDir, listenPeers),
    listenMetrics,
    dashboard: dashboardConfig(values),
    clientTls: clientTlsConfig(values, dataDir, [...listenClients, ...listenMetrics]),
    callTimes: values.metrics === 'extensive',
    advertisePeerUrls,
    bootstrap,
    givenFlags: {
      ...(values.initialCluster !== '' && bootstrap.source.kind === 'static'
        ? { initialCluster: bootstrap.source.members }
        : {}),
      ...(advertisePeerUrls.join() === defaultPeerUrl ? {} : { advertisePeerUrls }),
    },
    srvResolver: values.discoverySrvResolver,
    discoveryClient: discoveryClientConfig(values),
    forceNewCluster: values.forceNewCluster,
    concurrentStreamsMax: values.maxConcurrentStreams || undefined,
    connectionsMax: values.maxClientConnections,
    authToken: parseAuthToken(values.authToken),
    bcryptCost: values.bcryptCost,
    foreignLayouts: foreignLayoutsOf(values),
    auditLog:
      values.auditLog === ''
        ? undefined
        : {
            path: values.auditLog,
            fileBytesMax: values.auditLogFileSize,
            filesMax: values.auditLogFiles,
            reads: values.auditLogReads,
          },
    browsers: {
      corsOrigins: values.cors,
      hostWhitelist: values.hostWhitelist,
      ownHosts: clientUrls.map((url) => authorityOf(url).host).filter((host) => host !== ''),
    },
  };
}

export function dataDirOf({ dataDir, name }: Pick<ServerValues, 'dataDir' | 'name'>): string {
  return dataDir === '' ? `${name}.rollcall` : dataDir;
}

function refuseConflicts(values: ServerValues): void {
  if (values.listenClientUrls !== undefined && values.advertiseClientUrls === undefined) {
    throw new UsageError('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
  const lists = ['listenClientUrls', 'listenPeerUrls', 'advertiseClientUrls', 'initialAdvertisePeerUrls'] as const;
  for (const list of lists) {
    if (values[list]?.length === 0) throw new UsageError(`--${flagName(list)}: needs at least one URL`);
  }
}

function flagName(property: string): string {
  return property.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function refuseTimings(heartbeatMs: number, electionMs: number): void {
  if (5 * heartbeatMs > electionMs) {
    throw new UsageError(
      `--election-timeout[${formatDuration(electionMs)}] should be at least as 5 times as ` +
        `--heartbeat-interval[${formatDuration(heartbeatMs)}]`,
    );
  }
  if (electionMs > electionMsMax) {
    throw new UsageError(
      `--election-timeout[${formatDuration(electionMs)}] is too long, and should be set less than ` +
        formatDuration(electionMsMax),
    );
  }
}

/** etcd can serve HTTP on URLs of its own. Here, each URL serves both gRPC and HTTP. */
export function clientListenUrls({ listenClientUrls, listenClientHttpUrls }: ServerValues): ListenUrl[] {
  const urls = listenUrls('listen-client-urls', listenClientUrls ?? [defaultClientUrl]);
  const httpUrls = listenUrls('listen-client-http-urls', listenClientHttpUrls);
  return [...urls, ...httpUrls.filter((url) => !urls.some((other) => isDeepStrictEqual(url, other)))];
}

/**
 * etcd listens on addresses, not names, because a name may resolve differently tomorrow.
 * `localhost` is the only exception.
 */
export function listenUrls(flag: string, urls: readonly string[]): ListenUrl[] {
  return [...new Set(urls.map(normalUrl))].map((url) => {
    const address = authorityOf(url);
    if (address.path !== undefined) return { ...address, secure: isSecure(url) };
    const isAddress = /^[\d.]+$/.test(address.host) ? isIpv4(address.host) : address.host.includes(':');
    if (address.host !== 'localhost' && !isAddress) {
      throw new UsageError(`--${flag}: expected IP in URL for binding (${url})`);
    }
    return { ...address, secure: isSecure(url) };
  });
}

function dashboardConfig(values: ServerValues): DashboardConfig {
  const listen = listenUrls('listen-dashboard-urls', values.listenDashboardUrls);
  const [certFile, keyFile, prefix] = [values.dashboardCertFile, values.dashboardKeyFile, 'dashboard-'];
  const files = { certFile, keyFile, prefix, trustedCaFile: '', clientCertAuth: false };
  const hasOwn = wantsTls(files, prefix);
  const isSecured = listen.some(({ secure }) => secure);
  if (hasOwn && !isSecured)
    throw new UsageError(
      '--dashboard-cert-file: needs an https URL in --listen-dashboard-urls, such as https://0.0.0.0:8443',
    );
  if (isSecured && !hasOwn && values.certFile === '' && !values.autoTls)
    throw new UsageError('--listen-dashboard-urls: an https URL needs --dashboard-cert-file and --dashboard-key-file');
  const tls = hasOwn ? { ...files, protocols: chooseProtocols(values) } : undefined;
  return { listen, tls, sessionTtlMs: values.dashboardSessionTtl };
}

function isSecure(url: string): boolean {
  return /^(https|unixs):/i.test(url);
}

function isIpv4(text: string): boolean {
  return text.split('.').length === 4 && text.split('.').every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256);
}

function refuseUnreachable(flag: string, urls: readonly string[]): void {
  for (const url of urls) {
    const { host, path } = authorityOf(url);
    if (host === '' && path === undefined) {
      throw new UsageError(`--${flag} "${urls.join(',')}" must be "host:port" (unexpected empty host (${url}))`);
    }
  }
}

function authorityOf(url: string): HostPort {
  const unix = parseUnixUrl(url);
  if (typeof unix === 'object') return { host: '', port: 0, path: unix.path };
  return parseHostPort(url.replace(/^[^:]*:\/\//, '').replace(/\/$/, ''))!;
}

/** Sorted and without trailing slashes, because member ids are hashes of them. */
export function sortedUrls(urls: readonly string[]): readonly string[] {
  return [...new Set(urls.map(normalUrl))].sort();
}

function normalUrl(url: string): string {
  const unix = parseUnixUrl(url);
  if (typeof unix === 'object') return formatUnixUrl(unix);
  return `${url.slice(0, url.indexOf(':')).toLowerCase()}://${formatHostPort(authorityOf(url))}`;
}

function isAuto(retention: string | undefined): retention is 'auto' | undefined {
  return retention === undefined || retention === 'auto';
}

/**
 * As in etcd, `periodic` takes a duration or a number of hours, and `revision` a number. 0 disables
 * compaction.
 */
function autoCompaction(mode: 'periodic' | 'revision', given: string | undefined): AutoCompactionPolicy {
  const text = isAuto(given) ? retentionDefaults[mode] : given;
  if (mode === 'revision') {
    const revisions = Number(text);
    if (!/^\d+$/.test(text) || !Number.isSafeInteger(revisions)) {
      throw new UsageError(
        `--auto-compaction-retention: "${text}" is not valid: expected a number of revisions (the mode is revision)`,
      );
    }
    return revisions === 0 ? { mode: 'off' } : { mode, revisions };
  }
  const retentionMs = parseDuration(text, 'h');
  if (retentionMs === undefined || retentionMs < 0) {
    throw new UsageError(
      `--auto-compaction-retention: "${text}" is not valid: expected a duration such as 30m or 10h, or a number of hours`,
    );
  }
  return retentionMs === 0 ? { mode: 'off' } : { mode, retentionMs };
}
