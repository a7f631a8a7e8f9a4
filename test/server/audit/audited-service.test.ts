import test from 'ava';
import type { Call, MaybePromise } from '../../../common/wire/api/call.ts';
import {
  AuthenticateRequest,
  AuthUserChangePasswordRequest,
  Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../../../common/wire/api/generated/service.ts';
import type { Method } from '../../../common/wire/api/method.ts';
import { auditLine } from '../../../server/audit/audit-log.ts';
import type { Details } from '../../../server/audit/call-details.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';
import { addUser, callAs, enableAuth, withToken } from '../auth/node-users.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const put = (key: string): PutRequest => PutRequest.create({ key: bytes(key), value: bytes('v') });

class AuditedNode {
  readonly #lines: string[];
  readonly node: TestNode;

  private constructor(node: TestNode, lines: string[]) {
    this.node = node;
    this.#lines = lines;
  }

  static async open(reads = false): Promise<AuditedNode> {
    const lines: string[] = [];
    const log = { add: (fields: Details) => lines.push(auditLine(fields)) };
    return new AuditedNode(await TestNode.open({ audit: { log, reads } }), lines);
  }

  /** The entries since the last call of this method. */
  take(): Record<string, unknown>[] {
    return this.#lines.splice(0).map((line) => JSON.parse(line));
  }

  /** Makes a call, whatever its outcome, and returns what was recorded. */
  async recorded(call: (service: Service) => MaybePromise<unknown>): Promise<Record<string, unknown>[]> {
    this.take();
    await this.node.answer(() => call(this.node.service)).catch(() => undefined);
    return this.take();
  }
}

test('a change is recorded with caller, key, result and revision', async (t) => {
  const audited = await AuditedNode.open();
  const call = { ...testCall, peer: '10.0.0.7:4711', certificateName: 'web' };
  const from = { address: '10.0.0.7:4711', certificate: 'web', result: 'OK' };
  t.deepEqual(await audited.recorded((service) => service.put(put('a'), call)), [
    { call: 'put', ...from, key: 'a', revision: 2 },
  ]);
  const range = DeleteRangeRequest.create({ key: bytes('a'), rangeEnd: bytes('b') });
  t.deepEqual(await audited.recorded((service) => service.deleteRange(range, call)), [
    { call: 'deleteRange', ...from, key: 'a', rangeEnd: 'b', deleted: 1, revision: 3 },
  ]);
  const lease = LeaseGrantRequest.create({ id: 255n, ttl: 60 });
  t.deepEqual(await audited.recorded((service) => service.leaseGrant(lease, call)), [
    { call: 'leaseGrant', ...from, lease: 'ff', ttl: 60, revision: 3 },
  ]);
});

test('a call through a proxy is recorded with both addresses, and a client cannot hide its own', async (t) => {
  const audited = await AuditedNode.open();
  const recorded = async (metadata: Record<string, string>) => {
    const call = { ...testCall, peer: '10.0.0.1:2', metadata: new Map(Object.entries(metadata)) };
    const [entry] = await audited.recorded((service) => service.put(put('a'), call));
    return { address: entry!.address, via: entry!.via, clients: entry!.clients };
  };
  t.deepEqual(await recorded({ 'rollcall-via': 'proxy/1', 'rollcall-clients': '10.0.0.9:1' }), {
    address: '10.0.0.1:2',
    via: 'proxy/1',
    clients: '10.0.0.9:1',
  });
  t.deepEqual(await recorded({ 'rollcall-clients': '10.0.0.9:1' }), {
    address: '10.0.0.1:2',
    via: undefined,
    clients: undefined,
  });
});

test('a transaction is recorded with the keys of the branch that was taken', async (t) => {
  const audited = await AuditedNode.open();
  const putOp = (key: string) => RequestOp.create({ requestPut: put(key) });
  const exists = (key: string) => Compare.create({ key: bytes(key), target: 1, result: 1, createRevision: 0 });
  const inner = TxnRequest.create({ compare: [exists('x')], success: [putOp('never')], failure: [putOp('nested')] });
  const request = TxnRequest.create({
    compare: [exists('x')],
    success: [putOp('never')],
    failure: [putOp('b'), RequestOp.create({ requestTxn: inner })],
  });
  const [entry] = await audited.recorded((service) => service.txn(request, testCall));
  t.false(entry?.succeeded);
  t.deepEqual(entry?.operations, [{ put: 'b' }, { put: 'nested' }]);
});

test('reads are recorded only if that was asked for', async (t) => {
  for (const reads of [false, true]) {
    const audited = await AuditedNode.open(reads);
    const get = RangeRequest.create({ key: bytes('a') });
    const readTxn = TxnRequest.create({ success: [RequestOp.create({ requestRange: get })] });
    t.is((await audited.recorded((service) => service.range(get, testCall))).length, reads ? 1 : 0);
    t.is((await audited.recorded((service) => service.txn(readTxn, testCall))).length, reads ? 1 : 0);
    const watch = new TestStream(audited.node.service.watch);
    const createRequest = WatchCreateRequest.create({ key: bytes('a') });
    watch.request(WatchRequest.create({ createRequest }));
    await audited.node.clock.settle();
    const watched = audited.take().map(({ call, key, result }) => ({ call, key, result }));
    t.deepEqual(watched, reads ? [{ call: 'watch', key: 'a', result: 'OK' }] : []);
    watch.cancel();
    t.deepEqual(audited.take(), []);
  }
});

test('refused calls are recorded, reads and streams included', async (t) => {
  const audited = await AuditedNode.open();
  const { node } = audited;
  await addUser(node, 'alice', [['READWRITE', 'a']]);
  const root = await enableAuth(node);
  const alice = await callAs(node, 'alice');
  await node.answer(() => node.service.leaseGrant(LeaseGrantRequest.create({ id: 7n, ttl: 60 }), root));
  await node.answer(() => node.service.put(PutRequest.create({ ...put('b'), lease: 7n }), root));
  const get = RangeRequest.create({ key: bytes('b') });
  const denied = { result: 'PERMISSION_DENIED', error: 'etcdserver: permission denied' };
  t.deepEqual(await audited.recorded((service) => service.range(get, alice)), [
    { call: 'range', user: 'alice', address: 'test', key: 'b', ...denied },
  ]);
  t.deepEqual(await audited.recorded((service) => service.put(put('b'), alice)), [
    { call: 'put', user: 'alice', address: 'test', key: 'b', ...denied },
  ]);
  const forged = { result: 'UNAUTHENTICATED', error: 'etcdserver: invalid auth token' };
  t.deepEqual(await audited.recorded((service) => service.range(get, withToken('forged'))), [
    { call: 'range', address: 'test', key: 'b', ...forged },
  ]);

  const as = (call: Call) => ({
    watch: new TestStream((own, out) => node.service.watch({ ...own, metadata: call.metadata }, out)),
    keepAlive: new TestStream((own, out) => node.service.leaseKeepAlive({ ...own, metadata: call.metadata }, out)),
  });
  const { watch, keepAlive } = as(alice);
  watch.request(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: bytes('a') }) }));
  watch.request(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: bytes('b') }) }));
  await node.clock.settle();
  t.deepEqual(audited.take(), [{ call: 'watch', user: 'alice', address: 'test', key: 'b', ...denied }]);
  keepAlive.request(LeaseKeepAliveRequest.create({ id: 7n }));
  await node.clock.settle();
  t.deepEqual(audited.take(), [{ call: 'leaseKeepAlive', user: 'alice', address: 'test', lease: '7', ...denied }]);
});

