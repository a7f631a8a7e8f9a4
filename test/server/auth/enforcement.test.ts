// What users may do, on a whole node.

import test from 'ava';
import type { Call, MaybePromise } from '../../../common/wire/api/call.ts';
import {
  AuthDisableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  StatusRequest,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { spaceReportName } from '../../../common/wire/api/space-report.ts';
import { Passwords } from '../../../server/auth/passwords.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';
import { addUser, callAs, enableAuth, withToken } from './node-users.ts';

const denied = 'etcdserver: permission denied';
const bytes = (text: string): Buffer => Buffer.from(text);

/** `ok`, or the error's message without etcd's prefix. */
async function outcome(node: TestNode, call: (service: Service) => MaybePromise<unknown>): Promise<string> {
  try {
    await node.answer(() => call(node.service));
    return 'ok';
  } catch (error) {
    return (error as Error).message.replace('etcdserver: ', '');
  }
}

/** Alice may read and write [a, b), read `r` and write `w`. */
async function withAlice(): Promise<{ node: TestNode; root: Call; alice: Call }> {
  const node = await TestNode.open();
  await addUser(node, 'alice', [
    ['READWRITE', 'a', 'b'],
    ['READ', 'r'],
    ['WRITE', 'w'],
  ]);
  const root = await enableAuth(node);
  return { node, root, alice: await callAs(node, 'alice') };
}

const get = (key: string, rangeEnd = ''): RangeRequest =>
  RangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
const put = (key: string, rest: Partial<PutRequest> = {}): PutRequest =>
  PutRequest.create({ key: bytes(key), value: bytes('v'), ...rest });
const del = (key: string, rest: Partial<DeleteRangeRequest> = {}): DeleteRangeRequest =>
  DeleteRangeRequest.create({ key: bytes(key), ...rest });

test('a user reads and writes what its roles permit, and nothing else', async (t) => {
  const { node, root, alice } = await withAlice();
  const outcomes = async (call: Call) => ({
    get: await outcome(node, (service) => service.range(get('a'), call)),
    getRange: await outcome(node, (service) => service.range(get('a', 'b'), call)),
    getMore: await outcome(node, (service) => service.range(get('a', 'c'), call)),
    getAll: await outcome(node, (service) => service.range(get('\0', '\0'), call)),
    getWriteOnly: await outcome(node, (service) => service.range(get('w'), call)),
    put: await outcome(node, (service) => service.put(put('a1'), call)),
    putReadOnly: await outcome(node, (service) => service.put(put('r'), call)),
    putWriteOnly: await outcome(node, (service) => service.put(put('w'), call)),
    putShowingPrevious: await outcome(node, (service) => service.put(put('w', { prevKv: true }), call)),
    delete: await outcome(node, (service) => service.deleteRange(del('w'), call)),
    deleteShowingPrevious: await outcome(node, (service) => service.deleteRange(del('w', { prevKv: true }), call)),
    deleteMore: await outcome(node, (service) => service.deleteRange(del('a', { rangeEnd: bytes('\0') }), call)),
  });
  const no = 'permission denied';
  t.deepEqual(await outcomes(alice), {
    get: 'ok',
    getRange: 'ok',
    getMore: no,
    getAll: no,
    getWriteOnly: no,
    put: 'ok',
    putReadOnly: no,
    putWriteOnly: 'ok',
    putShowingPrevious: no,
    delete: 'ok',
    deleteShowingPrevious: no,
    deleteMore: no,
  });
  for (const [call, expected] of [
    [root, 'ok'],
    [testCall, 'user name is empty'],
    [withToken('forged'), 'invalid auth token'],
  ] as const) {
    t.deepEqual(new Set(Object.values(await outcomes(call))), new Set([expected]));
  }
});

test('a transaction needs the permissions of both branches and of its comparisons', async (t) => {
  const { node, alice } = await withAlice();
  const compare = (key: string): Compare[] => [Compare.create({ key: bytes(key) })];
  const range = [RequestOp.create({ requestRange: get('secret') })];
  const write = [RequestOp.create({ requestPut: put('secret') })];
  const show = [RequestOp.create({ requestPut: put('w', { prevKv: true }) })];
  const remove = [RequestOp.create({ requestDeleteRange: del('secret') })];
  const nested = [RequestOp.create({ requestTxn: TxnRequest.create({ failure: range }) })];
  const own = [RequestOp.create({ requestPut: put('a') })];
  const txn = (request: Partial<TxnRequest>): Promise<string> =>
    outcome(node, (service) => service.txn(TxnRequest.create(request), alice));
  t.is(await txn({ compare: compare('r'), success: own, failure: own }), 'ok');
  t.is(await txn({ compare: compare('secret'), success: own }), 'permission denied');
  for (const ops of [range, write, show, remove, nested]) {
    t.is(await txn({ success: ops }), 'permission denied');
    t.is(await txn({ failure: ops }), 'permission denied');
  }
});

test('a lease belongs to those who may write its keys', async (t) => {
  const { node, root, alice } = await withAlice();
  await node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id: 7n, ttl: 100 }), alice));
  const keys = LeaseTimeToLiveRequest.create({ id: 7n, keys: true });
  t.is(await outcome(node, (service) => service.put(put('a', { lease: 7n }), alice)), 'ok');
  t.is(await outcome(node, (service) => service.leaseTimeToLive(keys, alice)), 'ok');
  t.is(await outcome(node, (service) => service.put(put('secret', { lease: 7n }), root)), 'ok');
  t.is(await outcome(node, (service) => service.put(put('a2', { lease: 7n }), alice)), 'permission denied');
  t.is(await outcome(node, (service) => service.leaseTimeToLive(keys, alice)), 'permission denied');
  t.is(
    await outcome(node, (service) => service.leaseRevoke(LeaseRevokeRequest.create({ id: 7n }), alice)),
    'permission denied',
  );
  const renewal = new TestStream((_call, out) => node.service.leaseKeepAlive(alice, out));
  renewal.request(LeaseKeepAliveRequest.create({ id: 7n }));
  await node.clock.settle();
  t.is(renewal.error?.message, denied);
  t.is(await outcome(node, (service) => service.leaseRevoke(LeaseRevokeRequest.create({ id: 7n }), root)), 'ok');
});

