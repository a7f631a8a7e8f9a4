// Removing a member is answered, no matter which member is asked and which one is removed.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { MemberRemoveRequest, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { type ClusterMember, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

const call = () => outgoingCall({ timeoutMs: 30_000 });

test('the leader is removed through a follower, and the next leader through itself; both calls are answered', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  let members: readonly ClusterMember[] = cluster.members;
  for (const through of ['follower', 'leader']) {
    let leader: ClusterMember | undefined;
    let id = 0n;
    await eventually('all members know the new leader', async () => {
      for (const member of members) {
        const status = await cluster.client([member.endpoint]).status(StatusRequest.create(), call());
        id = status.leader;
        if (status.header!.memberId === id) leader = member;
      }
      return leader !== undefined;
    });
    const rest = members.filter((member) => member !== leader);
    const { endpoint } = through === 'leader' ? leader! : rest[0]!;
    const answer = await cluster.client([endpoint]).memberRemove(MemberRemoveRequest.create({ id }), call());
    t.is(answer.members.length, rest.length);
    t.false(answer.members.some((member) => member.id === id));
    t.is((await leader!.process!.ended).code, 0);
    members = rest;
  }
});
