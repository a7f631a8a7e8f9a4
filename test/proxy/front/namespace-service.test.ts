// Watches, locks, elections and leases of clients with `--namespace`, on a real core node that
// other clients use as well.

import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import {
  CampaignRequest,
  LeaderRequest,
  type LeaderResponse,
  LeaseTimeToLiveRequest,
  LockRequest,
  ProclaimRequest,
  PutRequest,
  RangeRequest,
  ResignRequest,
  UnlockRequest,
  type WatchRequest,
  type WatchResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { namespaceService } from '../../../proxy/front/namespace-service.ts';
import { createProxyMetrics } from '../../../proxy/proxy-metrics.ts';
import { createProxyService } from '../../../proxy/proxy-service.ts';
import { describeEvent } from '../../harness/model-etcd.ts';
import { prefixEnd, TestNode, testCall, toTheEnd, watchCreate } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

async function proxied() {
  const node = await TestNode.open();
  const proxy = createProxyService({
    name: 'proxy:1/a',
    upstream: node.service,
    clock: node.clock,
    random: seededRandom(1),
    log: silentLogger,
    metrics: createProxyMetrics(() => []),
  });
  return { node, apps: namespaceService(proxy, 'apps/'), tests: namespaceService(proxy, 'tests/') };
}

const keysOf = ({ kvs }: { readonly kvs: readonly { readonly key: Buffer }[] }) => kvs.map(({ key }) => `${key}`);

test('a watch gets the events of the namespace only, under their short names', async (t) => {
  const { node, apps } = await proxied();
  await node.put('apps/a', '0');
  const open = (rest: object) => {
    const stream = new TestStream<WatchRequest, WatchResponse>((call, out) => apps.watch(call, out));
    stream.request(watchCreate('a', rest));
    return stream;
  };
  const one = open({ prevKv: true });
  const some = open({ rangeEnd: prefixEnd('a') });
  const all = new TestStream<WatchRequest, WatchResponse>((call, out) => apps.watch(call, out));
  all.request(watchCreate('', { rangeEnd: toTheEnd, startRevision: 1 }));
  await node.clock.runFor(1_000);
  for (const key of ['a', 'apps/a', 'apps/ab', 'apps/b', 'apps0', 'tests/a']) await node.put(key, '1');
  await node.deleteRange('apps/a');
  await node.clock.runFor(1_000);
  const events = ({ received }: typeof one) => received.flatMap((response) => response.events);
  const seen = (stream: typeof one) => events(stream).map(({ kv }) => `${kv!.key}`);
  t.deepEqual(seen(one), ['a', 'a']);
  t.deepEqual(
    events(one).map(({ prevKv }) => `${prevKv!.key}=${prevKv!.value}`),
    ['a=0', 'a=1'],
  );
  t.deepEqual(seen(some), ['a', 'ab', 'a']);
  t.deepEqual(seen(all), ['a', 'a', 'ab', 'b', 'a'], events(all).map(describeEvent).join());
});

test('locks of the same name in two namespaces are independent, and their keys can be unlocked and read', async (t) => {
  const { node, apps, tests } = await proxied();
  const lock = (service: typeof apps) =>
    node.answer(() => service.lock(LockRequest.create({ name: Buffer.from('job') }), testCall));
  const [first, other] = [await lock(apps), await lock(tests)];
  t.regex(`${first.key}`, /^job\/[0-9a-f]+$/);
  t.regex(`${other.key}`, /^job\/[0-9a-f]+$/);
  t.is((await node.range(`apps/${first.key}`)).kvs.length, 1);
  const owned = await node.answer(() => apps.range(RangeRequest.create({ key: first.key }), testCall));
  t.deepEqual(keysOf(owned), [`${first.key}`]);

  let isSecondLocked = false;
  const second = lock(apps).then((response) => {
    isSecondLocked = true;
    return response;
  });
  await node.clock.runFor(1_000);
  t.false(isSecondLocked);
  await node.answer(() => apps.unlock(UnlockRequest.create({ key: first.key }), testCall));
  await second;
  t.is((await node.range(`apps/${first.key}`)).kvs.length, 0);
});

test('an election is held within the namespace, with a leader key that its other calls accept', async (t) => {
  const { node, apps, tests } = await proxied();
  const name = Buffer.from('boss');
  const { id } = await node.grant(60);
  const observed = new TestStream<LeaderRequest, LeaderResponse>((call, out) => apps.observe(call, out));
  observed.request(LeaderRequest.create({ name }));
  const campaign = CampaignRequest.create({ name, lease: id, value: Buffer.from('one') });
  const { leader } = await node.answer(() => apps.campaign(campaign, testCall));
  t.is(`${leader!.name}`, 'boss');
  t.is(`${leader!.key}`, `boss/${id.toString(16)}`);
  t.is(await node.get(`apps/${leader!.key}`), 'one');
  await node.answer(() => apps.proclaim(ProclaimRequest.create({ leader, value: Buffer.from('two') }), testCall));
  const { kv } = await node.answer(() => apps.leader(LeaderRequest.create({ name }), testCall));
  t.is(`${kv!.key}=${kv!.value}`, `${leader!.key}=two`);
  await t.throwsAsync(
    node.answer(() => tests.leader(LeaderRequest.create({ name }), testCall)),
    { message: /no leader/ },
  );
  await node.clock.runFor(1_000);
  t.deepEqual(
    observed.received.map((response) => `${response.kv!.key}=${response.kv!.value}`),
    [`${leader!.key}=one`, `${leader!.key}=two`],
  );
  await node.answer(() => apps.resign(ResignRequest.create({ leader }), testCall));
  t.is(await node.get(`apps/${leader!.key}`), undefined);
});

test('the keys of a lease are those of the namespace, by their short names', async (t) => {
  const { node, apps } = await proxied();
  const { id } = await node.grant(60);
  await node.put('tests/a', '1', { lease: id });
  await node.answer(() => apps.put(PutRequest.create({ key: Buffer.from('a'), lease: id }), testCall));
  const request = LeaseTimeToLiveRequest.create({ id, keys: true });
  const { keys } = await node.answer(() => apps.leaseTimeToLive(request, testCall));
  t.deepEqual(keys.map(String), ['a']);
});
