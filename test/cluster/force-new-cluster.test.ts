// The majority is lost permanently: one member's data becomes a new cluster, which others join.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  type Member,
  MemberAddRequest,
  MemberListRequest,
  PutRequest,
  RangeRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { spawnRollcall } from '../harness/rollcall.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });
const force = '--force-new-cluster';
const bytes = (text: string) => Buffer.from(text);

async function keysOf(service: Service): Promise<string[]> {
  const all = RangeRequest.create({ key: bytes('k'), rangeEnd: bytes('l') });
  return (await service.range(all, call())).kvs.map(({ key }) => key.toString());
}

async function membersOf(service: Service): Promise<Member[]> {
  return (await service.memberList(MemberListRequest.create({ linearizable: true }), call())).members;
}

test('one member of a lost cluster becomes a cluster of its own with all of the data, and others join it', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const client = cluster.client();
  const keys = Array.from({ length: 30 }, (_, i) => `k${String(i).padStart(2, '0')}`);
  for (const key of keys) await client.put(PutRequest.create({ key: bytes(key), value: bytes('v') }), call());
  const [survivor, second] = cluster.members;
  const before = (await membersOf(client)).find(({ name }) => name === survivor!.name)!;
  // The last write may not have reached the survivor yet.
  await eventually(
    'every key is there',
    async () => (await keysOf(cluster.client([survivor!.endpoint]))).length === keys.length,
  );
  for (const member of cluster.members) await member.process!.end('SIGKILL');

  await cluster.startMember(survivor!, [force]);
  const alone = cluster.client([survivor!.endpoint]);
  t.deepEqual(await keysOf(alone), keys);
  t.deepEqual(
    (await membersOf(alone)).map(({ id, name }) => ({ id, name })),
    [{ id: before.id, name: before.name }],
  );
  await alone.put(PutRequest.create({ key: bytes('k99'), value: bytes('new') }), call());
  t.regex(survivor!.process!.output(), /starting a new cluster with only this member/);

  // A watcher may have seen writes that the survivor lacks.
  const watch = await runToEnd(['--endpoints', survivor!.endpoint, 'watch', 'k', '--rev', '40']);
  t.regex(watch.stderr, /required revision has been compacted/);

  // One of the old members must not return with its old identity: it is no longer a member.
  const returned = spawnRollcall(t, [...memberArgs(second!), `--initial-cluster=${cluster.initialCluster}`]);
  t.is((await returned.ended).code, 0);
  t.regex(returned.output(), /permanently removed from the cluster/);
  t.deepEqual(returned.readyLines, []);

  const added = await cluster.addMember('fresh');
  await alone.memberAdd(MemberAddRequest.create({ peerUrls: [added.peerUrl] }), call());
  const initial = [survivor!, added].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  await cluster.startMember(added, [`--initial-cluster=${initial}`, '--initial-cluster-state=existing', force]);
  t.deepEqual(await keysOf(cluster.client([added.endpoint])), [...keys, 'k99']);

  // The setting has stayed on both, and both restart, so that neither finds the other running.
  for (const member of [survivor!, added]) await member.process!.end('SIGKILL');
  await Promise.all([survivor!, added].map((member) => cluster.startMember(member, [force])));
  for (const member of [survivor!, added]) t.is((await membersOf(cluster.client([member.endpoint]))).length, 2);

  // After a start without it, it acts again.
  await survivor!.process!.end('SIGKILL');
  await cluster.startMember(survivor!);
  for (const member of [survivor!, added]) await member.process!.end('SIGKILL');
  await cluster.startMember(survivor!, [force]);
  t.is((await membersOf(cluster.client([survivor!.endpoint]))).length, 1);
});

test('a member does not leave another one that runs, and its next start ignores the setting', async (t) => {
  t.timeout(120_000);
  const cluster = await TestCluster.start(t, 3);
  const [first, second] = cluster.members;
  await first!.process!.end('SIGTERM');
  await second!.process!.end('SIGTERM');

  const forced = spawnRollcall(t, [...memberArgs(first!), `--initial-cluster=${cluster.initialCluster}`, force]);

  t.is((await forced.ended).code, 1);
  t.regex(forced.output(), /stop all other members first; these run: n2\./);
  await cluster.startMember(first!, [force]);
  t.is((await membersOf(cluster.client([first!.endpoint]))).length, 3);
});

test('members that start together with the setting do not become a cluster each', async (t) => {
  t.timeout(120_000);
  const cluster = await TestCluster.start(t, 3);
  for (const member of cluster.members) await member.process!.end('SIGTERM');

  const flags = [`--initial-cluster=${cluster.initialCluster}`, force];
  const forced = cluster.members.map((member) => spawnRollcall(t, [...memberArgs(member), ...flags]));

  // On a busy machine, one may be so early that it is alone.
  const count = (has) => forced.filter(has).length;
  const isDecided = ({ child, readyLines }) => child.exitCode !== null || readyLines.length > 0;
  await eventually('all have decided', () => count(isDecided) === 3);
  t.true(count(({ readyLines }) => readyLines.length > 0) <= 1);
});
