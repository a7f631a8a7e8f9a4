// Removing a member is answered, no matter which member is asked and which one is removed.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { MemberRemoveRequest } from '../../common/wire/api/generated/messages.ts';
import { type ClusterMember, TestCluster } from '../harness/cluster.ts';

const call = () => outgoingCall({ timeoutMs: 30_000 });

test('the leader is removed through a follower, and the next leader through itself; both calls are answered', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  let members: readonly ClusterMember[] = cluster.members;
  for (const through of ['follower', 'leader']) {
    const { member: leader, id } = await cluster.leaderOf(members);
    const rest = members.filter((member) => member !== leader);
    const { endpoint } = through === 'leader' ? leader : rest[0]!;
    const answer = await cluster.client([endpoint]).memberRemove(MemberRemoveRequest.create({ id }), call());
    t.is(answer.members.length, rest.length);
    t.false(answer.members.some((member) => member.id === id));
    t.is((await leader.process!.ended).code, 0);
    members = rest;
  }
});
