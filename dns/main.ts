// Composition root of `rollcall dns`: connects the client, the catalog, the responder and the
// listeners. The role is ready when it listens; until it has data, it answers SERVFAIL. After a
// restart under systemd, queries may already be waiting, so it reads the registry first. It also
// does that if it may have a copy of the registry, because then it has data soon in any case.

import { isIPv4 } from 'node:net';
import { availableParallelism, hostname } from 'node:os';
import { createRoleClient } from '../common/client/role-client.ts';
import { formatHostPort } from '../common/config/host-port.ts';
import { hostNetwork } from '../common/host/host-network.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import { hasInherited } from '../common/listener/kept-sockets.ts';
import type { Logger } from '../common/log.ts';
import { claimHostDirectory } from '../common/runtime/data-format.ts';
import { seededRandom } from '../common/runtime/random.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';
import { urlOf } from '../common/serve/client-port.ts';
import { readServerTls } from '../common/tls/server-tls.ts';
import { Catalog, type UnreadableEntry } from '../registry/catalog/catalog.ts';
import { CatalogFeed, type Freshness } from '../registry/catalog/catalog-feed.ts';
import { HostAddresses } from '../registry/catalog/host-addresses.ts';
import { ReaderPresence } from '../registry/catalog/reader-presence.ts';
import { openRegistryCopy, type RegistryCopyOptions } from '../registry/catalog/registry-copy.ts';
import { withSlash } from '../registry/catalog/registry-options.ts';
import { createKeeper } from '../registry/create-keeper.ts';
import { withFormatGuard } from '../registry/model/format-guard.ts';
import { ownNodeName } from '../registry/model/own-node-name.ts';
import { outdatedMsMax } from './answer-cache.ts';
import { BootstrapNames } from './bootstrap.ts';
import { loadDatagramBatches } from './datagram-batches.ts';
import { forwardingText } from './forwarding.ts';
import { openListeners } from './listeners.ts';
import { LocalClients } from './local-clients.ts';
import { memberFeed } from './member-feed.ts';
import { openMetricsPort } from './metrics-port.ts';
import { nameFromText } from './name.ts';
import { type DnsSettings, type DnsValues, readSettings, refuseOwnAddress } from './options.ts';
import { exchange } from './recursion/exchange.ts';
import { Forwarder } from './recursion/forwarder.ts';
import { withRecursors } from './recursion/host-lookup.ts';
import { Recursor } from './recursion/recursor.ts';
import { Responder } from './responder.ts';
import { createStats, type DnsStats } from './stats.ts';
import { AnsweringThreads, startThread } from './threads/answering-threads.ts';
import { dotAlpn, type TlsSecurity } from './tls-listener.ts';
import { zoneOf } from './zone.ts';

export { options, readSettings as check } from './options.ts';

/**
 * How long the role waits for the registry before it listens. Queries may be waiting since a
 * restart; resolvers give up after five seconds, and some of that is over.
 */
const registryMsMax = 2_000;

export interface RunningDns extends RunningRole {
  readonly stats: DnsStats;
  readonly freshness: Freshness;
  readonly catalog: Catalog;
}

/** `--print-forwarding` */
export function print(values: DnsValues): string | undefined {
  const { printForwarding } = values;
  return printForwarding === undefined ? undefined : forwardingText(printForwarding, readSettings(values));
}

