// Composition root of a sync: gives one copy its source, its access to the cluster, and a port for
// health and metrics.

import { mkdtemp, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { JoinedHost } from '../access/join/joined-host.ts';
import { exchange } from '../access/trust/join-exchange.ts';
import { checkJoinValues, readJoinToken } from '../access/trust/join-options.ts';
import { createRoleClient } from '../common/client/role-client.ts';
import { formatHostPort, parseHostPort } from '../common/config/host-port.ts';
import { MetricsRegistry } from '../common/metrics/metrics.ts';
import { registerProcessMetrics } from '../common/metrics/process-metrics.ts';
import { registerTaskMetrics } from '../common/metrics/task-metrics.ts';
import { Operations } from '../common/port/operations/operations-routes.ts';
import { BrowserPolicy } from '../common/port/routes/browser-policy.ts';
import type { ListenAddress } from '../common/port/serve/client-port.ts';
import { openOperationsPort } from '../common/port/serve/operations-port.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { close } from '../common/runtime/close.ts';
import { collectGarbage } from '../common/runtime/process/collect-garbage.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../common/runtime/role.ts';
import { productVersion } from '../common/version.ts';
import { withFormatGuard } from '../registry/records/format-guard.ts';
import { syncNode } from '../registry/records/names/node-name.ts';
import { syncNameProblem } from '../registry/records/sync/sync-records.ts';
import type { Source } from './source.ts';
import { SyncCopy } from './sync-copy.ts';
import { registerSyncMetrics } from './sync-metrics.ts';
import type { SyncValues } from './sync-options.ts';

const writesPerCollection = 5_000;

/** Throws a UsageError. Opens no file. */
export function checkSyncValues(values: SyncValues): void {
  if (values.clusterName === '') throw new UsageError('--cluster-name: is required, and must differ for each cluster');
  const problem = syncNameProblem('--cluster-name', values.clusterName);
  if (problem !== undefined) throw new UsageError(problem);
  checkJoinValues(values);
  metricsAddresses(values);
}

/** Rejects with a UsageError or StartError. Neither the source nor, unless it joins, the cluster need answer. */
export async function startSync(
  values: SyncValues,
  source: Source,
  environment: RoleEnvironment,
): Promise<RunningRole> {
  const { clock, log } = environment;
  const node = syncNode(values.clusterName);
  const closers = new AsyncDisposableStack();
  let copy: SyncCopy | undefined;
  try {
    const metrics = new MetricsRegistry();
    registerSyncMetrics(metrics, values.clusterName, () => copy);
    closers.defer(registerProcessMetrics(metrics, clock));
    registerTaskMetrics(metrics, environment);
    let joined: JoinedHost | undefined;
    const notReady = (): string | undefined => (copy ? (joined?.refusal ?? copy.notReady) : 'it has not joined yet');
    const operations = operationsOf(metrics, notReady, environment);
    const portOptions = { listen: metricsAddresses(values), option: '--listen-metrics-urls' };
    const port = closers.adopt(
      await openOperationsPort({ ...portOptions, operations, browsers: new BrowserPolicy({}), clock, log }),
      close,
    );
    joined = await joinCluster(values, closers, environment);
    const client = closers.adopt(
      createRoleClient({ ...values, ...joined?.settings }, environment, joined?.clientOptions),
      close,
    );
    const running = new SyncCopy({
      ...environment,
      service: withFormatGuard(closers.adopt(joined, close)?.over(client) ?? client, environment),
      source,
      node,
      name: hostname(),
      keepForSeconds: Math.ceil(values.keepFor / 1000),
      prepareRights: async (services) => joined?.rights.prepare(services),
    });
    copy = running;
    closers.defer(() => running.stop());
    const collector = collectAfterWrites(running, environment);
    closers.defer(() => collector.cancel());
    return {
      addresses: [
        `as ${node}`,
        ...port.addresses.map(({ host, port }) => `metrics http://${formatHostPort({ host, port })}`),
      ],
      failed: new Promise(() => {}),
      stop: () => closers.disposeAsync(),
    };
  } catch (error) {
    await closers.disposeAsync();
    throw error;
  }
}

/** The buffers of a bulk write grow old while they wait for the cluster, and V8 lets 30 MB of them pile up. */
function collectAfterWrites({ counters }: SyncCopy, { clock }: RoleEnvironment): Timer {
  let collectedAt = 0;
  return clock.every(500, () => {
    if (counters.writes - collectedAt < writesPerCollection) return;
    collectedAt = counters.writes;
    void collectGarbage();
  });
}

/** Undefined without a token. A copy keeps nothing: it gets a certificate at each start. */
async function joinCluster(
  values: SyncValues,
  closers: AsyncDisposableStack,
  environment: RoleEnvironment,
): Promise<JoinedHost | undefined> {
  const token = readJoinToken(values, { hasJoined: false });
  if (token === undefined) return undefined;
  if (token.sync === undefined) {
    const command = `rollcall join-token create --sync ${values.clusterName}`;
    throw new UsageError(`--join: this token is for machines; a sync needs one of "${command}"`);
  }
  const dataDir = await mkdtemp(join(tmpdir(), 'rollcall-sync-'));
  closers.defer(() => rm(dataDir, { recursive: true, force: true }));
  return JoinedHost.open({
    ...environment,
    exchange,
    values: { ...values, dataDir },
    node: syncNode(values.clusterName),
  });
}

function operationsOf(
  metrics: MetricsRegistry,
  notReady: () => string | undefined,
  { clock }: RoleEnvironment,
): Operations {
  const health = {
    alarms: () => [],
    hasLeader: () => true,
    isLearner: () => false,
    // /livez reads locally. A restart would help with none of these reasons.
    read(isLocal: boolean): void {
      const reason = isLocal ? undefined : notReady();
      if (reason !== undefined) throw new Error(reason);
    },
  };
  const versions = () => ({ etcdserver: '', etcdcluster: '', storage: '', rollcall: productVersion });
  return new Operations({ health, versions, metrics, clock });
}

function metricsAddresses({ listenMetricsUrls }: SyncValues): readonly ListenAddress[] {
  return listenMetricsUrls.map((url) => {
    const place = parseHostPort(/^http:\/\/([^/]+)\/?$/i.exec(url)?.[1] ?? '');
    if (place === undefined) throw new UsageError(`--listen-metrics-urls ${url}: expected http://HOST:PORT`);
    return place;
  });
}
