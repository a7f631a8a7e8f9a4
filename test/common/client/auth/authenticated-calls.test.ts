// A client with a user, against a core node with authentication in the same process.

import test from 'ava';
import { authenticatedCalls } from '../../../../common/client/auth/authenticated-calls.ts';
import { consumeStream } from '../../../../common/client/service-stream.ts';
import { createWatcher } from '../../../../common/client/watch/watcher.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import type { Call, Outbound } from '../../../../common/wire/api/call.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import {
  AuthRoleAddRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  PutRequest,
  RangeRequest,
} from '../../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../../common/wire/api/generated/service.ts';
import { TestNode, testCall } from '../../../harness/test-node.ts';
import { addUser, callAs, enableAuth } from '../../../server/auth/node-users.ts';

const get = RangeRequest.create({ key: Buffer.from('a') });
const put = PutRequest.create({ key: Buffer.from('a') });

const credentials = { user: 'alice', password: 'alice' };

/** Counts how often the client authenticates. */
async function clientOf(node: TestNode): Promise<{ client: Service; counts: { authenticate: number } }> {
  const counts = { authenticate: 0 };
  const service: Service = {
    ...node.service,
    authenticate: (request, call) => {
      counts.authenticate++;
      return node.service.authenticate(request, call);
    },
  };
  return { client: authenticatedCalls(service, { credentials, clock: node.clock, random: seededRandom(1) }), counts };
}

async function nodeWithAlice(): Promise<TestNode> {
  const node = await TestNode.open();
  await addUser(node, 'alice', [['READWRITE', 'a', 'b']]);
  return node;
}

test('calls that start together authenticate once, and again only when the token has expired', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  const { client, counts } = await clientOf(node);
  await node.answer(() => Promise.all([1, 2, 3].map(() => client.range(get, testCall))));
  await node.answer(() => client.put(put, testCall));
  t.is(counts.authenticate, 1);
  await node.clock.runFor(301_000);
  await node.answer(() => client.put(put, testCall));
  t.is(counts.authenticate, 2);
});

test('a client with a user works before and after authentication is enabled', async (t) => {
  const node = await nodeWithAlice();
  const { client, counts } = await clientOf(node);
  await node.answer(() => client.put(put, testCall));
  await node.answer(() => client.put(put, testCall));
  t.is(counts.authenticate, 1);
  await enableAuth(node);
  await node.answer(() => client.put(put, testCall));
  await t.throwsAsync(
    node.answer(() => client.roleAdd(AuthRoleAddRequest.create({ name: 'x' }), testCall)),
    { message: 'etcdserver: permission denied' },
  );
  t.is(counts.authenticate, 2);
});

test('a call is repeated until the members agree that authentication is enabled', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  let lateAnswers = 3;
  const service: Service = {
    ...node.service,
    authenticate: (request, call) => {
      if (lateAnswers-- > 0) throw apiError('authNotEnabled');
      return node.service.authenticate(request, call);
    },
  };
  const client = authenticatedCalls(service, { credentials, clock: node.clock, random: seededRandom(1) });
  const putting = Promise.resolve(client.put(put, testCall));
  const renewed: bigint[] = [];
  const renewal = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
    (call, out) => client.leaseKeepAlive(call, out),
    {},
    { message: ({ id }) => renewed.push(id), end: (error) => t.fail(error?.message) },
  );
  for (const id of [1n, 2n]) renewal.send({ id });
  await node.clock.runFor(1_000);
  t.truthy(await putting);
  t.deepEqual(renewed, [1n, 2n]);
  renewal.cancel();
});

test('members that never agree end a call with their refusal', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  const service: Service = {
    ...node.service,
    authenticate: () => {
      throw apiError('authNotEnabled');
    },
  };
  const client = authenticatedCalls(service, { credentials, clock: node.clock, random: seededRandom(1) });
  const outcome = t.throwsAsync(async () => client.put(put, testCall), { message: 'etcdserver: user name is empty' });
  await node.clock.runFor(10_000);
  await outcome;
});

test('a new user without a name is refused at once', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  const { client, counts } = await clientOf(node);
  await t.throwsAsync(
    node.answer(() => client.userAdd(AuthUserAddRequest.create({ password: 'x' }), testCall)),
    { message: /permission denied|user name is empty/ },
  );
  t.is(counts.authenticate, 1);
});

