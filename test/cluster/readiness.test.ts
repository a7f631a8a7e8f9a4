// Scripts rely on the ready line: the member must be serving, and the cluster must know it.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { MemberListRequest } from '../../common/wire/api/generated/messages.ts';
import { memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { spawnRollcall } from '../harness/rollcall.ts';

const membersAt = async (cluster: TestCluster, endpoint: string) => {
  const call = outgoingCall({ timeoutMs: 10_000 });
  return (await cluster.client([endpoint]).memberList(MemberListRequest.create(), call)).members;
};

test('members that are started one after the other are ready once they have a quorum and are published', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.prepare(t, 3);
  const start = (i: number) => {
    return spawnRollcall(t, [...memberArgs(cluster.members[i]!), `--initial-cluster=${cluster.initialCluster}`]);
  };
  const first = start(0);
  await eventually(first.output, () => first.output().includes('there is no leader'));
  const known = await membersAt(cluster, cluster.endpoints[0]!);
  t.deepEqual(
    known.flatMap(({ clientUrls }) => clientUrls),
    [],
    'it answers, but nobody is published yet',
  );
  t.deepEqual(first.readyLines, []);
  const running = [first, start(1)];
  for (const [i, member] of running.entries()) {
    await eventually(member.output, () => member.readyLines.length > 0);
    const own = (await membersAt(cluster, cluster.endpoints[i]!)).find(({ name }) => name === `n${i}`);
    t.deepEqual(own?.clientUrls, [cluster.endpoints[i]!]);
  }
});
