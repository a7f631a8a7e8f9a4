// Gives the parts of a host one cluster client, one registry and one set of metrics, and starts them.
// Beside other parts, the proxy forwards calls over connections of its own.

import { type AclValues, readDefaultSecrets } from '../access/acl/acl-options.ts';
import { HostAcls } from '../access/acl/host-acls.ts';
import { audienceOf } from '../access/acl/operations-sight.ts';
import type { JoinedAccess } from '../access/join/joined-host.ts';
import { remoteAccess } from '../access/trust/remote-access.ts';
import type { ClientOptions, ClusterClient } from '../common/client/cluster-client.ts';
import { MemberNews } from '../common/client/endpoints/member-news.ts';
import { createRoleClient, type RoleClientValues } from '../common/client/role-client.ts';
import { readUserText } from '../common/files/user-file.ts';
import { registerLimitMetric } from '../common/metrics/limit-metrics.ts';
import { MetricsRegistry } from '../common/metrics/metrics.ts';
import { memoryInUse, registerProcessMetrics } from '../common/metrics/process-metrics.ts';
import { registerTaskMetrics } from '../common/metrics/task-metrics.ts';
import { processDescriptors } from '../common/port/listener/descriptor-limit.ts';
import { close } from '../common/runtime/close.ts';
import { readBootId } from '../common/runtime/disk/boot-id.ts';
import { claimHostDirectory } from '../common/runtime/disk/data-format.ts';
import { realDisk } from '../common/runtime/disk/real-disk.ts';
import { collectGarbage } from '../common/runtime/process/collect-garbage.ts';
import type { RoleEnvironment, RunningRole, StopSignal } from '../common/runtime/role.ts';
import type { PreparedRole } from '../network/host-parts.ts';
import type { HostIntentions } from '../network/intentions/host-intentions.ts';
import { standingOf } from '../network/virtual/name-standing.ts';
import {
  claimSetup,
  disclaimSetup,
  hasBridge,
  openLedger,
  prepareLedger,
  readLinks,
  readRoutes,
} from '../network/virtual/network-tools.ts';
import type { VirtualRange } from '../network/virtual/range.ts';
import { VirtualAddresses } from '../network/virtual/virtual-addresses.ts';
import { type RegistryValues, withSlash } from '../registry/catalog/registry-options.ts';
import type { RawProbes } from '../registry/create-keeper.ts';
import { registerHealthMetrics } from '../registry/health-counter.ts';
import { HostRegistry } from '../registry/host-registry.ts';
import { failsCheck } from '../registry/keeper/repeat-check.ts';
import { probePort } from '../registry/keeper/tcp-reach.ts';
import { MemberAnnouncements } from '../registry/member-announcements.ts';
import { withFormatGuard } from '../registry/records/format-guard.ts';
import { registerRegistryMetrics } from '../registry/resolve/registry-metrics.ts';
import { registerSiteMetrics } from '../registry/resolve/site-metrics.ts';
import type { AccessTo } from '../registry/sites/site-access.ts';
import { homeOf } from '../registry/sites/site-options.ts';
import { registerVacancyMetric } from '../registry/usage/vacancy-metric.ts';

/** The second client gets the same announcements, and the first one checks them every minute. */
const upstreamMembersMs = 3_600_000;

export interface HostProcess extends RoleEnvironment {
  readonly values: RoleClientValues & RegistryValues & Partial<AclValues>;
  /** In the order in which they start and stop. What they add to `closers` is closed last. */
  readonly roles: readonly ((closers: AsyncDisposableStack) => PreparedRole | Promise<PreparedRole>)[];
  /** For a host that has joined: keeps its certificate and its rights up to date. */
  readonly joined?: JoinedProcess | undefined;
  /** Only a process with a DNS responder and a proxy can have one. */
  readonly virtualRange?: VirtualRange | undefined;
  /** Where the DNS responder of such a process listens. */
  readonly dnsPlace?: string;
  /** Only a joined host with an agent has it. */
  readonly openIntentions?: ((service: ClusterClient, registry: HostRegistry) => Promise<HostIntentions>) | undefined;
}

interface JoinedProcess extends JoinedAccess {
  readonly clientOptions: Partial<ClientOptions>;
  over(client: ClusterClient): ClusterClient;
  close(): Promise<void>;
}

/** Clients would wait too long for the collection of a larger heap. */
const collectedHeapBytesMax = 64 * 1024 * 1024;