test('a client whose certificate has another name authenticates once authentication is enabled', async (t) => {
  const node = await nodeWithAlice();
  const { client } = await clientOf(node);
  const call = { ...testCall, certificateName: 'host-a' };
  await node.answer(() => client.put(put, call));
  await enableAuth(node);
  await t.throwsAsync(
    node.answer(() => node.service.put(put, call)),
    { message: 'etcdserver: permission denied' },
  );
  t.truthy(await node.answer(() => client.put(put, call)));
});

test('a wrong password is not tried with every call', async (t) => {
  const node = await nodeWithAlice();
  const root = await enableAuth(node);
  const change = AuthUserChangePasswordRequest.create({ name: 'alice', password: 'new' });
  await node.answer(() => node.service.userChangePassword(change, root));
  const { client, counts } = await clientOf(node);
  for (let call = 0; call < 5; call++) {
    await t.throwsAsync(
      node.answer(() => client.range(get, testCall)),
      { message: /authentication failed/ },
    );
  }
  t.is(counts.authenticate, 1);
});

test('credentials of the caller are never replaced: a proxy does not lend its own', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  const { client } = await clientOf(node);
  const proxied: Call = { ...testCall, metadata: new Map([['rollcall-via', 'proxy/1']]) };
  const own: Call = { ...testCall, metadata: new Map([['token', 'forged']]) };
  await t.throwsAsync(
    node.answer(() => client.range(get, proxied)),
    { message: 'etcdserver: user name is empty' },
  );
  await t.throwsAsync(
    node.answer(() => client.range(get, own)),
    { message: 'etcdserver: invalid auth token' },
  );
  const refusals: Error[] = [];
  const out: Outbound<unknown> = {
    send: () => true,
    writable: true,
    onDrain: () => {},
    end: () => {},
    fail: (error) => refusals.push(error),
  };
  client.leaseKeepAlive(proxied, out).message({ id: 1n });
  await node.clock.settle();
  t.deepEqual(
    refusals.map(({ message }) => message),
    ['etcdserver: user name is empty'],
  );
});

test('a watch goes on with a new token after a new password, and misses nothing', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  const { client } = await clientOf(node);
  const revisions: number[] = [];
  const lost: string[] = [];
  const watcher = createWatcher(client, {
    clock: node.clock,
    random: seededRandom(1),
    key: Buffer.from('a'),
    onEvents: (_events, revision) => revisions.push(revision),
    onLost: (error) => lost.push(error.message),
    onCompacted: () => t.fail(),
    onRefused: (error) => t.fail(error.message),
  });
  await node.answer(() => client.put(put, testCall));
  const root = await callAs(node, 'root');
  const change = AuthUserChangePasswordRequest.create({ name: 'alice', password: 'alice' });
  await node.answer(() => node.service.userChangePassword(change, root));
  await node.answer(() => client.put(put, testCall));
  await node.clock.runFor(5_000);
  await node.answer(() => client.put(put, testCall));
  await node.clock.settle();
  watcher.close();
  t.deepEqual(revisions, [2, 3, 4]);
  t.true(lost.length > 0);
});

test('a keepalive does not wait for the login that another call needs', async (t) => {
  const node = await nodeWithAlice();
  await enableAuth(node);
  let isRefusing = false;
  const service: Service = {
    ...node.service,
    authenticate: (request, call) => (isRefusing ? new Promise(() => {}) : node.service.authenticate(request, call)),
    put: () => Promise.reject(apiError('invalidAuthToken')),
  };
  const client = authenticatedCalls(service, { credentials, clock: node.clock, random: seededRandom(1) });
  await node.answer(() => client.range(get, testCall));
  isRefusing = true;
  const putting = t.throwsAsync(async () => client.put(put, testCall), { message: /the login waits/ });
  await node.clock.settle();
  const renewed: bigint[] = [];
  const renewal = consumeStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
    (call, out) => client.leaseKeepAlive(call, out),
    {},
    { message: ({ id }) => renewed.push(id), end: (error) => t.fail(error?.message) },
  );
  renewal.send({ id: 1n });
  await node.clock.runFor(1_000);
  t.deepEqual(renewed, [1n]);
  renewal.cancel();
  await node.clock.runFor(10_000);
  await putting;
});
