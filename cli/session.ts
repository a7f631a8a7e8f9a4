// What a verb works with: the client (which connects on the first call), the printer, the streams,
// and calls with the command's deadline. One session serves one command.

import type { Readable } from 'node:stream';
import type { FetchKeys } from '../access/login/fetch-keys.ts';
import type { OpenProvider } from '../access/sign-on/provider.ts';
import type { JoinEnvironment } from '../access/trust/join-exchange.ts';
import type { AccessFiles } from '../access/trust/remote-access.ts';
import type { UserPassword } from '../common/client/auth/token-keeper.ts';
import type { ClusterClient, OpenClient } from '../common/client/cluster-client.ts';
import type { EndpointDiscovery } from '../common/client/endpoints/cluster-tracker.ts';
import type { EndpointAddress } from '../common/client/endpoints/endpoint-address.ts';
import { discoverEndpoints, discoveredServerName, type LookupSrv } from '../common/client/endpoints/srv-endpoints.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { Responder } from '../common/config/forwarding-rules.ts';
import type { WatchedJob, WatchedJobOptions } from '../common/job/watched-job.ts';
import { type LogFields, type Logger, silentLogger } from '../common/log.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Random } from '../common/runtime/random.ts';
import { UsageError } from '../common/runtime/role.ts';
import type { RestoreSnapshot } from '../common/snapshot/restore.ts';
import { type ClientTls, readClientTls } from '../common/tls/client-tls.ts';
import type { Call } from '../common/wire/api/call.ts';
import type { Senses } from '../network/bystanders/bystanders.ts';
import type { Reach, testPort } from '../registry/keeper/tcp-reach.ts';
import { withFormatGuard } from '../registry/records/format-guard.ts';
import type { DatacenterRecord } from '../registry/records/routing/datacenter-record.ts';
import type { RemoteAccess } from '../registry/sites/site-access.ts';
import type { LocalAgent } from './local-agent.ts';
import { createPrinter } from './printers/create-printer.ts';
import type { Printer } from './printers/printer.ts';
import type { GlobalValues } from './settings/global-options.ts';
import type { FindMachine } from './settings/host-settings.ts';
import type { Output } from './terminal/output.ts';

/** Extra time that a command may spend on checking endpoints that it did not use. */
const inspectionMs = 100;

export interface SessionEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly out: Output;
  readonly input: Readable;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Calls the listener once, on the first SIGINT or SIGTERM. Verbs without cleanup let the signal
   * end the process.
   */
  readonly onInterrupt: (listener: () => void) => void;
  /**
   * From now on, signals do not end the process but go to the listener, for the command that the
   * verb runs.
   */
  readonly relaySignals: (listener: (signal: NodeJS.Signals) => void) => void;
  readonly startJob: (options: WatchedJobOptions) => WatchedJob;
  /** Like the clock's monotonic time, but it also advances while the machine is suspended. */
  readonly uptimeMs: () => number;
  readonly lookupSrv: LookupSrv;
  /** The addresses of a host name; none if it does not exist. Rejects if the resolver fails. */
  readonly lookUpHost: (host: string) => Promise<readonly string[]>;
  /** Shows the set-ups what other programs see of this machine. */
  readonly senses: Senses;
  readonly openClient: OpenClient;
  /** The way into another datacenter. Throws a UsageError. */
  readonly remoteAccess: (record: DatacenterRecord, files: AccessFiles) => RemoteAccess;
  /** Tries whether a port accepts connections. Never rejects. */
  readonly reach: (host: string, port: number) => Promise<Reach>;
  readonly testPort: typeof testPort;
  readonly fetchKeys: FetchKeys;
  readonly openProvider: OpenProvider;
  readonly exchange: JoinEnvironment['exchange'];
  /** Reads a text file. Throws the system's error. */
  readonly readFile: (path: string) => string;
  /** Absent: this machine has not joined a cluster. */
  readonly findMachine?: FindMachine;
  /** The agent of this host, or the one that is named. Absent: commands ask only the cluster. Rejects with a UsageError or StartError. */
  readonly openAgent?: (named?: EndpointAddress) => Promise<LocalAgent>;
  /** HTTP GET. Rejects if there is no response or its status is not 2xx. */
  readonly fetchText: (url: string, timeoutMs: number) => Promise<string>;
  /** Creates a data directory from a snapshot. This is server code, which bin/ loads on demand. */
  readonly restoreSnapshot: RestoreSnapshot;
  /** The DNS responder of this machine. Its settings are the code of a role, which bin/ loads on demand. */
  readonly ownResponder: (flags: ResponderFlags) => Promise<Responder>;
  /** Commands of the executable that are not verbs, for shell completion. */
  readonly otherCommands: readonly string[];
}

/** Each takes the place of the responder's own setting, unless it is empty. */
export interface ResponderFlags {
  readonly dnsListen: readonly string[];
  readonly domain: readonly string[];
}

