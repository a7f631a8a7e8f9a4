// Opens what `rollcall run` registers with: the cluster, or the agent of its host. Either one also
// tells the address of the host. exec/choose-way.ts decides which.

import { type EndpointAddress, parseEndpoint } from '../common/client/endpoints/endpoint-address.ts';
import { OpenSockets } from '../common/client/endpoints/open-sockets.ts';
import { chosenAddress, followHostAddress, type HostAddress } from '../common/client/host-address.ts';
import { outgoingCall } from '../common/client/outgoing-call.ts';
import { createRoleClient } from '../common/client/role-client.ts';
import type { OptionValues } from '../common/config/option.ts';
import { ownAgentAt } from '../common/consul/own-agent.ts';
import { readSecretLine } from '../common/files/user-file.ts';
import { hostNetwork } from '../common/host/host-network.ts';
import { silentLogger } from '../common/log.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { type RoleEnvironment, UsageError } from '../common/runtime/role.ts';
import { formatDuration } from '../common/runtime/units.ts';
import { sleep, toldTo } from '../common/runtime/wait.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import { RangeRequest } from '../common/wire/api/generated/messages.ts';
import { hasGuardPlan } from '../network/intentions/guard/guard-files.ts';
import type { ShownEntry } from '../registry/kv/api-entries.ts';
import { entryOf, readTree } from '../registry/kv/kv-reads.ts';
import { withFormatGuard } from '../registry/records/format-guard.ts';
import { keeperRecord } from '../registry/records/keeper/keeper-keys.ts';
import { dataKey } from '../registry/records/kv/kv-records.ts';
import type { ServiceDefinition } from './definitions/service-definition.ts';
import { AgentPublication } from './exec/agent-publication.ts';
import { chooseWay, type HostSecurity, type WayEvidence } from './exec/choose-way.ts';
import { LeasePublication } from './exec/lease-publication.ts';
import { AgentRefusal, type LocalAgent, localAgent } from './exec/local-agent.ts';
import type { Publication, PublicationParts } from './exec/publication.ts';
import type { Identity } from './identity.ts';
import type { options } from './run-options.ts';
import type { UsesRequest } from './run-uses.ts';
import type { AgentFacts } from './sources/run-messages.ts';

const clusterProbeMs = 500;
/** On a machine with a guard, the process waits for a host or a guard that is restarting. */
const guardPatienceMs = 15_000;
const guardRetryMs = 200;

type RunValues = OptionValues<typeof options>;

/** What the flags, the variables and the settings of the host say besides the values. */
export interface RunSurroundings {
  readonly named: WayEvidence['named'];
  readonly host: HostSecurity;
  /** The variable CONSUL_HTTP_ADDR, or empty. */
  readonly consulAddress: string;
  /** The value of CONSUL_HTTP_TOKEN_FILE. */
  readonly consulTokenFile?: string | undefined;
  /** Why the settings of the host are not used. That matters only without the agent. */
  readonly settingsProblem: string | undefined;
}

export interface RunTarget {
  readonly node: string;
  /** What the default id begins with. */
  readonly idStart: string;
  readonly hostAddress: HostAddress;
  /** The address is still being looked for, and may be known in a moment. */
  readonly seeksAddress: boolean;
  readonly usesAgent: boolean;
  /** Where `--uses` finds its services. An agent that answers is preferred, because it outlasts the cluster. */
  readonly source: UsesRequest['source'];
  /** Has the guard of this host close the port to refused callers before anything listens. Never rejects. */
  announce?(definition: ServiceDefinition, isWanted: () => boolean): Promise<void>;
  /** Consul's keys below a prefix, which is in latin1. */
  readKeys(prefix: string): Promise<readonly ShownEntry[]>;
  publish(parts: PublicationParts): Publication;
  close(): Promise<void>;
}

interface TargetParts {
  readonly values: RunValues;
  readonly identity: Identity;
  readonly environment: RoleEnvironment;
}

/** Neither has to answer. Rejects with a UsageError or StartError for invalid settings. */
export async function openTarget(parts: TargetParts, surroundings: RunSurroundings): Promise<RunTarget> {
  const { environment, values } = parts;
  let opened: LocalAgent | undefined;
  const agent = (): LocalAgent => (opened ??= openAgentLink(values, surroundings));
  const way = await chooseWay({
    ...surroundings,
    node: values.node,
    // An agent that does not answer is evidence for the choice, and no error.
    askAgent: () =>
      agent()
        .facts()
        .catch(() => undefined),
    isClusterOpen: () => isClusterOpen(parts),
  });
  if (way.kind === 'agent') return agentTarget(parts, agent(), way.facts);
  if (surroundings.settingsProblem !== undefined) environment.log.warn(surroundings.settingsProblem);
  const target = clusterTarget(parts);
  return way.facts !== undefined ? { ...target, source: { agent: agent() } } : target;
}

