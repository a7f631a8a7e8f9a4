// Real processes that are paused, disconnected from each other and replaced, while writers and a
// watcher are running.

import { rmSync } from 'node:fs';
import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  MemberAddRequest,
  MemberListRequest,
  MemberRemoveRequest,
  StatusRequest,
} from '../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { holdsAll, leaderOf, sawAll, startLoad, watchLoad } from './load.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

test('when members are paused and resumed, including the leader, no event is lost or repeated', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  const seen = watchLoad(t, client);
  const load = startLoad(t, client, 4);
  for (let i = 0; i < 4; i++) {
    await load.goesOn(50, 'with all members');
    const leader = await leaderOf(cluster, cluster.members);
    const stopped = i % 2 === 0 ? leader : cluster.members.find((member) => member !== leader)!;
    stopped.process!.child.kill('SIGSTOP');
    // Long enough for a new leader; the paused one resumes as if it were still the leader.
    await load.goesOn(50, `while ${stopped.name} is stopped`);
    stopped.process!.child.kill('SIGCONT');
  }
  await load.goesOn(50, 'at the end');
  await load.stop();
  await holdsAll(t, cluster, cluster.members, load.acknowledged);
  await sawAll(t, client, seen);
});

test('a leader that is disconnected from the others is replaced, and becomes a follower when the link works again', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3, [], { cuttable: true });
  const client = cluster.client();
  const seen = watchLoad(t, client);
  const load = startLoad(t, client, 4);
  for (let i = 0; i < 3; i++) {
    await load.goesOn(50, 'with all links');
    const leader = await leaderOf(cluster, cluster.members);
    // It receives nothing, but what it sends still arrives: the more difficult kind of partition.
    leader.link!.silence();
    const rest = cluster.members.filter((member) => member !== leader);
    await eventually('another member leads', async () => (await leaderOf(cluster, rest)) !== leader);
    await load.goesOn(50, `while ${leader.name} is cut off`);
    leader.link!.heal();
  }
  await load.goesOn(50, 'at the end');
  await load.stop();
  await holdsAll(t, cluster, cluster.members, load.acknowledged);
  await sawAll(t, client, seen);
});

test('a member that lost its disk is replaced under load with the commands from the error message', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  const seen = watchLoad(t, client);
  const load = startLoad(t, client, 4);
  await load.goesOn(100, 'with all members');
  const lost = await leaderOf(cluster, cluster.members);
  const { header } = await cluster.client([lost.endpoint]).status(StatusRequest.create(), call());
  await lost.process!.end('SIGKILL');
  rmSync(lost.directory, { recursive: true });
  await load.goesOn(50, `without ${lost.name}`);

  const rest = cluster.members.filter((member) => member !== lost);
  const others = cluster.client(rest.map(({ endpoint }) => endpoint));
  await others.memberRemove(MemberRemoveRequest.create({ id: header!.memberId }), call());
  // The strict checks require every member to be connected for a while before the next change.
  await eventually('the member is added', () =>
    Promise.resolve(others.memberAdd(MemberAddRequest.create({ peerUrls: [lost.peerUrl] }), call())).then(
      () => true,
      () => false,
    ),
  );
  await cluster.startMember(lost, ['--initial-cluster-state=existing']);
  await load.goesOn(50, 'with the new member');
  const { members } = await others.memberList(MemberListRequest.create({ linearizable: true }), call());
  t.is(members.length, 3);
  t.false(members.some(({ id }) => id === header!.memberId));
  await load.stop();
  await holdsAll(t, cluster, cluster.members, load.acknowledged);
  await sawAll(t, client, seen);
});
