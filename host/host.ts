// `rollcall host`: agent, DNS responder and proxy in one process, with one credential, one catalog,
// one data directory and one set of metrics. This file chooses the parts and joins; start-parts.ts starts them.

import { JoinedHost } from '../access/join/joined-host.ts';
import { exchange } from '../access/trust/join-exchange.ts';
import { checkJoinValues } from '../access/trust/join-options.ts';
import { agentIdentity } from '../agent/identity.ts';
import * as agent from '../agent/main.ts';
import type { Origin } from '../common/config/assignment.ts';
import { selectAddress } from '../common/host/address-selector.ts';
import { interfaceAddresses } from '../common/host/host-network.ts';
import type { ProxyMode } from '../common/port/serve/proxy-mode.ts';
import {
  type DnsNeighbor,
  type RoleEnvironment,
  type RunningRole,
  StartError,
  type StopSignal,
  UsageError,
} from '../common/runtime/role.ts';
import * as dns from '../dns/main.ts';
import type { PreparedRole } from '../network/host-parts.ts';
import { parseCallers } from '../network/intentions/callers.ts';
import { checkCallsVia } from '../network/intentions/calls-via.ts';
import { parseRange, type VirtualRange } from '../network/virtual/range.ts';
import { Handover } from '../proxy/handover/handover.ts';
import * as proxy from '../proxy/main.ts';
import { withSlash } from '../registry/catalog/registry-options.ts';
import { defaultPrefix } from '../registry/records/declaration.ts';
import { ownNodeName } from '../registry/records/names/node-name.ts';
import { homeOf } from '../registry/sites/site-options.ts';
import { withFounderToken } from './founder-token.ts';
import { intentionsOpener } from './intentions.ts';
import { type HostValues, type PartName, valuesOf, withHostFlags } from './options.ts';
import { startParts } from './start-parts.ts';

export { environmentWarnings, options } from './options.ts';

interface Part {
  check(values: HostValues): void;
  prepare(
    values: HostValues,
    environment: RoleEnvironment,
    process: ProcessParts,
  ): PreparedRole | Promise<PreparedRole>;
}

interface ProcessParts {
  /** What is closed after all parts have stopped. */
  readonly last: AsyncDisposableStack;
  readonly handover: Handover | undefined;
  readonly isJoined: boolean;
  readonly proxyMode: ProxyMode | undefined;
}

interface StartOptions {
  /** Called for each part, when it listens. */
  readonly onStarted?: (name: PartName, role: RunningRole) => void;
  /** For `rollcall server --proxy`, whose flags say where the proxy listens, and how it finds its cluster. */
  readonly proxyMode?: ProxyMode | undefined;
}

/** The agent comes first: the lease that it takes over is running out. */
const parts: Readonly<Record<PartName, Part>> = {
  agent: {
    check: (values) => agent.check(valuesOf('agent', values)),
    prepare: (values, environment, { last }) => agent.prepare(valuesOf('agent', values), environment, last),
  },
  dns: {
    check: (values) => dns.check(valuesOf('dns', values)),
    prepare: (values, environment) => dns.prepare(valuesOf('dns', values), environment, advertisedAddress(values)),
  },
  proxy: {
    check: (values) => proxy.check(valuesOf('proxy', values)),
    prepare(values, environment, { handover, isJoined, proxyMode }) {
      const own = valuesOf('proxy', values);
      // Whoever gives `rollcall proxy` a certificate has asked for its etcd port.
      const isChosen = values.isEtcdPortChosen || (values.preset === 'proxy' && !isJoined);
      const mode = proxyMode ?? (isChosen ? undefined : proxy.unchosenMode(own));
      return proxy.prepare(own, environment, { mode, handover, hasVirtualRange: values.virtualRange !== '' });
    },
  },
};

function advertisedAddress(values: HostValues): () => string {
  const own = valuesOf('agent', values);
  const selector = values.agent ? agentIdentity(own).selector : undefined;
  return () => (selector === undefined ? own.advertise : (selectAddress(selector, interfaceAddresses()).address ?? ''));
}

function partsOf(values: HostValues): readonly PartName[] {
  return (Object.keys(parts) as PartName[]).filter((name) => values[name]);
}

export function adapt(
  values: HostValues,
  origins: ReadonlyMap<string, Origin>,
): { readonly values: HostValues; readonly warnings: readonly string[] } {
  return { values: { ...values, isEtcdPortChosen: origins.has('proxy-listen-addr') }, warnings: [] };
}

export function check(values: HostValues): void {
  checkJoinValues(values);
  virtualRangeOf(values);
  if (parseCallers(values.callers).length > 0 && !values.agent) throw new UsageError('--callers needs the agent');
  checkCallsVia(values.callsVia);
  if (values.callsVia.length > 0 && !values.agent) throw new UsageError('--calls-via needs the agent');
  if (values.xdsListen !== undefined && !values.proxy) throw new UsageError('--xds-listen needs the proxy');
  if (partsOf(values).length === 0) throw new UsageError('--agent, --dns and --proxy are all false: nothing would run');
  if (values.agent && withSlash(values.prefix) !== defaultPrefix) {
    throw new UsageError(`--prefix needs --agent=false, because the agent registers below ${defaultPrefix}`);
  }
  for (const name of partsOf(values)) {
    try {
      parts[name].check(values);
    } catch (error) {
      throw reworded(values, name, error);
    }
  }
}

