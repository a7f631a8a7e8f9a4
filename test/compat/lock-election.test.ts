// The Lock and Election services compared: Debian's etcd, a core node, a follower of three, and a
// proxy for one get the same requests over the JSON gateway and must give the same responses. Then
// waiting, deadlines and disconnects, and the same calls over gRPC with grpc-js.

import grpc from '@grpc/grpc-js';
import { methods } from '../../common/wire/api/generated/service.ts';
import {
  comparableJson,
  etcdEndpoint,
  followerEndpoint,
  postJson as post,
  proxyEndpoint,
  rollcallEndpoint,
} from '../harness/endpoints.ts';
import { eventually } from '../harness/eventually.ts';
import { grpcCalls } from '../harness/grpc-calls.ts';
import { missingTools, testUnless, withTools } from '../harness/tools.ts';

const compare = withTools('etcd');

const base64 = (text: string): string => Buffer.from(text).toString('base64');

const leader = { name: base64('e'), key: base64('e/6f'), rev: '6', lease: '111' };

/** Each step depends on the previous ones, because revisions count. */
const scenario: readonly (readonly [path: string, body: object])[] = [
  ['lock/lock', { name: base64('m'), lease: '12345' }],
  ['lock/unlock', {}],
  ['lock/unlock', { key: base64('nothing') }],
  ['lease/grant', { TTL: '100', ID: '111' }],
  ['lease/grant', { TTL: '100', ID: '222' }],
  ['lock/lock', { name: base64('m'), lease: '111' }],
  ['lock/lock', { name: base64('m'), lease: '111' }],
  ['kv/range', { key: base64('m/'), range_end: base64('m0') }],
  ['lock/unlock', { key: base64('m/6f') }],
  ['lock/lock', { lease: '222' }],
  ['kv/range', { key: base64('/'), range_end: base64('0') }],
  ['election/leader', { name: base64('e') }],
  ['election/leader', {}],
  ['election/proclaim', {}],
  ['election/resign', {}],
  ['election/campaign', { name: base64('e'), lease: '333', value: base64('v') }],
  ['lock/unlock', { key: base64('/de') }],
  ['election/campaign', { name: base64('e'), lease: '111', value: base64('v') }],
  ['election/campaign', { name: base64('e'), lease: '111', value: base64('w') }],
  ['election/leader', { name: base64('e') }],
  ['election/proclaim', { leader: { ...leader, rev: '99' }, value: base64('x') }],
  ['election/proclaim', { leader, value: base64('x') }],
  ['election/resign', { leader: { ...leader, rev: '99' } }],
  ['election/leader', { name: base64('e') }],
  ['election/resign', { leader }],
  ['election/resign', { leader }],
  ['election/leader', { name: base64('e') }],
  ['kv/range', { key: base64('\0'), range_end: base64('\0') }],
];

compare('lock and election answer as etcd does: a member alone, a follower, and a proxy', async (t) => {
  const theirs = await etcdEndpoint(t);
  const ours = await Promise.all([rollcallEndpoint(t), followerEndpoint(t), proxyEndpoint(t)]);
  for (const [path, body] of scenario) {
    const wanted = comparableJson(await post(theirs, path, body));
    for (const [index, address] of ours.entries()) {
      const title = `${path} ${JSON.stringify(body)} of ${['a member', 'a follower', 'a proxy'][index]}`;
      t.deepEqual(comparableJson(await post(address, path, body)), wanted, title);
    }
  }
});

async function keys(address: string, prefix: string): Promise<string[]> {
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  const { body } = await post(address, 'kv/range', { key: base64(prefix), range_end: base64(end) });
  const kvs: { key: string }[] = JSON.parse(body).kvs ?? [];
  return kvs.map(({ key }) => Buffer.from(key, 'base64').toString());
}

