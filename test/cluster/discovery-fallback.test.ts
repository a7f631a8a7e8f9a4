// A node that finds that the cluster of its discovery URL is full becomes a proxy for it (etcd
// 3.4's default).

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { type ClusterMember, memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { startRollcall } from '../harness/rollcall.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

test('a node above the cluster size forwards its clients to the members', async (t) => {
  t.timeout(240_000);
  const service = await TestCluster.start(t, 1);
  const url = `${service.members[0]!.endpoint}/v2/keys/discovery/small`;
  await fetch(`${url}/_config/size`, { method: 'PUT', body: new URLSearchParams({ value: '1' }) });

  const found = await TestCluster.start(t, 0);
  const [member, extra] = [await found.addMember('first'), await found.addMember('second')];
  const start = (node: ClusterMember) => startRollcall(t, [...memberArgs(node), `--discovery=${url}`]);
  await start(member);
  const proxy = await start(extra);
  t.regex(proxy.output(), /discovery cluster full, falling back to proxy/);

  const key = Buffer.from('through');
  await found.client([extra.endpoint]).put(PutRequest.create({ key, value: Buffer.from('the proxy') }), call());
  const { kvs } = await found.client([member.endpoint]).range(RangeRequest.create({ key }), call());
  t.is(kvs[0]!.value.toString(), 'the proxy');
  t.is((await proxy.end('SIGTERM')).code, 0);

  await service.members[0]!.process!.end('SIGTERM');
  const again = await start(extra);
  await eventually('the proxy serves again, without the discovery service', async () => {
    const { kvs } = await found.client([extra.endpoint]).range(RangeRequest.create({ key }), call());
    return kvs.length === 1;
  });
  t.is((await again.end('SIGTERM')).code, 0);
});
