// Members that missed more entries than the others keep in memory: they receive a snapshot.

import test, { type ExecutionContext } from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  HashKVRequest,
  type Member,
  MemberAddRequest,
  MemberListRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  PutRequest,
  StatusRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type ClusterMember, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

/** One log entry per put: each is sent when the previous one has been answered. */
async function putOneByOne(service: Service, count: number, prefix: string): Promise<void> {
  const lanes = 2;
  const lane = async (first: number): Promise<void> => {
    for (let i = first; i < count; i += lanes) {
      const request = PutRequest.create({ key: Buffer.from(`${prefix}${i % 500}`), value: Buffer.from(String(i)) });
      // If the leader failed during a write, the write may or may not have happened; these writes
      // may happen twice.
      await eventually('a put succeeds', () =>
        Promise.resolve(service.put(request, call())).then(
          () => true,
          () => false,
        ),
      );
    }
  };
  await Promise.all(Array.from({ length: lanes }, (_, i) => lane(i)));
}

async function hashOf(cluster: TestCluster, member: ClusterMember): Promise<string> {
  const { hash, hashRevision } = await cluster.client([member.endpoint]).hashKv(HashKVRequest.create(), call());
  return `${hash} at ${hashRevision}`;
}

async function sameEverywhere(t: ExecutionContext, cluster: TestCluster, members = cluster.members): Promise<void> {
  let hashes: string[] = [];
  await eventually(
    () => hashes.join('; '),
    async () => {
      hashes = await Promise.all(
        members.map((member) => hashOf(cluster, member).catch((error: Error) => error.message)),
      );
      return new Set(hashes).size === 1;
    },
  );
  t.regex(hashes[0]!, /^\d+ at \d+$/);
}

/**
 * Requests a change until it has happened: the response may be lost with the leader that sent it,
 * and a repeated request is rejected.
 */
async function change(
  service: Service,
  ask: () => unknown,
  happened: (members: readonly Member[]) => boolean,
): Promise<void> {
  await eventually('the member has started', async () => {
    await Promise.resolve(ask()).catch(() => undefined);
    const list = await Promise.resolve(
      service.memberList(MemberListRequest.create({ linearizable: true }), call()),
    ).catch(() => undefined);
    return list !== undefined && happened(list.members);
  });
}

test('a member that was away for a long time is brought up to date by a snapshot, and serves', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const [first, , away] = cluster.members;
  const client = cluster.client([first!.endpoint]);
  await putOneByOne(client, 100, 'before/');
  await away!.process!.end('SIGKILL');
  await cluster.leaderOf(cluster.members.slice(0, 2));
  // More than the leader keeps for followers that lag slightly: 64 MiB of entries, which needs
  // fewer writes than 5,000.
  const value = Buffer.alloc(1024 * 1024, 'v');
  for (let i = 0; i < 90; i++)
    await client.put(PutRequest.create({ key: Buffer.from(`large/${i % 3}`), value }), call());
  await cluster.startMember(away!);
  await sameEverywhere(t, cluster);
  t.regex(away!.process!.output(), /installed a snapshot/);
  await cluster
    .client([away!.endpoint])
    .put(PutRequest.create({ key: Buffer.from('through'), value: Buffer.from('it') }), call());
  await away!.process!.end('SIGKILL');
  await cluster.startMember(away!);
  await sameEverywhere(t, cluster);
});

test('a learner joins, is promoted, and replaces a removed member', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  await putOneByOne(client, 300, 'k/');
  const added = await cluster.addMember('n3');
  const answer = await client.memberAdd(
    MemberAddRequest.create({ peerUrls: [added.peerUrl], isLearner: true }),
    call(),
  );
  const id = answer.member!.id;
  // The leader knows that the learner has never responded, no matter which member is asked.
  for (const { endpoint } of cluster.members.slice(0, 3)) {
    const promotion = async () => cluster.client([endpoint]).memberPromote(MemberPromoteRequest.create({ id }), call());
    await t.throwsAsync(promotion, { message: /can only promote a learner member which is in sync with leader/ });
  }
  await cluster.startMember(added, ['--initial-cluster-state=existing']);
  const learner = cluster.client([added.endpoint]);
  await eventually('it is a learner', async () => (await learner.status(StatusRequest.create(), call())).isLearner);
  await t.throwsAsync(async () => learner.hashKv(HashKVRequest.create(), call()), {
    message: /not supported for learner/,
  });
  const leader = await client.status(StatusRequest.create(), call());
  await eventually(
    'it has caught up',
    async () => (await learner.status(StatusRequest.create(), call())).raftAppliedIndex >= leader.raftAppliedIndex,
  );
  await change(
    client,
    () => client.memberPromote(MemberPromoteRequest.create({ id }), call()),
    (members) => members.some((member) => member.id === id && !member.isLearner),
  );
  await sameEverywhere(t, cluster);

  const gone = cluster.members[0]!;
  const goneId = (await cluster.client([gone.endpoint]).status(StatusRequest.create(), call())).header!.memberId;
  const rest = cluster.members.filter((member) => member !== gone);
  const restClient = cluster.client(rest.map((member) => member.endpoint));
  await change(
    restClient,
    () => restClient.memberRemove(MemberRemoveRequest.create({ id: goneId }), call()),
    (members) => members.every((member) => member.id !== goneId),
  );
  // Not a failure, so a process supervisor must not restart it.
  t.is((await gone.process!.ended).code, 0);
  t.regex(gone.process!.output(), /permanently removed from the cluster/);
  await putOneByOne(restClient, 50, 'after/');
  await sameEverywhere(t, cluster, rest);
  const status = await cluster.client([added.endpoint]).status(StatusRequest.create(), call());
  t.false(status.isLearner);
});
