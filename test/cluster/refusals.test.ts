// Members that must not join or return: without their data, removed, or from another cluster. Both
// sides report the reason.

import { rmSync } from 'node:fs';
import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { spawnRollcall } from '../harness/rollcall.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });
const put = (key: string) => PutRequest.create({ key: Buffer.from(key), value: Buffer.from('v') });

test('a member that lost its disk is refused, with the commands that replace it', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  for (let i = 0; i < 20; i++) await client.put(put(`k${i}`), call());
  const lost = cluster.members[2]!;
  await lost.process!.end('SIGKILL');
  rmSync(lost.directory, { recursive: true });

  // As a founder it would bootstrap the cluster again, which etcd's own check rejects.
  const args = (state: string) => [
    ...memberArgs(lost),
    `--initial-cluster=${cluster.initialCluster}`,
    `--initial-cluster-state=${state}`,
  ];
  const founder = spawnRollcall(t, args('new'));
  t.is((await founder.ended).code, 1);
  // Or, if the others did not respond in time, because of the leader's heartbeats.
  t.regex(founder.output(), /has already been bootstrapped|it lost its data/);

  // As a joining member, it would vote without its log.
  rmSync(lost.directory, { recursive: true, force: true });
  const joiner = spawnRollcall(t, args('existing'));
  t.is((await joiner.ended).code, 1);
  t.regex(
    joiner.output(),
    /writes that it acknowledged are lost\. Replace it: "rollcall member remove [0-9a-f]+", "rollcall member add n2|it lost its data/,
  );
  await client.put(put('still'), call());
});

test('a node of another cluster is refused on both sides', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 1);
  const [member] = cluster.members;
  const stranger = await cluster.addMember('stranger');
  const running = spawnRollcall(t, [
    ...memberArgs(stranger),
    `--initial-cluster=stranger=${stranger.peerUrl},n0=${member!.peerUrl}`,
    '--initial-cluster-token=another',
  ]);
  await eventually(
    () => running.output(),
    () => /cluster ID mismatch/i.test(running.output()),
  );
  await eventually(
    () => member!.process!.output(),
    () => /cluster ID mismatch/i.test(member!.process!.output()),
  );
  t.deepEqual(await running.end('SIGTERM'), { code: 0, signal: null });
});
