// Moving a cluster to other ports with etcd's documented procedure: `member update` first, then a
// restart.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { MemberListRequest, MemberUpdateRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';

const call = (timeoutMs = 10_000) => outgoingCall({ timeoutMs });

test('all members of a cluster move to new peer URLs, updated first and restarted later, and a majority always serves clients', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const ports = await freePorts(3);
  const client = cluster.client();
  const put = (key: string, through = client) => through.put(PutRequest.create({ key: Buffer.from(key) }), call());
  const { members } = await client.memberList(MemberListRequest.create({ linearizable: true }), call());
  const idOf = (name: string) => members.find((member) => member.name === name)!.id;
  for (const [i, member] of cluster.members.entries()) {
    const peerUrls = [`http://127.0.0.1:${ports[i]}`];
    await client.memberUpdate(MemberUpdateRequest.create({ id: idOf(member.name), peerUrls }), call());
    // Through each member, including updated ones; nothing listens on the new URLs yet.
    for (const { endpoint } of cluster.members) await put(`updated-${i}`, cluster.client([endpoint]));
  }
  for (const [i, member] of cluster.members.entries()) {
    await member.process!.end('SIGTERM');
    const others = cluster.members.filter((other) => other !== member);
    // The remaining two only have a quorum if they can connect to each other, whichever of them has
    // already moved.
    for (const { endpoint } of others) await put(`without-${i}`, cluster.client([endpoint]));
    const url = `http://127.0.0.1:${ports[i]}`;
    const moved = { ...member, peerUrl: url, listenPeerUrl: url };
    cluster.members[i] = moved;
    await cluster.startMember(moved);
    await eventually('the moved member serves a put', async () => {
      const alone = cluster.client([member.endpoint]);
      return Promise.resolve(put(`moved-${i}`, alone)).then(
        () => true,
        () => false,
      );
    });
  }
  t.pass();
});