/** Starts the role with a cluster on the network. */
export async function start(values: DnsValues, environment: RoleEnvironment): Promise<RunningDns> {
  if (values.dataDir !== '') await claimHostDirectory(values.dataDir, environment.log);
  const guard = { ...environment, prefix: withSlash(values.prefix) };
  const client = withFormatGuard(createRoleClient(values, environment), guard);
  try {
    return await startOn(client, values, environment, () => client.close());
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Starts the role with any `Service`, for example an embedded core node. `close` runs last when the
 * role stops.
 */
export async function startOn(
  service: RegistryCopyOptions['service'],
  values: DnsValues,
  { clock, random, log }: RoleEnvironment,
  close: () => Promise<void> = async () => {},
): Promise<RunningDns> {
  const settings = readSettings(values);
  const { listen, zone, layouts, bootstrap: fixedMembers } = settings;
  refuseOwnAddress(settings, hostNetwork.addresses());
  const stats = createStats();
  const catalog = new Catalog(layouts, ({ key, problem, modRevision }: UnreadableEntry) => {
    stats.unreadableValues++;
    log.warn('cannot read a registry value; omitting it from answers', { key, problem, modRevision });
  });
  const bootstrap = new BootstrapNames(fixedMembers);
  const isOwn = (host: string) => zoneOf(zone, nameFromText(host)) !== undefined;
  const forwarder = createForwarder(settings, values.staleFor, { clock, random, log }, stats);
  const lookup =
    forwarder === undefined ? lookUpHost : withRecursors(lookUpHost, (asked) => forwarder.askUncached(asked));
  const hosts = new HostAddresses({ isOwn, lookup, clock, log });
  let threads: AnsweringThreads | undefined;
  let registryWasRead = (): void => {};
  const registryRead = new Promise<void>((resolve) => {
    registryWasRead = resolve;
  });
  const name = `dns on ${ownNodeName()}`;
  const prefix = withSlash(values.prefix);
  const keeper = createKeeper({ service, clock, random, log, name, prefix });
  // Costly answers may be sent for a moment after a change.
  const ttlSeconds = Math.floor(values.ttl / 1000) + outdatedMsMax / 1000;
  const revision = (): number => catalog.revision;
  const presence = new ReaderPresence({ service, clock, random, log, name, prefix, ttlSeconds, revision });
  const copy = await openRegistryCopy({ service, values, clock, log });
  const feed = new CatalogFeed({
    service,
    catalog,
    copy,
    keeper,
    presence,
    hosts,
    staleForMs: values.staleFor,
    onChange: () => {
      threads?.update();
      if (feed.freshness !== 'loading') registryWasRead();
    },
    clock,
    random,
    log,
  });
  const members = memberFeed({ service, bootstrap, clock, log });
  const view = {
    zone,
    catalog,
    bootstrap,
    hosts,
    get freshness(): Freshness {
      return feed.freshness;
    },
  };
  // Rotating answers needs many random numbers that need not be secret, so a cheap generator with a
  // random seed is sufficient.
  const orders = seededRandom(random.below(2 ** 31));
  const localClients = new LocalClients(clock, () => hostNetwork.addresses());
  const responder = new Responder({
    view,
    clock,
    random: orders,
    stats,
    udpOctetsMax: values.udpSize,
    isLocal: (address) => localClients.has(address),
    // Cloned machines share a name, and hosts in separate networks may share an address.
    host: [hostname(), ...hostNetwork.addresses().filter(isIPv4).toSorted()].join(' '),
    forwarder,
  });
  const tcpLimits = { connectionsMax: values.tcpConnections, idleMs: values.tcpIdle };
  const security = readSecurity(values, settings, { clock, log });
  const batches = await loadDatagramBatches();
  const threadsMax = threadsMaxOf(values, batches !== undefined, log);
  const metricsPort = await openMetricsPort({
    values,
    stats: () => threads?.stats ?? stats,
    feed,
    clock,
    log,
  });
  feed.start();
  keeper.start();
  presence.start();
  members.start();
  forwarder?.start();
  if (hasInherited() || copy !== undefined) {
    const timer = clock.after(registryMsMax, registryWasRead);
    await registryRead;
    timer.cancel();
  }
  const listeners = await openListeners([...listen, ...settings.tlsListen], {
    responder,
    stats,
    tcpLimits,
    batches,
    isShared: threadsMax > 1,
    own: { clock, read: () => hostNetwork.addresses() },
    security,
  }).catch(async (error) => {
    await Promise.all([metricsPort.close(), closeFeeds()]);
    throw error;
  });
  if (threadsMax > 1) {
    threads = new AnsweringThreads({
      threadsMax,
      addresses: listeners.flatMap(({ address }) => (address.isSecure === true ? [] : [address])),
      udpOctetsMax: values.udpSize,
      isRecursive: forwarder !== undefined,
      responder,
      stats,
      freshness: () => feed.freshness,
      isBusy: busyMeter(),
      startThread,
      clock,
      random,
      log,
    });
  }
  let stopped: Promise<void> | undefined;
  return {
    addresses: [
      ...listeners.map(
        ({ address }) => `dns${address.isSecure === true ? ' over TLS' : ''} ${formatHostPort(address)}`,
      ),
      ...metricsPort.addresses.map((address) => `metrics ${urlOf(address)}`),
    ],
    failed: new Promise(() => {}),
    get stats() {
      return threads?.stats ?? stats;
    },
    catalog,
    get freshness() {
      return feed.freshness;
    },
    stop() {
      stopped ??= stopAll();
      return stopped;
    },
  };

  async function stopAll(): Promise<void> {
    // Without the cluster this takes seconds, so queries are still answered.
    await Promise.all([copy?.close(), leave()]);
    await Promise.all([metricsPort.close(), threads?.stop(), ...listeners.map((listener) => listener.stop())]);
    await closeFeeds();
    await close();
  }

  /** Tells the cluster that this process ends. */
  async function leave(): Promise<void> {
    await Promise.all([keeper.close(), presence.close()]);
  }

  async function closeFeeds(): Promise<void> {
    await leave();
    feed.close();
    members.close();
    forwarder?.close();
    hosts.close();
  }
}

/** Four threads answer more queries than a host can have, so the default goes no further. */
const defaultThreadsMax = 4;

/** Sockets can share a port only if datagram-batches.ts has bound them. */
function threadsMaxOf({ workers }: DnsValues, canShare: boolean, log: Logger): number {
  if (canShare) return workers === 0 ? Math.min(availableParallelism(), defaultThreadsMax) : workers;
  if (workers > 1) log.warn('--workers needs Linux and the package koffi: one thread answers all queries');
  return 1;
}

/** Whether this thread was busy for most of the time since the last call. */
function busyMeter(): () => boolean {
  let last = performance.eventLoopUtilization();
  return () => {
    const before = last;
    last = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(last, before).utilization > 0.75;
  };
}

function createForwarder(
  { recursors: addresses, recursorClients: clients }: DnsSettings,
  staleForMs: number,
  { clock, random, log }: RoleEnvironment,
  stats: DnsStats,
): Forwarder | undefined {
  if (addresses.length === 0) return undefined;
  const recursors = addresses.map((address) => new Recursor(address, log));
  return new Forwarder({ recursors, exchange, clock, random, stats, clients, staleForMs });
}

function readSecurity(
  values: DnsValues,
  { tlsListen }: DnsSettings,
  environment: Pick<RoleEnvironment, 'clock' | 'log'>,
): TlsSecurity | undefined {
  if (tlsListen.length === 0) return undefined;
  return { tls: readServerTls({ ...values, alpn: [dotAlpn] }), ...environment };
}
