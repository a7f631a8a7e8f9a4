// The port of the responder for health and metrics (`--listen-metrics-urls`, as for a core node).
// Healthy means that it answers from the registry, if only from its last known state.

import { parseHostPort } from '../common/config/host-port.ts';
import { parseUnixUrl } from '../common/config/unix-url.ts';
import type { Logger } from '../common/log.ts';
import { MetricsRegistry } from '../common/operations/metrics.ts';
import { Operations } from '../common/operations/operations-routes.ts';
import { registerProcessMetrics } from '../common/operations/process-metrics.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { UsageError } from '../common/runtime/role.ts';
import { BrowserPolicy } from '../common/serve/browser-policy.ts';
import type { ListenAddress } from '../common/serve/client-port.ts';
import { openOperationsPort } from '../common/serve/operations-port.ts';
import { type ListenerTlsValues, readServerTls, wantsTls } from '../common/tls/server-tls.ts';
import { productVersion } from '../common/version.ts';
import type { CatalogFeed, Freshness } from '../registry/catalog/catalog-feed.ts';
import { registerRegistryMetrics } from '../registry/catalog/registry-metrics.ts';
import { registerDnsMetrics } from './dns-metrics.ts';
import type { DnsStats } from './stats.ts';

export interface MetricsPortOptions {
  readonly values: ListenerTlsValues & { readonly listenMetricsUrls: readonly string[] };
  readonly stats: () => DnsStats;
  readonly feed: Pick<CatalogFeed, 'catalog' | 'freshness' | 'lostForMs'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface MetricsPort {
  readonly addresses: readonly ListenAddress[];
  close(): Promise<void>;
}

const unusable: Readonly<Partial<Record<Freshness, string>>> = {
  loading: 'the registry has not been read yet',
  expired: 'the cluster has been unavailable for too long (--stale-for)',
};

/** Rejects with a UsageError or StartError. Without an address, it opens nothing. */
export async function openMetricsPort({ values, stats, feed, clock, log }: MetricsPortOptions): Promise<MetricsPort> {
  const listen = metricsAddresses(values);
  if (listen.length === 0) return { addresses: [], close: async () => {} };
  const metrics = new MetricsRegistry();
  registerDnsMetrics(metrics, stats, () => feed.freshness);
  registerRegistryMetrics(metrics, feed);
  const stopProcessMetrics = registerProcessMetrics(metrics, clock);
  const health = {
    alarms: () => [],
    hasLeader: () => true,
    isLearner: () => false,
    read() {
      const problem = unusable[feed.freshness];
      if (problem !== undefined) throw new Error(problem);
    },
  };
  const versions = () => ({ etcdserver: '', etcdcluster: '', storage: '', rollcall: productVersion });
  const operations = new Operations({ health, versions, metrics, clock });
  const browsers = new BrowserPolicy({});
  try {
    const port = await openOperationsPort({
      operations,
      browsers,
      listen,
      option: '--listen-metrics-urls',
      clock,
      log,
    });
    return {
      addresses: port.addresses,
      async close() {
        stopProcessMetrics();
        await port.close();
      },
    };
  } catch (error) {
    stopProcessMetrics();
    throw error;
  }
}

function metricsAddresses({ listenMetricsUrls, ...tlsValues }: MetricsPortOptions['values']): ListenAddress[] {
  const tls = wantsTls(tlsValues) ? readServerTls(tlsValues) : undefined;
  return listenMetricsUrls.map((url) => {
    const unix = parseUnixUrl(url);
    const isSecure = typeof unix === 'object' ? unix.secure : /^https:/i.test(url);
    if (isSecure && tls === undefined) {
      throw new UsageError(`--listen-metrics-urls ${url} needs --cert-file and --key-file`);
    }
    const place =
      typeof unix === 'object'
        ? { host: '', port: 0, path: unix.path }
        : parseHostPort(url.replace(/^\w+:\/\//, '').replace(/\/$/, ''))!;
    return isSecure && tls !== undefined ? { ...place, tls } : place;
  });
}