test('a lease expires although nobody asks for it with credentials', async (t) => {
  const { node, root, alice } = await withAlice();
  await node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id: 7n, ttl: 2 }), alice));
  await node.answer(() => node.service.put(put('a', { lease: 7n }), alice));
  await node.clock.advance(10_000);
  const { count } = await node.answer(async () => node.service.range(get('a'), root));
  t.is(count, 0);
});

function watch(node: TestNode, call: Call, key: string, rangeEnd = '') {
  const stream = new TestStream<WatchRequest, WatchResponse>((_call, out) => node.service.watch(call, out));
  const createRequest = WatchCreateRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
  stream.request(WatchRequest.create({ createRequest }));
  return stream;
}

test('a watch ends when its user loses the permission', async (t) => {
  const { node, root, alice } = await withAlice();
  const stream = watch(node, alice, 'a', 'b');
  await node.answer(() => node.service.put(put('a'), root));
  const revoke = AuthRoleRevokePermissionRequest.create({ role: 'alice', key: bytes('a'), rangeEnd: bytes('b') });
  await node.answer(() => node.service.roleRevokePermission(revoke, root));
  await node.answer(() => node.service.put(put('a', { value: bytes('secret') }), root));
  t.deepEqual(
    stream.received.map(({ events, canceled, cancelReason }) => [events.length, canceled, cancelReason]),
    [
      [0, false, ''],
      [1, false, ''],
      [0, true, `rpc error: code = PermissionDenied desc = ${denied}`],
    ],
  );
});

test('a watch that is not permitted is refused in etcd’s words', async (t) => {
  const { node, alice } = await withAlice();
  const refusals: string[] = [];
  for (const call of [alice, testCall, withToken('forged')]) {
    const stream = watch(node, call, 'secret');
    await node.clock.settle();
    const [answer] = stream.received;
    t.true(answer?.created && answer.canceled);
    refusals.push(answer!.cancelReason);
  }
  t.deepEqual(refusals, [
    'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
    'rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
    'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
  ]);
});

test('a new password ends the tokens and watches of the old one', async (t) => {
  const { node, root, alice } = await withAlice();
  const stream = watch(node, alice, 'a');
  const change = AuthUserChangePasswordRequest.create({ name: 'alice', password: 'new' });
  await node.answer(() => node.service.userChangePassword(change, root));
  t.is(stream.error?.message, 'rollcall: the password of this user was changed');
  t.is(await outcome(node, (service) => service.range(get('a'), alice)), 'invalid auth token');
  await t.throwsAsync(callAs(node, 'alice'), { message: /authentication failed/ });
  const again = await callAs(node, 'alice', 'new');
  t.is(await outcome(node, (service) => service.range(get('a'), again)), 'ok');
});

test('a token expires after its last use, and with its user', async (t) => {
  const { node, root, alice } = await withAlice();
  const read = (): Promise<string> => outcome(node, (service) => service.range(get('a'), alice));
  await node.clock.advance(299_000);
  t.is(await read(), 'ok');
  await node.clock.advance(299_000);
  t.is(await read(), 'ok');
  await node.clock.advance(301_000);
  t.is(await read(), 'invalid auth token');
  t.is(await outcome(node, (service) => service.range(get('a'), root)), 'invalid auth token');
  const [admin, other] = [await callAs(node, 'root'), await callAs(node, 'alice')];
  await node.answer(() => node.service.userDelete(AuthUserDeleteRequest.create({ name: 'alice' }), admin));
  t.is(await outcome(node, (service) => service.range(get('a'), other)), 'invalid auth token');
});

