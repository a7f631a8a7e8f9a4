// Three or more core nodes as separate processes, on ports that they keep over restarts.

import { join } from 'node:path';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { eventually } from './eventually.ts';
import { FaultLink } from './fault-link.ts';
import { freePorts } from './free-ports.ts';
import { memoryDirectory, type Running, type Scope, startRollcall } from './rollcall.ts';

export interface ClusterMember {
  readonly name: string;
  readonly endpoint: string;
  /** Where the other members reach it: through `link`, if there is one. */
  readonly peerUrl: string;
  readonly listenPeerUrl: string;
  readonly link: FaultLink | undefined;
  readonly directory: string;
  process: Running | undefined;
}

/** A member's command line, except how it finds the others. */
export function memberArgs({ name, directory, endpoint, listenPeerUrl, peerUrl }: ClusterMember): string[] {
  return [
    'server',
    `--name=${name}`,
    `--data-dir=${directory}`,
    `--listen-client-urls=${endpoint}`,
    `--advertise-client-urls=${endpoint}`,
    `--listen-peer-urls=${listenPeerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    '--bcrypt-cost=4',
  ];
}

export class TestCluster {
  readonly members: ClusterMember[] = [];
  private readonly t: Scope;
  private readonly directory: string;
  /** A process that a test starts after its timeout would keep the test process alive for ever. */
  private over = false;

  private constructor(t: Scope) {
    this.t = t;
    t.teardown(() => {
      this.over = true;
    });
    this.directory = memoryDirectory(t);
  }

  /** Starts a new cluster and resolves when every member is ready. */
  static async start(
    t: Scope,
    count: number,
    flags: readonly string[] = [],
    { cuttable = false } = {},
  ): Promise<TestCluster> {
    const cluster = await TestCluster.prepare(t, count, { cuttable });
    await Promise.all(cluster.members.map((member) => cluster.startMember(member, flags)));
    return cluster;
  }

  /** Members without data, none of them started yet. */
  static async prepare(t: Scope, count: number, { cuttable = false } = {}): Promise<TestCluster> {
    const cluster = new TestCluster(t);
    for (let i = 0; i < count; i++) await cluster.addMember(`n${i}`, { cuttable });
    return cluster;
  }

  /**
   * Makes room for one more; it is not started. `cuttable`: the others reach it through a proxy
   * that tests cut.
   */
  async addMember(name: string, { cuttable = false } = {}): Promise<ClusterMember> {
    const [client, peer] = await freePorts(2);
    const endpoint = `http://127.0.0.1:${client}`;
    const listenPeerUrl = `http://127.0.0.1:${peer}`;
    const link = cuttable ? await FaultLink.start(this.t, peer!) : undefined;
    const peerUrl = link?.endpoint ?? listenPeerUrl;
    const directory = join(this.directory, name);
    const member = { name, endpoint, peerUrl, listenPeerUrl, link, directory, process: undefined };
    this.members.push(member);
    return member;
  }

  get endpoints(): string[] {
    return this.members.map((member) => member.endpoint);
  }

  /** The members in the form of --initial-cluster. */
  get initialCluster(): string {
    return this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  }

  async startMember(member: ClusterMember, flags: readonly string[] = []): Promise<void> {
    const founding = `--initial-cluster=${this.initialCluster}`;
    member.process = await startRollcall(this.t, [...memberArgs(member), founding, ...flags]);
  }

  /** Waits until these members agree on one of them as their leader. */
  async leaderOf(members: readonly ClusterMember[]): Promise<{ member: ClusterMember; id: bigint }> {
    const clients = members.map(({ endpoint }) => this.client([endpoint]));
    return eventually('the members agree on a leader', async () => {
      const statuses = await Promise.all(
        clients.map((client) => client.status(StatusRequest.create(), outgoingCall({ timeoutMs: 10_000 }))),
      );
      const id = statuses[0]!.leader;
      const member = members[statuses.findIndex(({ header }) => header!.memberId === id)];
      return member !== undefined && statuses.every(({ leader }) => leader === id) && { member, id };
    });
  }

  /** A client of the whole cluster, closed with the test. */
  client(endpoints: readonly string[] = this.endpoints): ReturnType<typeof networkClient> {
    if (this.over) throw new Error('the test is over');
    const client = networkClient({
      endpoints,
      clock: realClock,
      random: systemRandom,
      log: silentLogger,
      connectTimeoutMs: 20_000,
    });
    this.t.teardown(() => client.close());
    return client;
  }
}