function clusterTarget({ environment, identity: { address, node }, values }: TargetParts): RunTarget {
  const sockets = new OpenSockets();
  const client = withFormatGuard(createRoleClient(values, environment, { sockets }), environment);
  const hostAddress =
    address === undefined
      ? followHostAddress({ ...environment, client, sockets, network: hostNetwork, flag: '--address' })
      : chosenAddress(address);
  const { dropExpired, leaseTtl: leaseTtlMs } = values;
  const hasUser = values.user !== '';
  return {
    node,
    idStart: node,
    hostAddress,
    seeksAddress: true,
    usesAgent: false,
    source: { client },
    readKeys: async (prefix) => (await readTree(client, dataKey(prefix))).rows.map(entryOf),
    publish: (parts) =>
      new LeasePublication({ ...environment, ...parts, client, node, leaseTtlMs, dropExpired, hasUser }),
    close() {
      hostAddress.close();
      return client.close();
    },
  };
}

function agentTarget(
  { environment, identity, values }: TargetParts,
  agent: LocalAgent,
  first: AgentFacts | undefined,
): RunTarget {
  const { clock, log } = environment;
  const listeners = new Set<() => void>();
  let current = identity.address;
  let hasWarned = false;
  let ownAddress = identity.address ?? '';
  const onFacts = ({ address, node }: AgentFacts): void => {
    if (address !== '') ownAddress = address === identity.address ? '' : (identity.address ?? '');
    if (values.node !== '' && values.node !== node && !hasWarned) {
      hasWarned = true;
      log.warn(`--node has no effect: the agent registers the instance on its own node, ${node}`);
    }
    if (identity.address !== undefined || address === '' || address === current) return;
    current = address;
    for (const listener of listeners) listener();
  };
  log.info('registering through the agent', { agent: agent.url });
  if (first !== undefined) onFacts(first);
  return {
    node: first?.node ?? identity.node,
    idStart: first?.isElsewhere ? first.address : (first?.node ?? identity.node),
    hostAddress: {
      get current() {
        return current;
      },
      problem: undefined,
      onChange: toldTo(listeners),
      close: () => {},
    },
    seeksAddress: false,
    usesAgent: true,
    source: { agent },
    readKeys: agent.readKeys,
    async announce({ id, port, service }, isWanted) {
      if (port === 0 || (first === undefined && !hasGuardPlan())) return;
      const report = { service: { service, id, address: ownAddress, port }, ttl: formatDuration(values.leaseTtl) };
      const untilMs = clock.monotonicMs() + guardPatienceMs;
      // The registration reports a refusal.
      const isSettled = (error: unknown): boolean => error instanceof AgentRefusal || !hasGuardPlan();
      while (!(await agent.announce({ ...report, isDraining: false, isFirst: true }).then(() => true, isSettled))) {
        if (!isWanted()) return;
        if (clock.monotonicMs() >= untilMs)
          return log.warn(`starting although the agent has not confirmed that port ${port} is guarded`);
        await sleep(clock, guardRetryMs);
      }
    },
    publish: (parts) =>
      new AgentPublication({
        ...environment,
        ...parts,
        agent,
        ttlMs: values.leaseTtl,
        ownAddress: () => ownAddress,
        hasAddress: () => current !== undefined,
        onFacts,
      }),
    close: async () => {},
  };
}

function openAgentLink(values: RunValues, { consulAddress, consulTokenFile }: RunSurroundings): LocalAgent {
  const address = values.agent === '' ? ownAgentAt(consulAddress) : named(values.agent);
  // That variable may be meant for the command, and counts only if `run` reads for the command.
  const isReader = values.envFrom.length + values.uses.length > 0;
  const file = values.agentTokenFile || (isReader && values.agentToken === '' ? consulTokenFile : '');
  const token = file ? readToken(file) : values.agentToken;
  if (/[^ -~]/.test(token)) throw new UsageError("the agent's token may only have printable ASCII characters");
  return localAgent({ address, token, tls: address.scheme === 'https' ? readClientTls(values) : undefined });
}

function named(text: string): EndpointAddress {
  try {
    return parseEndpoint(text);
  } catch (error) {
    throw new UsageError(`--agent: ${messageOf(error)}`, { cause: error });
  }
}

function readToken(path: string): string {
  try {
    return readSecretLine(path);
  } catch (error) {
    throw new UsageError(`--agent-token-file ${path}: cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

async function isClusterOpen({ environment, values }: TargetParts): Promise<boolean> {
  const client = createRoleClient(values, { ...environment, log: silentLogger }, { follow: false });
  try {
    const request = RangeRequest.create({ key: Buffer.from(keeperRecord.key()), serializable: true });
    await client.range(request, outgoingCall({ timeoutMs: clusterProbeMs }));
    return true;
  } catch {
    return false;
  } finally {
    await client.close();
  }
}