/** If one role cannot start, the others are stopped. */
export async function startParts({
  roles,
  joined,
  virtualRange: range,
  dnsPlace = '',
  openIntentions,
  ...options
}: HostProcess): Promise<RunningRole> {
  const { clock, log, values } = options;
  const closers = new AsyncDisposableStack();
  const running: RunningRole[] = [];
  let acls: HostAcls | undefined;
  const stop = async (signal?: StopSignal): Promise<void> => {
    for (const role of running) await role.stop(signal);
    await closers.disposeAsync();
  };
  try {
    if (values.dataDir !== '') await claimHostDirectory(values.dataDir, log);
    const files = {
      dataDir: values.dataDir,
      disk: realDisk,
      machine: {
        claim: claimSetup,
        disclaim: disclaimSetup,
        hasBridge,
        openLedger,
        prepareLedger,
        readLinks,
        readRoutes,
      },
    };
    const virtual = closers.adopt(
      range && (await VirtualAddresses.open({ ...options, ...files, dnsPlace, range })),
      close,
    );
    const prepared: PreparedRole[] = [];
    for (const prepare of roles) prepared.push(await prepare(closers));
    const news = new MemberNews();
    const prefix = withSlash(values.prefix);
    const clientOptions = Object.assign(
      { news, ...joined?.clientOptions },
      ...prepared.map((role) => role.clientOptions),
    );
    const own = closers.adopt(createRoleClient(values, options, clientOptions), close);
    const needsSecond = prepared.length > 1 && prepared.some((role) => role.forwardsCalls === true);
    const upstream = needsSecond
      ? closers.adopt(
          createRoleClient(
            values,
            { ...options, log: log.child({ role: 'proxy' }) },
            upstreamOptions(clientOptions, own),
          ),
          close,
        )
      : own;
    const guarded = withFormatGuard(closers.adopt(joined, close)?.over(own) ?? own, { ...options, prefix });
    const { reporter } = prepared[0]!;
    const usesRegistry = prepared.some((role) => role.usesRegistry ?? true);
    // A proxy enforces none, but its metrics and its status name services.
    const enforcesAcls = prepared.some((role) => role.enforcesAcls);
    if (enforcesAcls || usesRegistry) {
      acls = closers.adopt(
        new HostAcls({
          ...options,
          reporter,
          service: guarded,
          datacenter: homeOf(values).datacenter,
          dataDir: values.dataDir,
          disk: realDisk,
          readDefaults: () => readDefaultSecrets(values),
          reportsUse: enforcesAcls,
          forwardsToConsul: prepared.some((role) => role.forwardsToConsul),
        }),
        close,
      );
      await acls.rules.start();
    }
    const client = enforcesAcls ? acls!.rules.before(guarded) : guarded;
    const access: AccessTo = (it) => remoteAccess(it, { directory: values.datacenterDir, readFile: readUserText });
    const probes: RawProbes = { reach: probePort, failsCheck: (address, check) => failsCheck(address, check, clock) };
    const registry = closers.adopt(new HostRegistry({ ...options, reporter, service: client, access, probes }), close);
    const keptRecord = await registry.directClients.recall({ disk: realDisk, bootId: readBootId() });
    if (keptRecord !== undefined) registry.status.inheritRecord(keptRecord)();
    if (virtual) virtual.standingOf = (name) => standingOf(registry, name);
    const intentions = closers.adopt(await openIntentions?.(client, registry), close);
    const metrics = new MetricsRegistry();
    if (acls) metrics.audience = audienceOf(acls, () => registry.home.catalog);
    if (usesRegistry) registerRegistryMetrics(metrics, registry.home);
    if (usesRegistry) registerSiteMetrics(metrics, registry.resolver);
    registerVacancyMetric(metrics, () => registry.vacant);
    registerHealthMetrics(metrics, () => registry.healthCounts());
    closers.defer(registerProcessMetrics(metrics, clock));
    registerTaskMetrics(metrics, options);
    closers.defer(options.limitList?.add(processDescriptors) ?? (() => {}));
    registerLimitMetric(metrics, options);
    const isStarting = (): boolean => prepared.length > 1 && running.length < prepared.length;
    const parts = {
      upstream: needsSecond ? reportingAs(own, upstream) : own,
      isUpstreamSeparate: needsSecond,
      client,
      registry,
      acls,
      metrics,
      news,
      isStarting,
      joined,
      virtual,
      intentions,
    };
    for (const role of prepared) role.beforeStart?.(parts);
    for (const role of prepared) running.push(await role.start(parts));
    intentions?.start();
    registry.directClients.start();
    if (usesRegistry) {
      registry.campaign();
      registry.reportUsage();
      const isKeeper = (): boolean => registry.isKeeper;
      closers.adopt(new MemberAnnouncements({ ...options, service: client, prefix, news, isKeeper }), close);
    }
  } catch (error) {
    // As for a restart: what the last process has registered stays.
    await stop('SIGTERM');
    throw error;
  }
  let stopping: Promise<void> | undefined;
  // After the last role, whose start would grow the young generation again. The start does not wait
  // for it: the proxy has its connections already, and a signal must lead to `stop`.
  const collects = running.length > 1 && memoryInUse().heapBytes <= collectedHeapBytesMax;
  return {
    ...(collects ? { readiness: { reached: collectGarbage(), waitsFor: 'a garbage collection' } } : {}),
    addresses: running.flatMap(({ addresses }) => addresses),
    routes: Object.assign({}, ...running.map(({ routes }) => routes)),
    failed: Promise.race(running.map(({ failed }) => failed)),
    stop(signal) {
      stopping ??= stop(signal);
      return stopping;
    },
    async reload() {
      await Promise.all(running.map((role) => role.reload?.()));
      acls?.reload();
    },
  };
}

/** Only one client of a process saves the members of the cluster. */
function upstreamOptions(options: Partial<ClientOptions>, own: ClusterClient): Partial<ClientOptions> {
  const { memory } = options;
  // It connects at its first use, when the members of the settings may all have been replaced.
  const find = async (): Promise<readonly string[]> => own.endpointStatus().map(({ endpoint }) => endpoint);
  const found = own.endpoints.length === 0 ? {} : { discovery: { name: 'the members that this host knows', find } };
  const quiet = { ...options, ...found, announcedPeriodMs: upstreamMembersMs, onCallEnd: undefined };
  return memory === undefined ? quiet : { ...quiet, memory: { last: memory.last, save: () => {} } };
}

/** Until `unused` has connected, only `used` knows which endpoints work. */
function reportingAs(used: ClusterClient, unused: ClusterClient): ClusterClient {
  const hasConnected = (): boolean => unused.endpointStatus().some(({ state }) => state !== 'idle');
  return { ...unused, endpointStatus: () => (hasConnected() ? unused : used).endpointStatus() };
}