test('a user who changes a password is named, though its token ends with the change', async (t) => {
  const audited = await AuditedNode.open();
  const root = await enableAuth(audited.node);
  const request = AuthUserChangePasswordRequest.create({ name: 'root', password: 'new' });
  const [entry] = await audited.recorded((service) => service.userChangePassword(request, root));
  t.deepEqual(
    { user: entry?.user, targetUser: entry?.targetUser, result: entry?.result },
    { user: 'root', targetUser: 'root', result: 'OK' },
  );
  const login = AuthenticateRequest.create({ name: 'root', password: 'wrong' });
  const [failed] = await audited.recorded((service) => service.authenticate(login, testCall));
  t.deepEqual([failed?.targetUser, failed?.result], ['root', 'INVALID_ARGUMENT']);
});

test('no call records a value, a password or a token', async (t) => {
  const audited = await AuditedNode.open(true);
  const { node } = audited;
  const secret = 'hunter2';
  const call = { ...testCall, metadata: new Map([['token', secret]]) };
  // Fields that may be logged are left out; every other text or byte field holds the secret.
  const logged = new Set(['key', 'rangeEnd', 'name', 'user', 'role', 'peerUrls', 'version']);
  const filled = (type: Record<string, unknown>): Record<string, unknown> =>
    Object.fromEntries(
      Object.entries(type).map(([field, value]) => {
        if (logged.has(field)) return [field, value];
        if (typeof value === 'string') return [field, secret];
        return [field, Buffer.isBuffer(value) ? bytes(secret) : value];
      }),
    );
  const names = new Set<MethodName>();
  for (const method of Object.values<Method>(methods)) {
    if (method.requestStream || method.responseStream) continue;
    const name = method.name as MethodName;
    const type = method.request as unknown as { create(): Record<string, unknown> };
    const handler = node.service[name] as unknown as (request: unknown, call: Call) => MaybePromise<unknown>;
    for (const entry of await audited.recorded(() => handler(filled(type.create()), call))) {
      names.add(entry.call as MethodName);
      t.false(JSON.stringify(entry).includes(secret), JSON.stringify(entry));
    }
  }
  const unary = Object.values<Method>(methods).filter((method) => !method.requestStream && !method.responseStream);
  t.is(names.size, unary.length);
});
