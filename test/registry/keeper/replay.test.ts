// A keeper that reads old changes, again or late, changes nothing that is newer.

import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { drainedKey, drainedTtlSeconds } from '../../../registry/records/drains/drained-instances.ts';
import { heldKey } from '../../../registry/records/leases/held-record.ts';
import { leaseRecordKey } from '../../../registry/records/leases/lease-record.ts';
import { KeptStore } from './kept-store.ts';

test('a deregistration removes only a mark that is older', async (t) => {
  const store = await KeptStore.start(t);
  const start = store.etcd.revision;
  const lease = store.lease('a');
  store.register('web/a', lease);
  store.deregister('web/a');
  store.register('web/a', lease);
  await store.settle();
  store.etcd.put(drainedKey('web', 'a'), '{}');
  await store.replayFrom(start);
  t.deepEqual(store.below('drained'), ['web/a']);
  store.deregister('web/a');
  await store.settle();
  t.deepEqual(store.below('drained'), []);
});

test('a mark survives the expiry and the return of its instance', async (t) => {
  const store = await KeptStore.start(t);
  const start = store.etcd.revision;
  const lease = store.lease('a');
  store.register('web/a', lease);
  store.etcd.put(drainedKey('web', 'a'), '{}');
  await store.expire(lease);
  store.register('web/a', store.lease('a'));
  await store.settle();
  await store.replayFrom(start);
  t.deepEqual(store.below('drained'), ['web/a']);
});

test('a mark outlasts the goodbye of an agent, but not that of "rollcall run"', async (t) => {
  const store = await KeptStore.start(t);
  for (const holder of ['agent', 'run']) {
    const lease = store.lease(holder, { holder });
    store.register(`web/${holder}`, lease);
    store.etcd.put(drainedKey('web', holder), '{}');
    store.etcd.delete(leaseRecordKey(holder, lease));
    await store.expire(lease);
  }
  t.deepEqual(store.below('drained'), ['web/agent']);
});

test('a mark outlasts an agent whose goodbye only the last keeper has seen', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  store.register('web/a', lease);
  store.etcd.put('/rollcall/nodes/a', '{"address":"10.0.0.1"}', lease);
  store.etcd.put(drainedKey('web', 'a'), '{}');
  const goodbye = store.etcd.delete(leaseRecordKey('a', lease));
  await store.expire(lease);
  await store.replayFrom(goodbye);
  t.deepEqual(store.below('drained'), ['web/a']);
});

test('the lease of a mark is renewed only while its instance is there', async (t) => {
  const store = await KeptStore.start(t);
  store.register('web/there', store.lease('there'));
  for (const [at, slot] of ['there', 'absent'].entries()) {
    // Shorter than `drainedTtlSeconds`, which only makes the test faster.
    store.etcd.grant(BigInt(100 + at), drainedTtlSeconds / 600);
    store.etcd.put(drainedKey('web', slot), '{}', BigInt(100 + at));
  }
  await store.clock.runFor(1000 * (drainedTtlSeconds / 300));
  t.deepEqual(store.below('drained'), ['web/there']);
});

test('an old expiry does not bring back a hold that is over', async (t) => {
  const store = await KeptStore.start(t);
  const start = store.etcd.revision;
  const lease = store.lease('a');
  for (const name of ['released/a', 'deregistered/a', 'held/a']) store.register(name, lease);
  await store.expire(lease);
  store.etcd.delete(heldKey('released', 'a'));
  store.register('deregistered/a', store.lease('a'));
  store.deregister('deregistered/a');
  await store.settle();
  const end = store.etcd.revision;
  await store.replayFrom(start);
  t.deepEqual(store.below('held'), ['held/a']);
  t.deepEqual(store.writesAfter(end, / (held|names)\//), []);
});

test('an old return does not end a newer hold, which the next return does', async (t) => {
  const store = await KeptStore.start(t);
  const start = store.etcd.revision;
  for (let outage = 0; outage < 2; outage++) {
    const lease = store.lease('a');
    store.register('web/a', lease);
    await store.settle();
    await store.expire(lease);
  }
  const end = store.etcd.revision;
  await store.replayFrom(start);
  t.deepEqual(store.writesAfter(end, / (held|names)\//), []);
  store.register('web/a', store.lease('a'));
  await store.settle();
  t.deepEqual(store.below('held'), []);
});

test('an instance that returns and expires while there is no keeper is held without a gap', async (t) => {
  const store = await KeptStore.start(t);
  const first = store.lease('a');
  store.register('web/a', first);
  await store.expire(first);
  await store.stopKeeper();
  const second = store.lease('a');
  store.register('web/a', second, { tags: ['new'] });
  await store.expire(second);
  const end = store.etcd.revision;
  await store.startKeeper();
  t.deepEqual(store.writesAfter(end, / held\//), ['put held/web/a']);
});

test('a hold is not written late if its instance has come and gone meanwhile', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  store.register('web/a', lease);
  const { service } = store.etcd;
  const { txn } = service;
  service.txn = () => Promise.reject(apiError('tooManyRequests'));
  await store.expire(lease);
  store.register('web/a', store.lease('a'));
  store.deregister('web/a');
  service.txn = txn;
  await store.clock.runFor(3_000);
  t.deepEqual(store.writesAfter(0, / held\//), []);
});

test('an instance that is back before a new keeper decides counts among those that went silent', async (t) => {
  const store = await KeptStore.start(t);
  const leases = [store.lease('a'), store.lease('b')] as const;
  store.register('web/a', leases[0]);
  store.register('web/b', leases[1]);
  await store.settle();
  await store.stopKeeper();
  await store.expire(leases[0]);
  await store.expire(leases[1]);
  store.register('web/a', store.lease('a'));
  await store.startKeeper();
  t.deepEqual(store.below('held'), ['web/b']);
});
