// Collects what `status` shows: the core nodes, and the hosts and services. Each part is read as far as
// possible, so that an outage leaves gaps in the picture and does not end the command.

import { type AskedMember, clusterFacts, hiddenLeader, isRefusal } from '../../common/client/cluster-facts.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { withCalls } from '../../common/client/with-calls.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { MemberListRequest, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { conditionRank } from '../../registry/overview/condition.ts';
import { factsOf } from '../doctor/doctor.ts';
import { ExitError, orExit } from '../exit-error.ts';
import { readHealth } from '../reads/health-read.ts';
import { readNodes } from '../reads/node-read.ts';
import type { ListedNode } from '../reads/node-rows.ts';
import type { JudgedService } from '../reads/service-rows.ts';
import type { Session } from '../session.ts';

export interface CoreNodeStatus {
  /** Empty if only its endpoint is known. */
  readonly name: string;
  readonly url: string;
  /** `up`: it answers, but does not tell its role. */
  readonly state: 'leader' | 'follower' | 'learner' | 'up' | 'down';
  readonly problem?: string | undefined;
}

export interface CoreStatus {
  readonly nodes: readonly CoreNodeStatus[];
  /** Empty if there is none, and absent if the members do not tell. */
  readonly leader?: string;
  readonly alarms: readonly string[];
  /** Why the members are not known. */
  readonly problem?: string;
}

export interface RegistryStatus {
  readonly hosts: readonly ListedNode[];
  /** The worst come first. */
  readonly services: readonly JudgedService[];
  /** Read from one member, which cannot confirm that it is current. */
  readonly isStale: boolean;
}

export async function readCore(session: Session): Promise<CoreStatus> {
  const { client, clock, endpoints } = session;
  let asked: AskedMember[];
  try {
    const { members } = await client.memberList(MemberListRequest.create({ linearizable: false }), session.call());
    asked = await Promise.all(
      members.map(async (member) => ({ member, status: await ask(session, member.clientUrls) })),
    );
  } catch (error) {
    if (isDenied(error)) await orExit(Promise.reject(error));
    // A login needs a majority, but a core node answers HTTP without one.
    const nodes = endpoints.map(async (url): Promise<CoreNodeStatus> => {
      return { name: '', url, state: (await factsOf(session, url)).clockMs === undefined ? 'down' : 'up' };
    });
    return { nodes: await Promise.all(nodes), alarms: [], problem: messageOf(error) };
  }
  const { alarms, leader, members } = clusterFacts({ at: clock.wallMs(), asked });
  // One of them has just listed the others, so this machine reaches them only through a proxy.
  if (asked.every(({ status }) => status instanceof Error && !isRefusal(status)))
    return { nodes: [], alarms, problem: 'this machine does not reach their own addresses' };
  const states = { silent: 'down', member: 'up', leader: 'leader', follower: 'follower', learner: 'learner' } as const;
  const nodes = members.map(({ id, name, problem, role, url }) => ({
    name: name || id,
    url,
    state: states[role],
    problem,
  }));
  nodes.sort((a, b) => a.name.localeCompare(b.name));
  return { nodes, alarms, ...(leader !== hiddenLeader && { leader }) };
}

async function ask(session: Session, urls: readonly string[]): Promise<AskedMember['status']> {
  if (urls.length === 0) return new Error('it has never started');
  try {
    return await session.connect(urls).status(StatusRequest.create(), session.call());
  } catch (error) {
    return error as Error;
  }
}

/** Resolves with the reason if it cannot be read. Rejects if the user may not read it. */
export async function readRegistryStatus(session: Session, core: CoreStatus): Promise<RegistryStatus | string> {
  const running = core.nodes.filter(({ state }) => state !== 'down').map(({ url }) => url);
  if (core.nodes.length > 0 && core.problem !== undefined)
    return running.length === 0 ? 'no core node answers' : 'the core nodes may have lost their majority';
  const isStale = core.leader === '';
  try {
    return { ...(await hostsAndServices(isStale ? staleSession(session, running) : session)), isStale };
  } catch (error) {
    if (!(error instanceof ExitError) || isDenied(error.cause)) throw error;
    return error.message;
  }
}

function staleSession(session: Session, urls: readonly string[]): Session {
  const client = session.connect(urls);
  const range: typeof client.range = (request, call) => client.range({ ...request, serializable: true }, call);
  return { ...session, client: withCalls(client, { range }) };
}

async function hostsAndServices(session: Session): Promise<Omit<RegistryStatus, 'isStale'>> {
  const { entries, own, services } = await readHealth(session, { isLocal: true });
  const instances = own.instances.map(({ instance }) => instance);
  const hosts = await readNodes(session, { instances, counted: own.counted, entries });
  return { hosts, services: services.toSorted((a, b) => conditionRank(a.condition) - conditionRank(b.condition)) };
}