test('authentication and tokens survive a power loss and restarts, and end only when root disables it', async (t) => {
  const { node, root, alice } = await withAlice();
  for (const lose of [() => node.crash(), () => node.kill()]) {
    lose();
    await node.reopen();
    t.is(await outcome(node, (service) => service.range(get('a'), testCall)), 'user name is empty');
    t.is(await outcome(node, (service) => service.range(get('a'), alice)), 'ok');
  }
  await node.restart();
  t.is(await outcome(node, (service) => service.range(get('secret'), alice)), 'permission denied');
  const disable = AuthDisableRequest.create();
  t.is(await outcome(node, (service) => service.authDisable(disable, alice)), 'permission denied');
  t.is(await outcome(node, (service) => service.authDisable(disable, root)), 'ok');
  t.is(await outcome(node, (service) => service.range(get('secret'), testCall)), 'ok');
});

test('a password that was sent before authentication is enabled takes no work afterwards', async (t) => {
  const compared: string[] = [];
  const matches = async (password: string): Promise<boolean> => compared.push(password) > 0;
  const hash = async (password: string): Promise<string> => password;
  const node = await TestNode.open({ passwords: new Passwords({ hash, matches, close: async () => {} }, 4) });
  await addUser(node, 'alice', []);
  await t.throwsAsync(callAs(node, 'alice'), { message: 'etcdserver: authentication is not enabled' });
  await enableAuth(node);
  await callAs(node, 'alice');
  t.deepEqual(compared, ['alice', 'root']);
});

test('an expired token does not come back with a restart', async (t) => {
  const { node, alice } = await withAlice();
  await node.clock.runFor(400_000);
  await node.restart();
  t.is(await outcome(node, (service) => service.range(get('a'), alice)), 'invalid auth token');
});

test('a certificate names its user, unless a proxy has shown it', async (t) => {
  const { node } = await withAlice();
  const alice = { ...testCall, certificateName: 'alice' };
  const proxied = { ...alice, metadata: new Map([['rollcall-via', 'proxy/1']]) };
  t.is(await outcome(node, (service) => service.put(put('a'), alice)), 'ok');
  t.is(await outcome(node, (service) => service.range(get('secret'), alice)), 'permission denied');
  t.is(await outcome(node, (service) => service.put(put('a'), proxied)), 'user name is empty');
});

test('a write with a certificate fails if it is overtaken by a successor of its user', async (t) => {
  const node = await TestNode.open();
  const root = await enableAuth(node);
  await addUser(node, 'anna', [['WRITE', 'a']], root);
  const { replica } = node.node;
  const propose = replica.propose.bind(replica);
  let release = () => {};
  const held = new Promise<void>((resolve) => (release = resolve));
  replica.propose = (command) => (command.put === undefined ? propose(command) : held.then(() => propose(command)));
  const write = node.service.put(put('a'), { ...testCall, certificateName: 'anna' }).catch((error) => error.message);

  await node.answer(() => node.service.userDelete(AuthUserDeleteRequest.create({ name: 'anna' }), root));
  await node.answer(() => node.service.roleDelete(AuthRoleDeleteRequest.create({ role: 'anna' }), root));
  await addUser(node, 'anna', [['WRITE', 'a']], root);
  release();

  t.is(await node.answer(() => write), 'rollcall: the user of this certificate was changed');
});

test('a write succeeds although a change of roles overtakes each of its proposals', async (t) => {
  const node = await TestNode.open();
  const root = await enableAuth(node);
  await addUser(node, 'anna', [['WRITE', 'a']], root);
  const anna = await callAs(node, 'anna');
  const { replica } = node.node;
  const propose = replica.propose.bind(replica);
  let proposals = 0;
  replica.propose = (command) => {
    if (command.put !== undefined)
      void node.service.roleAdd(AuthRoleAddRequest.create({ name: `role-${++proposals}` }), root);
    return propose(command);
  };
  await node.answer(() => node.service.put(PutRequest.create({ key: Buffer.from('a') }), anna));
  t.is(proposals, 2);
});

test('only root and the user of a Kubernetes API server may compact', async (t) => {
  const { alice, node, root } = await withAlice();
  await addUser(node, 'reader', [['READ', '\0', '\0']], root);
  await addUser(node, 'kubernetes', [['READWRITE', 'compact_rev_key']], root);
  const outcomes = [];
  for (const call of [alice, await callAs(node, 'reader'), await callAs(node, 'kubernetes'), root]) {
    await node.answer(() => node.service.put(put('a'), root));
    const request = CompactionRequest.create({ revision: node.revision });
    outcomes.push(await outcome(node, (service) => service.compact(request, call)));
  }
  t.deepEqual(outcomes, ['permission denied', 'permission denied', 'ok', 'ok']);
});

test('only root learns from the status which keys take the room', async (t) => {
  const { alice, node, root } = await withAlice();
  const ask = (call) => (service) =>
    service.status(StatusRequest.create(), { ...call, metadata: new Map([...call.metadata, [spaceReportName, '1']]) });
  t.is(await outcome(node, ask(testCall)), 'user name is empty');
  t.is(await outcome(node, ask(alice)), 'permission denied');
  t.is(await outcome(node, ask(root)), 'ok');
});
