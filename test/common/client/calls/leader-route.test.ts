import test from 'ava';
import { createClient } from '../../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import {
  Member,
  MemberListResponse,
  PutRequest,
  RangeRequest,
  ResponseHeader,
} from '../../../../common/wire/api/generated/messages.ts';
import { TransportError } from '../../../../common/wire/grpc/transport-error.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { FakeNetwork } from '../fake-dial.ts';

/** Three members, whose ids are the codes of their letters, with one leader. */
function cluster(leader: string, endpoints = 'a:1,b:1,c:1') {
  const clock = new SimulatedClock();
  const network = new FakeNetwork();
  const served: string[] = [];
  const lead = (name: string, raftTerm: number) => {
    for (const each of ['a:1', 'b:1', 'c:1']) {
      const memberId = BigInt(each.charCodeAt(0));
      network.identities.set(each, { memberId, raftTerm, leader: BigInt(name.charCodeAt(0)) });
    }
    network.answer = async (endpoint, { name: method }) => {
      if (method === 'memberList') return memberList;
      served.push(`${method} ${endpoint[0]}`);
      return { header: ResponseHeader.create({ clusterId: 7n, raftTerm }) };
    };
  };
  const members = ['a', 'b', 'c'].map((name) => Member.create({ name, clientUrls: [`http://${name}:1`] }));
  const memberList = MemberListResponse.create({ header: ResponseHeader.create({ clusterId: 7n }), members });
  lead(leader, 1);
  const client = createClient({
    endpoints,
    follow: true,
    clock,
    random: seededRandom(1),
    log: silentLogger,
    inOrder: true,
    dial: network.dial,
    writesToLeader: true,
  });
  const put = async () => {
    await client.put(PutRequest.create(), outgoingCall());
    await clock.settle();
  };
  const range = () => client.range(RangeRequest.create(), outgoingCall());
  return { clock, network, served, lead, put, range };
}

test('writes go to the leader once it is known, reads stay where they are', async (t) => {
  const { served, put, range } = cluster('c');
  for (let i = 0; i < 4; i++) await put();
  served.length = 0;
  await put();
  await range();
  await put();
  t.deepEqual(served, ['put c', 'range a', 'put c']);
});

test('writes follow a new leader', async (t) => {
  const { clock, served, lead, put } = cluster('c');
  for (let i = 0; i < 4; i++) await put();
  lead('b', 2);
  for (let i = 0; i < 4; i++) {
    await put();
    await clock.runFor(600);
  }
  served.length = 0;
  await put();
  t.deepEqual(served, ['put b']);
});

test('a write takes the usual way at once when the connection to the leader is lost', async (t) => {
  const { network, served, put } = cluster('c');
  for (let i = 0; i < 4; i++) await put();
  network.fates.set('c:1', 'refuse');
  network.connection('c:1').lose(new Error('reset'));
  served.length = 0;
  await put();
  t.deepEqual(served, ['put a']);
});

test('a write that the leader may have carried out is not sent again', async (t) => {
  const { network, served, put } = cluster('c');
  for (let i = 0; i < 4; i++) await put();
  served.length = 0;
  for (const error of [new TransportError('connection lost', false), apiError('timeout')]) {
    const before = network.answer;
    network.answer = async (endpoint, method) => {
      served.push(`${method.name} ${endpoint[0]} fails`);
      throw error;
    };
    await t.throwsAsync(put());
    network.answer = before;
  }
  t.is(served.length, 2);
});

test('a leader that only the member list names gets the writes, and is tried again after a failure', async (t) => {
  const { clock, network, served, put, range } = cluster('c', 'a:1');
  for (let i = 0; i < 4; i++) {
    await put();
    await clock.runFor(600);
  }
  served.length = 0;
  await put();
  await range();
  t.deepEqual(served, ['put c', 'range a']);

  network.connection('c:1').lose(new Error('reset'));
  served.length = 0;
  for (let i = 0; i < 4; i++) await put();
  t.deepEqual(served, ['put a', 'put a', 'put a', 'put a']);
  await clock.runFor(5_000);
  for (let i = 0; i < 2; i++) await put();
  t.deepEqual(served.slice(4), ['put a', 'put c']);
});