export interface OtherCluster {
  readonly tls: ClientTls;
  readonly credentials: UserPassword | undefined;
}

export interface Session extends SessionEnvironment {
  readonly global: GlobalValues;
  /** As given on the command line, for output. */
  readonly endpoints: readonly string[];
  readonly client: ClusterClient;
  /**
   * Creates another client with the same settings, or with those of another cluster, on its own
   * connections. It is closed with the session.
   */
  connect(endpoints: readonly string[], other?: OtherCluster, connectTimeoutMs?: number): ClusterClient;
  /** Present if `client` reads through it. */
  readonly agent?: LocalAgent | undefined;
  readonly printer: Printer;
  /** A call with the deadline of --command-timeout, or with its own. */
  call(timeoutMs?: number): Call;
  close(): Promise<void>;
}

export interface SessionOptions {
  readonly global: GlobalValues;
  readonly endpoints: readonly string[];
  readonly credentials: UserPassword | undefined;
  /** Why `endpoints` may be wrong. A verb that uses them ends with this error. */
  readonly problem?: string | undefined;
  /** Whether `client` refuses keys of a newer format, because the verb interprets them. */
  readonly usesRegistry?: boolean;
  /** Takes the place of the cluster. */
  readonly agent?: LocalAgent;
}

export function createSession(
  environment: SessionEnvironment,
  { agent, global, endpoints, credentials, problem, usesRegistry = false }: SessionOptions,
): Session {
  const printer = createPrinter(global.writeOut, { hex: global.hex, out: environment.out });
  const clients: ClusterClient[] = [];
  let sharedTls: ClientTls | undefined;
  const ownTls = (): ClientTls => {
    sharedTls ??= readClientTls(global, { isAsked: !global.insecureTransport, ...discoveredServerName(global) });
    return sharedTls;
  };
  const complaints: Logger = { ...silentLogger, error: environment.out.complain };
  const connect = (
    to: readonly string[],
    other?: OtherCluster,
    connectTimeoutMs = global.dialTimeout,
  ): ClusterClient => {
    const client = environment.openClient({
      endpoints: to,
      follow: true,
      ...(global.discoverySrv === '' || to !== endpoints ? {} : { discovery: discoveryOf(global, environment) }),
      ...(other ?? { tls: ownTls(), credentials }),
      clock: environment.clock,
      random: environment.random,
      log: global.debug ? createDebugLog(environment.out) : complaints,
      connectTimeoutMs,
      keepAliveMs: global.keepaliveTime,
      keepAliveTimeoutMs: global.keepaliveTimeout,
      inOrder: true,
      ...(global.maxRequestBytes > 0 ? { requestBytesMax: global.maxRequestBytes } : {}),
      ...(global.maxRecvBytes > 0 ? { responseBytesMax: global.maxRecvBytes } : {}),
    });
    clients.push(client);
    return client;
  };
  const knownEndpoints = (): readonly string[] => {
    if (problem !== undefined) throw new UsageError(problem);
    return endpoints;
  };
  let shared = agent?.client();
  return {
    ...environment,
    agent,
    global,
    get endpoints() {
      return knownEndpoints();
    },
    printer,
    get client() {
      shared ??= usesRegistry
        ? withFormatGuard(connect(knownEndpoints()), {
            ...environment,
            log: silentLogger,
            readTimeoutMs: global.commandTimeout,
          })
        : connect(knownEndpoints());
      return shared;
    },
    connect,
    call: (timeoutMs = global.commandTimeout) => outgoingCall({ timeoutMs, peer: 'cli' }),
    async close() {
      // The call went to only one cluster: a user who gave endpoints of two should know.
      if (endpoints.length > 1) await shared?.inspectEndpoints(inspectionMs);
      await Promise.all(clients.map((client) => client.close()));
    },
  };
}

/** Lets long-running verbs look up the endpoints again when all of them are gone. */
function discoveryOf(global: GlobalValues, { lookupSrv }: SessionEnvironment): EndpointDiscovery {
  return {
    name: `SRV records of ${global.discoverySrv}`,
    find: () => discoverEndpoints(global, { lookupSrv, complain: () => {} }),
  };
}

/**
 * Output of --debug: the client's log as lines on stderr. Does not use winston, which takes longer to load than a
 * `get` takes to run.
 */
function createDebugLog(out: Output, bound: LogFields = {}): Logger {
  const at = (level: string) => (message: string, fields?: LogFields) => {
    const pairs = Object.entries({ ...bound, ...fields }).map(([name, value]) => ` ${name}=${String(value)}`);
    out.complain(`${level} ${message}${pairs.join('')}`);
  };
  return {
    error: at('ERROR'),
    warn: at('WARN '),
    info: at('INFO '),
    debug: at('DEBUG'),
    child: (fields) => createDebugLog(out, { ...bound, ...fields }),
  };
}
