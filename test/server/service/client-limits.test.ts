import test from 'ava';
import type { Call } from '../../../common/wire/api/call.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LockRequest,
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { type ClientLimits, Clients, clientLimitDefaults, resources } from '../../../server/service/client-limits.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';
import { addUser, callAs, enableAuth } from '../auth/node-users.ts';

const tooMany = { message: 'etcdserver: too many requests' };
const from = (peer: string): Call => ({ ...testCall, peer });
const bytes = (text: string): Buffer => Buffer.from(text);

const openNode = (limits: Partial<ClientLimits>): Promise<TestNode> =>
  TestNode.open({ clientLimits: { ...clientLimitDefaults, ...limits } });

const usage = (node: TestNode) => resources.map((resource) => node.node.clients.largest(resource));

test('a client is its user, or without one the network of its address', (t) => {
  const userOf = ({ metadata }: Call) => metadata.get('token');
  const clients = new Clients({
    limits: clientLimitDefaults,
    userOf,
    clock: new SimulatedClock(),
    log: new RecordingLogger(),
  });
  const nameOf = (peer: string, metadata = new Map<string, string>()) => clients.nameOf({ ...from(peer), metadata });
  t.is(nameOf('10.0.0.7:1', new Map([['token', 'alice']])), 'user alice');
  t.is(nameOf('10.0.0.7:1'), nameOf('10.0.0.7:2'));
  t.is(nameOf('10.0.0.7:1'), nameOf('[::ffff:10.0.0.7]:1'));
  t.not(nameOf('10.0.0.7:1'), nameOf('10.0.0.8:1'));
  t.is(nameOf('[2001:db8::1]:1'), nameOf('[2001:db8::ffff:2]:1'));
  t.not(nameOf('[2001:db8::1]:1'), nameOf('[2001:db8:1::1]:1'));
  t.notThrows(() => nameOf(''));
});

test('requests in progress are limited per client, and others are served', async (t) => {
  const node = await openNode({ requests: 2 });
  const put = (call: Call) => node.service.put(PutRequest.create({ key: bytes('a') }), call);
  const first = [put(from('10.0.0.1:1')), put(from('10.0.0.1:2'))];
  t.throws(() => put(from('10.0.0.1:3')), tooMany);
  const other = put(from('10.0.0.2:1'));
  await node.clock.outcome(Promise.all([...first, other]));
  await node.answer(() => put(from('10.0.0.1:3')));
  t.is(node.node.clients.refusals.requests, 1);
  t.is(node.log.of('warn', 'a client has reached its limit of requests').length, 1);
});

test('a user has one share, wherever its calls come from', async (t) => {
  const node = await openNode({ requests: 1 });
  await addUser(node, 'alice', [['READWRITE', 'a']]);
  const root = await enableAuth(node);
  const alice = await callAs(node, 'alice');
  const put = (call: Call) => node.service.put(PutRequest.create({ key: bytes('a') }), call);
  const first = put({ ...alice, peer: '10.0.0.1:1' });
  t.throws(() => put({ ...alice, peer: '10.0.0.2:1' }), tooMany);
  await node.clock.outcome(Promise.all([first, put({ ...root, peer: '10.0.0.1:1' })]));
  t.pass();
});

test('watches beyond the limit are refused one by one, and canceled ones make room', async (t) => {
  const node = await openNode({ watches: 2 });
  const stream = new TestStream<WatchRequest, WatchResponse>(node.service.watch);
  const watch = (key: string) => {
    stream.request(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: bytes(key) }) }));
    return stream.take().at(-1)!;
  };
  t.deepEqual([watch('a').canceled, watch('b').canceled], [false, false]);
  t.is(watch('c').cancelReason, tooMany.message);
  stream.request(WatchRequest.create({ cancelRequest: { watchId: 0 } }));
  t.false(watch('c').canceled);
  stream.cancel();
  t.deepEqual(usage(node), [0, 0, 0, 0]);
});

test('leases are limited per client until they end, by revocation or expiry', async (t) => {
  const node = await openNode({ leases: 2 });
  const grant = (id: bigint, peer = '10.0.0.1:1') =>
    node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id, ttl: 10 }), from(peer)));
  await grant(1n);
  await t.throwsAsync(grant(1n), { message: 'etcdserver: lease already exists' });
  await grant(2n);
  await t.throwsAsync(grant(3n), tooMany);
  await grant(3n, '10.0.0.2:1');
  await node.answer(() => node.service.leaseRevoke(LeaseRevokeRequest.create({ id: 1n }), testCall));
  await grant(4n);
  await node.clock.runFor(20_000);
  t.is(node.node.lessor.size, 0);
  t.deepEqual(usage(node), [0, 0, 0, 0]);
});

test('waiting for a lock counts as a stream, and no call leaves anything counted', async (t) => {
  const node = await openNode({ requests: 1 });
  const lock = () => node.service.lock(LockRequest.create({ name: bytes('l'), lease: 9n }), testCall);
  await node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id: 9n, ttl: 60 }), testCall));
  await node.answer(lock);
  const waiting = node.answer(() => node.service.lock(LockRequest.create({ name: bytes('l'), lease: 0n }), testCall));
  await node.clock.settle();
  t.is(node.node.clients.largest('streams'), 1);
  await node.answer(() => node.service.leaseRevoke(LeaseRevokeRequest.create({ id: 9n }), testCall));
  await waiting;

  const alive = new TestStream(node.service.leaseKeepAlive);
  alive.request(LeaseKeepAliveRequest.create({ id: 1n }));
  await node.clock.settle();
  alive.halfClose();
  await node.clock.settle();
  t.true(alive.ended);
  t.throws(() => node.service.put(PutRequest.create(), testCall), { message: 'etcdserver: key is not provided' });
  t.deepEqual(usage(node).slice(0, 3), [0, 0, 0]);
});

test('clients that use nothing any more take no memory for good', (t) => {
  const clients = new Clients({
    limits: clientLimitDefaults,
    userOf: () => undefined,
    clock: new SimulatedClock(),
    log: new RecordingLogger(),
  });
  clients.take(['address busy', '', ''], 'streams');
  for (let i = 0; i < 100_000; i++) {
    clients.take([`address ${i}`, '', ''], 'leases');
    clients.release([`address ${i}`, '', ''], 'leases');
  }
  t.true(clients.size < 2_000);
  t.is(clients.largest('streams'), 1);
});

test('a connection with few calls is served although another one of its client has reached the limit', async (t) => {
  const node = await openNode({ requests: 20 });
  const put = (call: Call) => node.service.put(PutRequest.create({ key: bytes('a') }), call);
  const flood = Array.from({ length: 20 }, (_, at) => put({ ...from('10.0.0.1:1'), concurrentCalls: at + 1 }));
  t.throws(() => put({ ...from('10.0.0.1:1'), concurrentCalls: 21 }), tooMany);
  const agent = put({ ...from('10.0.0.1:2'), concurrentCalls: 1 });
  await t.notThrowsAsync(node.clock.outcome(Promise.all([...flood, agent])));
});