for (const [where, open] of [
  ['etcd', etcdEndpoint],
  ['a core node', rollcallEndpoint],
  ['a proxy', proxyEndpoint],
] as const) {
  testUnless(where === 'etcd' ? missingTools('etcd') : undefined)(
    `a waiting lock of ${where} goes with its deadline or its client`,
    async (t) => {
      const address = await open(t);
      for (const ID of ['1', '2']) await post(address, 'lease/grant', { TTL: '100', ID });
      await post(address, 'lock/lock', { name: base64('m'), lease: '1' });

      const late = await post(
        address,
        'lock/lock',
        { name: base64('m'), lease: '2' },
        { headers: { 'grpc-timeout': '300m' } },
      );
      // In etcd, the server may notice the deadline before its gateway does, and reports it as an unknown error.
      if (where !== 'etcd' || late.status !== 500) t.is(late.status, 504);
      t.is(JSON.parse(late.body).message, 'context deadline exceeded');
      await eventually('only the first lock is left', async () => (await keys(address, 'm/')).join() === 'm/1');

      const leaving = new AbortController();
      const gone = post(address, 'lock/lock', { name: base64('m'), lease: '2' }, { signal: leaving.signal });
      await eventually('the second lock waits', async () => (await keys(address, 'm/')).join() === 'm/1,m/2');
      leaving.abort(new Error('the client left'));
      await t.throwsAsync(gone);
      await eventually('only the first lock is left', async () => (await keys(address, 'm/')).join() === 'm/1');
    },
  );
}

for (const [where, open] of [
  ['etcd', etcdEndpoint],
  ['a core node', rollcallEndpoint],
  ['a proxy', proxyEndpoint],
] as const) {
  const name = Buffer.from('chair');
  testUnless(where === 'etcd' ? missingTools('etcd') : undefined)(
    `grpc-js locks, campaigns and observes at ${where}`,
    async (t) => {
      const address = await open(t);
      const { unary, stream } = grpcCalls(t, address);
      for (const id of [1n, 2n]) await unary(methods.leaseGrant, { id, ttl: 100 });

      const held = await unary(methods.lock, { name, lease: 1n });
      const waiting = unary(methods.lock, { name, lease: 2n });
      await eventually('the second candidate waits', async () => (await keys(address, 'chair/')).length === 2);
      await unary(methods.unlock, { key: held.key });
      const next = await waiting;
      t.is(next.key.toString(), 'chair/2');
      await unary(methods.unlock, { key: next.key });

      const observed: string[] = [];
      const observation = stream(methods.observe, { name });
      observation.on('data', ({ kv }) => observed.push(`${kv!.key} ${kv!.value}`));
      observation.on('error', () => {});
      const { leader: anna } = await unary(methods.campaign, { name, lease: 1n, value: Buffer.from('anna') });
      await eventually('the first leader is observed', () => observed.length === 1);
      const second = unary(methods.campaign, { name, lease: 2n, value: Buffer.from('bert') });
      await eventually('the second candidate waits', async () => (await keys(address, 'chair/')).length === 2);
      await unary(methods.proclaim, { leader: anna, value: Buffer.from('anna again') });
      await eventually('the proclamation is observed', () => observed.length === 2);
      await unary(methods.resign, { leader: anna });
      t.is((await second).leader!.key.toString(), 'chair/2');
      await eventually('the next leader is observed', () => observed.length === 3);
      observation.cancel();
      t.deepEqual(observed, ['chair/1 anna', 'chair/1 anna again', 'chair/2 bert']);

      const late = unary(methods.campaign, { name, lease: 1n, value: name }, { deadline: Date.now() + 300 });
      const { code, details } = await t.throwsAsync<grpc.ServiceError>(late);
      // If etcd notices the deadline before the client does, it reports an unknown error.
      if (where === 'etcd' && code === grpc.status.UNKNOWN) t.is(details, 'context deadline exceeded');
      else t.is(code, grpc.status.DEADLINE_EXCEEDED);
      await eventually(
        'only the second candidate is left',
        async () => (await keys(address, 'chair/')).join() === 'chair/2',
      );
    },
  );
}
