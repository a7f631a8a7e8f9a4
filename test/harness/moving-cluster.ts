// Three members that are all replaced, one by one, as an operator replaces machines: add a learner,
// start it, promote it, remove an old member, kill it. The clients' settings name only the first
// three. Rollcall's server and etcd take the same flags.

import { join } from 'node:path';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import {
  LeaseTimeToLiveRequest,
  type Member,
  MemberAddRequest,
  MemberListRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  PutRequest,
  RangeRequest,
} from '../../common/wire/api/generated/messages.ts';
import { dnsClient } from './dns-client.ts';
import { eventually } from './eventually.ts';
import { freePorts } from './free-ports.ts';
import { memoryDirectory, type Running, type Scope, spawnProgram } from './rollcall.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

interface MovingMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  process: Running | undefined;
}

export class MovingCluster {
  /** The endpoints in the clients' settings, which become outdated. */
  readonly endpoints: readonly string[];
  /** The first members in the form of --initial-cluster. */
  readonly initialCluster: string;
  #members: readonly MovingMember[];
  readonly #scope: Scope;
  readonly #server: readonly string[];
  readonly #directory: string;
  /** The client that replaces members. It must know the new ones. */
  #client: ClusterClient;

  private constructor(scope: Scope, server: readonly string[], members: readonly MovingMember[]) {
    this.#scope = scope;
    this.#server = server;
    this.#members = members;
    this.#directory = memoryDirectory(scope);
    this.endpoints = members.map(({ clientUrl }) => clientUrl);
    this.initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    this.#client = this.connect();
  }

  /** `server`: the command that the flags are added to, `etcd` or `node …/rollcall server`. */
  static async start(scope: Scope, server: readonly string[]): Promise<MovingCluster> {
    const members = await Promise.all(['m0', 'm1', 'm2'].map(planMember));
    const cluster = new MovingCluster(scope, server, members);
    for (const member of members) cluster.#start(member, cluster.initialCluster, 'new');
    await cluster.#untilServing();
    return cluster;
  }

  /** A client of the current members. */
  connect(): ClusterClient {
    return clientOf(
      this.#scope,
      this.#members.map(({ clientUrl }) => clientUrl),
    );
  }

  /** Resolves when none of the first members is left. */
  async replaceAll(): Promise<void> {
    for (const old of this.#members) await this.#replace(old, await planMember(`new-${old.name}`));
  }

  async #replace(old: MovingMember, next: MovingMember): Promise<void> {
    const add = MemberAddRequest.create({ peerUrls: [next.peerUrl], isLearner: true });
    // etcd refuses changes while a member has not been connected for long enough.
    const { member, members } = await this.#insist(() => this.#client.memberAdd(add, call()));
    const { id } = member!;
    const nameOf = (each: Member): string => (each.id === id ? next.name : each.name);
    const known = members.flatMap((each) => each.peerUrls.map((url) => `${nameOf(each)}=${url}`));
    this.#start(next, known.join(), 'existing');
    // A learner is promoted when it has caught up.
    await this.#insist(() => this.#client.memberPromote(MemberPromoteRequest.create({ id }), call()));
    await eventually('the member has started', async () =>
      (await this.#list()).some((each) => each.id === id && each.clientUrls.length > 0),
    );
    this.#members = [...this.#members.filter((each) => each !== old), next];
    await this.#client.close();
    this.#client = this.connect();
    const gone = (await this.#list()).find(({ name }) => name === old.name)!.id;
    await this.#insist(() => this.#client.memberRemove(MemberRemoveRequest.create({ id: gone }), call()));
    await old.process!.end('SIGKILL');
    await this.#untilServing();
  }

  async #list(): Promise<readonly Member[]> {
    return (await this.#client.memberList(MemberListRequest.create({ linearizable: true }), call())).members;
  }

  async #untilServing(): Promise<void> {
    await this.#insist(() => this.#client.range(RangeRequest.create({ key: Buffer.from('any') }), call()));
  }

  /** Tries again until it succeeds, for changes that a cluster refuses while it is not ready. */
  async #insist<T>(attempt: () => T | Promise<T>): Promise<T> {
    const outcome: { value?: T; problem?: unknown } = {};
    const succeeds = async (): Promise<boolean> => {
      try {
        outcome.value = await attempt();
        return true;
      } catch (error) {
        outcome.problem = error;
        return false;
      }
    };
    await eventually(() => String(outcome.problem), succeeds);
    return outcome.value as T;
  }

  #start(member: MovingMember, initialCluster: string, state: 'new' | 'existing'): void {
    const { name, clientUrl, peerUrl } = member;
    member.process = spawnProgram(this.#scope, [
      ...this.#server,
      ...['--name', name, '--data-dir', join(this.#directory, name)],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', initialCluster, '--initial-cluster-state', state],
    ]);
  }
}

/** Closed with the test. */
export function clientOf(scope: Scope, endpoints: readonly string[]): ClusterClient {
  const client = networkClient({
    endpoints,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 20_000,
  });
  scope.teardown(() => client.close());
  return client;
}

async function planMember(name: string): Promise<MovingMember> {
  const [client, peer] = await freePorts(2);
  return { name, clientUrl: `http://127.0.0.1:${client}`, peerUrl: `http://127.0.0.1:${peer}`, process: undefined };
}

/** Asks for a service's address again and again; each answer without it counts. */
export function askForever(scope: Scope, dnsPort: number, name: string): { missing: number; answers: number } {
  const resolver = dnsClient(dnsPort, { timeout: 5_000, tries: 2 });
  const counts = { missing: 0, answers: 0 };
  let isOver = false;
  scope.teardown(() => {
    isOver = true;
  });
  const ask = async (): Promise<void> => {
    while (!isOver) {
      const addresses = await resolver.resolve4(name).catch(() => []);
      counts.answers++;
      if (addresses.length === 0) counts.missing++;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };
  void ask();
  return counts;
}

/** Writes `w/1`, `w/2` and so on; each number that was acknowledged is in `written`. */
export function writeForever(
  scope: Scope,
  client: ClusterClient,
): { readonly written: readonly number[]; stop(): void } {
  const written: number[] = [];
  let isOver = false;
  const stop = (): void => {
    isOver = true;
  };
  scope.teardown(stop);
  const write = async (): Promise<void> => {
    for (let i = 1; !isOver; i++) {
      const request = PutRequest.create({ key: Buffer.from(`w/${i}`), value: Buffer.from('x') });
      try {
        await client.put(request, call());
        written.push(i);
      } catch {
        // Its outcome is unknown: it may be among the events, or not.
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  };
  void write();
  return { written, stop };
}

/** The lease of a service's registration. */
export async function leaseOf(client: ClusterClient, service: string): Promise<bigint | undefined> {
  const prefix = `/rollcall/services/${service}/`;
  const request = RangeRequest.create({ key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) });
  return (await client.range(request, call())).kvs[0]?.lease;
}

/**
 * Resolves when the lease has been renewed after this call, that is, when its remaining TTL
 * increases.
 */
export async function untilRenewed(client: ClusterClient, lease: bigint): Promise<void> {
  let before = Number.POSITIVE_INFINITY;
  await eventually('the lease is renewed', async () => {
    const { ttl } = await client.leaseTimeToLive(LeaseTimeToLiveRequest.create({ id: lease }), call());
    const isRenewed = ttl > before;
    before = ttl;
    return isRenewed;
  });
}
