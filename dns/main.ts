// Composition root of the DNS responder: connects the client, the catalog, the responder and the
// listeners. The role is ready when it listens; until it has data, it answers SERVFAIL. After a
// restart under systemd, queries may already be waiting, so it reads the registry first. It also
// does that if it may have a copy of the registry, because then it has data soon in any case.

import { isIPv4 } from 'node:net';
import { availableParallelism, hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import { formatHostPort, isLoopback } from '../common/config/host-port.ts';
import { hostNetwork } from '../common/host/host-network.ts';
import { lookUpHost } from '../common/host/look-up-host.ts';
import type { Logger } from '../common/log.ts';
import { processDescriptors, withinDescriptors } from '../common/port/listener/descriptor-limit.ts';
import { hasInherited } from '../common/port/listener/kept-sockets.ts';
import { urlOf } from '../common/port/serve/client-port.ts';
import { seededRandom } from '../common/runtime/random.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';
import { readServerTls } from '../common/tls/server-tls.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { PreparedRole, SharedParts } from '../network/host-parts.ts';
import type { Freshness } from '../registry/catalog/source.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';
import { HostAddresses } from '../registry/resolve/host-addresses.ts';
import { registerDnsMetrics } from './dns-metrics.ts';
import { addressesFor, forwardingText } from './forwarding.ts';
import { loadDatagramBatches } from './listen/datagram-batches.ts';
import { openListeners } from './listen/listeners.ts';
import { LocalClients } from './listen/local-clients.ts';
import { dotAlpn, type TlsSecurity } from './listen/tls-listener.ts';
import { memberFeed } from './member-feed.ts';
import { openMetricsPort } from './metrics-port.ts';
import { ownNameServerAddresses } from './name-server.ts';
import { neighborOf } from './neighbor.ts';
import { type DnsSettings, type DnsValues, readSettings, refuseOwnAddress } from './options.ts';
import { exchange } from './recursion/exchange.ts';
import { Forwarder } from './recursion/forwarder.ts';
import { withRecursors } from './recursion/host-lookup.ts';
import { Recursor } from './recursion/recursor.ts';
import { outdatedMsMax } from './respond/answer-cache.ts';
import { Responder } from './respond/responder.ts';
import { createStats, type DnsStats } from './stats.ts';
import { AnsweringThreads, startThread } from './threads/answering-threads.ts';
import { busyMeter } from './threads/busy-meter.ts';
import { nameFromText } from './wire/name.ts';
import { BootstrapNames } from './zone/bootstrap.ts';
import { DnsRights } from './zone/dns-rights.ts';
import { zoneOf } from './zone/zone.ts';

export { options, readSettings as check } from './options.ts';

/**
 * How long the role waits for the registry before it listens. Queries may be waiting since a
 * restart; resolvers give up after five seconds, and some of that is over.
 */
const registryMsMax = 2_000;
/** How often the addresses of the name server are compared with those of the machine. */
const addressesLookMs = 2_000;

export interface RunningDns extends RunningRole {
  readonly stats: DnsStats;
  readonly freshness: Freshness;
}

/** `--print-forwarding` */
export function print(values: DnsValues): string | undefined {
  const { printForwarding } = values;
  return printForwarding === undefined ? undefined : forwardingText(printForwarding, readSettings(values));
}

/** `hostAddress` says what the --advertise of an agent in this process stands for now. */
export function prepare(values: DnsValues, environment: RoleEnvironment, hostAddress = (): string => ''): PreparedRole {
  refuseOwnAddress(readSettings(values), hostNetwork.addresses());
  const reporter = { role: 'dns', node: ownNodeName() };
  return { reporter, enforcesAcls: true, start: (parts) => serve(parts, values, environment, hostAddress) };
}

export async function serve(
  {
    acls,
    client: service,
    metrics,
    registry,
    news,
    isStarting,
    virtual,
  }: Omit<SharedParts, 'client' | 'upstream'> & { readonly client: Service },
  values: DnsValues,
  environment: RoleEnvironment,
  hostAddress = (): string => '',
): Promise<RunningDns> {
  const { clock, log, random } = environment;
  const settings = readSettings(values);
  const { listen, zone, bootstrap: fixedMembers } = settings;
  const { resolver } = registry;
  const { status } = resolver;
  const stats = createStats();
  const bootstrap = new BootstrapNames(fixedMembers);
  const isOwn = (host: string) => zoneOf(zone, nameFromText(host)) !== undefined;
  const forwarder = createForwarder(settings, values.staleFor, { clock, random, log }, stats);
  const lookup =
    forwarder === undefined ? lookUpHost : withRecursors(lookUpHost, (asked) => forwarder.askUncached(asked));
  const hosts = new HostAddresses({ ...environment, isOwn, lookup, slowLane: registry.slowLane });
  let threads: AnsweringThreads | undefined;
  const follow = (): void => {
    stats.unreadableValues = registry.unreadableValues;
    hosts.follow(resolver.hostNames);
    threads?.update();
  };
  const unfollow = registry.onChange(follow);
  follow();
  const members = memberFeed({ ...environment, service, bootstrap, news });
  const rights =
    acls &&
    new DnsRights(acls, (lack) => {
      resolver.outdate();
      registry.status.setDnsLack(lack);
    });
  const endReports = acls?.rules.onReport((report) => registry.status.setAcls(report));
  const view = {
    rights,
    zone,
    bootstrap,
    hosts,
    resolver,
    usage: registry.usage,
    virtual,
    get freshness(): Freshness {
      return status.freshness;
    },
  };
  // Rotating answers needs many random numbers that need not be secret, so a cheap generator with a
  // random seed is sufficient.
  const orders = seededRandom(random.below(2 ** 31));
  const localClients = new LocalClients(clock, () => hostNetwork.addresses());
  const answering = {
    view,
    clock,
    random: orders,
    stats,
    udpOctetsMax: values.udpSize,
    isLocal: (address: string) => localClients.has(address),
    // Cloned machines share a name, and hosts in separate networks may share an address.
    host: [hostname(), ...hostNetwork.addresses().filter(isIPv4).toSorted()].join(' '),
    forwarder,
  };
  const responder = new Responder(answering);
  const { limitList } = environment;
  limitList?.add(responder.firstLookups);
  const tcpLimits = {
    connectionsMax: withinDescriptors(values.tcpConnections),
    idleMs: values.tcpIdle,
    limitList,
    descriptors: processDescriptors.port('DNS over TCP'),
  };
  const security = readSecurity(values, settings, { clock, log });
  const batches = await loadDatagramBatches();
  const threadsMax = threadsMaxOf(values, batches !== undefined, log);
  registerDnsMetrics(
    metrics,
    () => threads?.stats ?? stats,
    () => status.freshness,
  );
  const metricsPort = await openMetricsPort({ values, metrics, feed: status, isStarting, clock, log });
  // Costly answers may be sent for a moment after a change.
  registry.answer({ ttlSeconds: Math.floor(values.ttl / 1000) + outdatedMsMax / 1000 });
  const findNameServer = (): void => {
    const addresses = ownNameServerAddresses(listen, hostNetwork, hostAddress());
    if (addresses.length === 0 || addresses.join() === zone.nameServerAddresses.join()) return;
    for (const each of zone.all) each.nameServerAddresses = addresses;
    resolver.outdate();
  };
  if (values.advertise.length === 0) findNameServer();
  const mayMove = values.advertise.length === 0 && !listen.every(({ host }) => isLoopback(host));
  const looking = mayMove ? clock.every(addressesLookMs, findNameServer) : undefined;
  members.start();
  forwarder?.start();
  if (hasInherited() || (await registry.hasCopy)) await registry.loaded(registryMsMax);
  const listeners = await openListeners([...listen, ...settings.tlsListen], {
    responder,
    stats,
    tcpLimits,
    batches,
    isShared: threadsMax > 1,
    own: { clock, read: () => hostNetwork.addresses() },
    security,
  }).catch(async (error) => {
    closeFeeds();
    await metricsPort.close();
    throw error;
  });
  const plainAddresses = listeners.flatMap(({ address }) => (address.isSecure === true ? [] : [address]));
  if (threadsMax > 1) {
    threads = new AnsweringThreads({
      threadsMax,
      addresses: plainAddresses,
      udpOctetsMax: values.udpSize,
      isRecursive: forwarder !== undefined,
      responder,
      stats,
      freshness: () => status.freshness,
      sites: resolver,
      isBusy: busyMeter(() => performance.eventLoopUtilization()),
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
    dns: neighborOf(answering, addressesFor('local', plainAddresses)[0]!),
    failed: new Promise(() => {}),
    get stats() {
      return threads?.stats ?? stats;
    },
    get freshness() {
      return status.freshness;
    },
    stop() {
      stopped ??= stopAll();
      return stopped;
    },
  };

  async function stopAll(): Promise<void> {
    // Without the cluster this takes seconds, so queries are still answered.
    await registry.leave();
    await Promise.all([metricsPort.close(), threads?.stop(), ...listeners.map((listener) => listener.stop())]);
    closeFeeds();
  }

  function closeFeeds(): void {
    unfollow();
    looking?.cancel();
    rights?.close();
    endReports?.();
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
  if (workers > 1) log.warn('--workers needs Linux: one thread answers all queries');
  return 1;
}

function createForwarder(
  { recursors: addresses, recursorClients: clients }: DnsSettings,
  staleForMs: number,
  { clock, limitList, random, log }: RoleEnvironment,
  stats: DnsStats,
): Forwarder | undefined {
  if (addresses.length === 0) return undefined;
  const recursors = addresses.map((address) => new Recursor(address, log));
  const descriptors = processDescriptors.account('questions to recursors');
  return new Forwarder({ descriptors, recursors, exchange, clock, random, stats, clients, staleForMs, limitList });
}

function readSecurity(
  values: DnsValues,
  { tlsListen }: DnsSettings,
  environment: Pick<RoleEnvironment, 'clock' | 'log'>,
): TlsSecurity | undefined {
  if (tlsListen.length === 0) return undefined;
  return { tls: readServerTls({ ...values, alpn: [dotAlpn] }), ...environment };
}