function virtualRangeOf(values: HostValues): VirtualRange | undefined {
  if (values.virtualRange === '') return undefined;
  const range = parseRange(values.virtualRange);
  if (typeof range === 'string') throw new UsageError(`--virtual-range: ${range}`);
  if (!values.dns || !values.proxy) throw new UsageError('--virtual-range needs both the DNS responder and the proxy');
  if (process.platform !== 'linux') throw new UsageError('--virtual-range needs Linux');
  return range;
}

export function print(values: HostValues): string | undefined {
  try {
    return dns.print(valuesOf('dns', values));
  } catch (error) {
    throw reworded(values, 'dns', error);
  }
}

export async function start(
  given: HostValues,
  environment: RoleEnvironment,
  { onStarted, proxyMode }: StartOptions = {},
): Promise<RunningRole> {
  // `rollcall server --proxy` has checked its own flags, which are etcd's.
  if (proxyMode === undefined) check(given);
  const callers = parseCallers(given.callers);
  const handover = given.proxy ? await Handover.open(environment) : undefined;
  const { preset } = given;
  const isReader = preset === 'dns' || preset === 'proxy';
  const named = valuesOf('agent', given).node;
  // A separate responder or proxy must not take the name under which its machine's agent joins.
  const joinsAs = named || (isReader ? `${ownNodeName()}-${preset}` : ownNodeName());
  const joining = { ...environment, exchange };
  const { datacenter } = homeOf(given);
  const joined = await JoinedHost.open({
    ...joining,
    values: await withFounderToken(given, joining),
    node: joinsAs,
    datacenter,
  });
  const node = joined === undefined ? named || ownNodeName() : joinsAs;
  const values = { ...given, ...joined?.settings };
  // The agent, which has the dashboard, starts before the responder.
  let neighbor: DnsNeighbor | undefined;
  const host: HostFacts = {
    values,
    node,
    environment: { ...environment, dns: () => neighbor },
    process: { handover, proxyMode, isJoined: joined !== undefined },
    onStarted(name, part) {
      neighbor ??= part.dns;
      onStarted?.(name, part);
    },
  };
  const roles = partsOf(values).map((name) => (last: AsyncDisposableStack) => preparePart(name, host, last));
  // In a process with an agent, `--drop-expired` is about the services of this host, and not about those that it reads.
  const dropExpired = values.dropExpired && isReader;
  const openIntentions = intentionsOpener(values, { ...environment, node, joined, callers });
  const running = await startParts({
    ...environment,
    values: { ...values, dropExpired },
    roles,
    joined,
    virtualRange: virtualRangeOf(values),
    openIntentions,
    dnsPlace: valuesOf('dns', values).listen.join(),
  });
  let stopping: Promise<void> | undefined;
  const stop = async (signal?: StopSignal): Promise<void> => {
    if (joined) joined.isLeaving = signal !== 'SIGTERM' || valuesOf('agent', values).leaveOnTerminate;
    await running.stop(signal);
    if (joined?.isLeaving) await joined.leave();
  };
  return { ...running, dns: neighbor, stop: (signal) => (stopping ??= stop(signal)) };
}

interface HostFacts {
  readonly values: HostValues;
  readonly node: string;
  readonly environment: RoleEnvironment & { readonly dns: () => DnsNeighbor | undefined };
  readonly process: Omit<ProcessParts, 'last'>;
  readonly onStarted: NonNullable<StartOptions['onStarted']>;
}

/** Prepares the agent, the responder or the proxy. Its errors and routes name the flags as this command has them. */
async function preparePart(name: PartName, host: HostFacts, last: AsyncDisposableStack): Promise<PreparedRole> {
  const { environment, node, values } = host;
  const fail = (error: unknown): never => {
    throw reworded(values, name, error);
  };
  const ofHost = values.preset === undefined && { domains: values.domain, log: environment.log.child({ role: name }) };
  const prepare = () => parts[name].prepare(values, { ...environment, ...ofHost }, { ...host.process, last });
  const prepared = await Promise.try(prepare).catch(fail);
  return {
    ...prepared,
    // The rights of a joined host are for its node, also without an agent.
    reporter: host.process.isJoined ? { role: 'host', node } : { ...prepared.reporter, role: values.preset ?? 'host' },
    async start(shared) {
      const part = await prepared.start(shared).catch(fail);
      host.onStarted(name, part);
      const routes = Object.entries(part.routes ?? {}).map(([flag, route]) => [worded(values, name, flag), route]);
      return { ...part, routes: Object.fromEntries(routes) };
    },
  };
}

/** A text of a part, with the names that its flags have in this command. */
function worded({ preset }: HostValues, name: PartName, text: string): string {
  return preset === undefined ? withHostFlags(name, text) : text;
}

function reworded(values: HostValues, name: PartName, error: unknown): unknown {
  if (error instanceof UsageError || error instanceof StartError) error.message = worded(values, name, error.message);
  return error;
}
