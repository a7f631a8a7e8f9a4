// The port of the responder for health and metrics (`--listen-metrics-urls`, as for a core node).
// Healthy means that it answers from the registry, if only from its last known state.

import { parseHostPort } from '../common/config/host-port.ts';
import { parseUnixUrl } from '../common/config/unix-url.ts';
import type { Logger } from '../common/log.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { Operations } from '../common/port/operations/operations-routes.ts';
import { BrowserPolicy } from '../common/port/routes/browser-policy.ts';
import type { ListenAddress } from '../common/port/serve/client-port.ts';
import { openOperationsPort } from '../common/port/serve/operations-port.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { UsageError } from '../common/runtime/role.ts';
import { type ListenerTlsValues, readServerTls, wantsTls } from '../common/tls/server-tls.ts';
import { productVersion } from '../common/version.ts';
import type { Freshness, Source } from '../registry/catalog/source.ts';

export interface MetricsPortOptions {
  readonly values: ListenerTlsValues & { readonly listenMetricsUrls: readonly string[] };
  readonly metrics: MetricsRegistry;
  readonly feed: Pick<Source, 'freshness'>;
  /** See `SharedParts`. */
  readonly isStarting: () => boolean;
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
export async function openMetricsPort(options: MetricsPortOptions): Promise<MetricsPort> {
  const { values, metrics, feed, isStarting, clock, log } = options;
  const listen = metricsAddresses(values);
  if (listen.length === 0) return { addresses: [], close: async () => {} };
  const health = {
    alarms: () => [],
    hasLeader: () => true,
    isLearner: () => false,
    read() {
      const problem = unusable[feed.freshness];
      if (problem !== undefined) throw new Error(problem);
      if (isStarting()) throw new Error('other parts of this host are starting');
    },
  };
  const versions = () => ({ etcdserver: '', etcdcluster: '', storage: '', rollcall: productVersion });
  const operations = new Operations({ health, versions, metrics, clock });
  const browsers = new BrowserPolicy({});
  return openOperationsPort({ operations, browsers, listen, option: '--listen-metrics-urls', clock, log });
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
