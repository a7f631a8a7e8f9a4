// What the keeper keeps of a host whose agent went silent.

import test, { type ExecutionContext } from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import { journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { failedPrefix, failedTtlSeconds } from '../../../registry/records/leases/failed-records.ts';
import { leaseRecordKey } from '../../../registry/records/leases/lease-record.ts';
import { failedNodeRecords } from '../../../registry/records/nodes/node.ts';
import { KeptStore } from './kept-store.ts';

function host(store: KeptStore, node: string, holder = 'agent'): bigint {
  const lease = store.lease(node, { holder });
  store.etcd.put(nodeKey(node), '{"address":"10.0.0.1", "future":1}', lease);
  store.register(`web/${node}`, lease);
  store.register(`db/${node}`, lease, { dropExpired: true, status: 'critical' });
  return lease;
}

async function withFailedHost(t: ExecutionContext): Promise<KeptStore> {
  const store = await KeptStore.start(t);
  await store.expire(host(store, 'a'));
  t.deepEqual(failed(store), ['a', 'db/a', 'web/a']);
  return store;
}

const failed = (store: KeptStore): string[] => [...store.below('failed-nodes'), ...store.below('failed')];
const failedLease = ({ etcd }: KeptStore): bigint => etcd.rows.get(`${failedNodeRecords.prefix}a`)!.lease;

test('the last values of a silent host are kept under one lease, after its holds', async (t) => {
  const store = await KeptStore.start(t);
  const lease = host(store, 'a');
  const before = store.etcd.values;
  await store.expire(lease);
  t.is(store.etcd.values[`${failedNodeRecords.prefix}a`], before[nodeKey('a')]);
  t.is(store.etcd.values[`${failedPrefix('db')}a`], before['/rollcall/services/db/a']);
  t.is(store.etcd.rows.get(`${failedPrefix('web')}a`)?.lease, failedLease(store));
  t.is(store.etcd.leases.get(failedLease(store))?.ttl, failedTtlSeconds);
  t.is(store.writesAfter(0, / (held|failed)/)[0], 'put held/web/a');
  t.deepEqual(store.below('names'), ['', 'web']);
});

test('a goodbye is no failure, nor is the expiry of another holder', async (t) => {
  const store = await KeptStore.start(t);
  const lease = host(store, 'a');
  store.etcd.delete(leaseRecordKey('a', lease));
  await store.expire(lease, host(store, 'b', 'run'));
  t.deepEqual(failed(store), []);
});

test('the records go when the host is back, also if no keeper saw that', async (t) => {
  for (const keeper of ['runs', 'replays', 'starts later']) {
    const store = await withFailedHost(t);
    const lease = failedLease(store);
    if (keeper !== 'runs') await store.stopKeeper();
    store.etcd.put(nodeKey('a'), '10.0.0.1');
    if (keeper === 'replays') store.etcd.delete(nodeKey('a'));
    if (keeper !== 'runs') await store.replayFrom(keeper === 'replays' ? 1 : store.etcd.revision);
    await store.settle();
    t.deepEqual(failed(store), [], keeper);
    t.false(store.etcd.leases.has(lease));
  }
});

test('a host that was forgotten stays so, and its records make no entries in the journal', async (t) => {
  for (const revokes of [true, false]) {
    const store = await withFailedHost(t);
    await store.clock.runFor(10_000);
    const journal = () => Object.keys(store.etcd.values).filter((key) => key.startsWith(journalRecords.prefix));
    const before = journal();
    if (revokes) store.etcd.leases.delete(failedLease(store));
    store.etcd.delete(`${failedNodeRecords.prefix}a`);
    await store.clock.runFor(10_000);
    t.deepEqual(failed(store), []);
    t.deepEqual(journal(), before);
    await store.replayFrom(1);
    t.deepEqual(failed(store), []);
  }
});

test('an old return does not remove a newer failure', async (t) => {
  const store = await withFailedHost(t);
  await store.expire(host(store, 'a'));
  const end = store.etcd.revision;
  await store.replayFrom(1);
  t.deepEqual(failed(store), ['a', 'db/a', 'web/a']);
  t.deepEqual(store.writesAfter(end, /delete failed/), []);
});

test('the next keeper writes the records that the last one could not', async (t) => {
  const store = await KeptStore.start(t);
  const lease = host(store, 'a');
  for (let index = 0; index < 120; index++) store.register(`s${index}/a`, lease);
  const { service } = store.etcd;
  const { txn } = service;
  service.txn = (request, call) =>
    store.below('failed').length > 0 && encode(TxnRequest, request).includes('/failed/')
      ? Promise.reject(apiError('tooManyRequests'))
      : txn(request, call);
  await store.expire(lease);
  t.true(store.below('failed').length <= 50);
  await store.stopKeeper();
  service.txn = txn;
  await store.startKeeper();
  t.is(store.below('failed').length, 122);
});

test('beyond a thousand hosts, an old failure makes room for a new one, but a recent one does not', async (t) => {
  const store = await withFailedHost(t);
  await store.clock.runFor(700_000);
  const leases = Array.from({ length: 1_001 }, (_, index) => {
    const lease = store.lease(`h${index}`);
    store.etcd.put(nodeKey(`h${index}`), '10.0.0.1', lease);
    return lease;
  });
  await store.expire(...leases);
  t.is(store.below('failed-nodes').length, 1_000);
  t.deepEqual(store.below('failed'), []);
  t.deepEqual(store.writesAfter(0, /delete failed-nodes/), ['delete failed-nodes/a']);
});
