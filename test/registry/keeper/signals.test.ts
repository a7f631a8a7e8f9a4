// What readers learn from the keeper's key, its progress and the directory of names.

import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { isCatchingUp, keeperRecord, progressRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { KeptStore } from './kept-store.ts';

function keeperValuesAfter({ etcd }: KeptStore, revision: number): Buffer[] {
  const puts = etcd.history.filter(({ kv, type }) => type === 0 && kv!.modRevision > revision);
  return puts.flatMap(({ kv }) => (kv!.key.toString() === keeperRecord.key() ? kv!.value : []));
}

test('a keeper is catching up at first, also without changes and after a compaction', async (t) => {
  const store = await KeptStore.start(t);
  const [first, second] = keeperValuesAfter(store, 0).map((value) => JSON.parse(value.toString()) as object);
  t.deepEqual(first, { ...second, isCatchingUp: true });
  t.deepEqual(Object.keys(second ?? {}), ['name', 'since', 'keepsIndexes']);
  for (const isCompacted of [false, true]) {
    await store.stopKeeper();
    const start = store.etcd.put('other', '');
    if (isCompacted) store.etcd.compact(start);
    await store.startKeeper();
    t.deepEqual(keeperValuesAfter(store, start).map(isCatchingUp), [true, false]);
  }
});

test('a keeper says again that it has caught up if a restored backup has its key from before that', async (t) => {
  const store = await KeptStore.start(t);
  const { key, lease } = store.etcd.rows.get('/rollcall/registry/keeper')!;
  store.etcd.cut();
  store.etcd.put(key.toString(), keeperValuesAfter(store, 0)[0]!.toString(), lease);
  const restored = store.etcd.put('other', '');
  store.etcd.compact(restored);
  await store.clock.runFor(2_000);
  t.deepEqual(keeperValuesAfter(store, restored).map(isCatchingUp), [false]);
});

test('a new keeper writes the hold before it has caught up, and keeps the name', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  store.register('web/a', lease);
  await store.settle();
  await store.stopKeeper();
  await store.expire(lease);
  const start = store.etcd.revision;
  await store.startKeeper();
  t.deepEqual(store.writesAfter(start, / (?!labels)/), [
    'put keeper',
    'put held/web/a',
    'put progress-leases',
    'put progress',
    'put keeper',
  ]);
});

test('a name stays while the decision about its last instance is not written', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  store.register('web/a', lease);
  store.register('once/a', lease, { dropExpired: true });
  await store.settle();
  const { service } = store.etcd;
  const { leaseGrant } = service;
  service.leaseGrant = () => Promise.reject(apiError('tooManyRequests'));
  const start = store.etcd.revision;
  await store.expire(lease);
  t.deepEqual(store.below('names'), ['', 'once', 'web']);
  service.leaseGrant = leaseGrant;
  await store.clock.runFor(2_000);
  t.deepEqual(store.writesAfter(start, / (held|names)\//), ['put held/web/a', 'delete names/once']);
});

test('deregistrations are followed by one save within a second, and an idle registry by none', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  for (const node of ['a', 'b', 'c']) store.register(`web/${node}`, lease);
  await store.settle();
  const start = store.etcd.revision;
  store.deregister('web/a');
  await store.clock.runFor(200);
  store.deregister('web/b');
  await store.clock.runFor(10);
  const last = store.etcd.revision;
  await store.clock.runFor(800);
  t.is(store.etcd.values[progressRecord.key()], String(last));
  await store.clock.runFor(60_000);
  t.deepEqual(store.writesAfter(start, /./), [
    'put labels/web',
    'put labels/web',
    'put progress-leases',
    'put progress',
  ]);
});
