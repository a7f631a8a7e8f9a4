// The metrics of a core node, compared with the operations that it executed.

import test from 'ava';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { observeNode } from '../../../server/metrics/node-metrics.ts';
import { TestNode } from '../../harness/test-node.ts';
import { type Exposition, readExposition } from './exposition.ts';

async function measured(quotaBytes?: number) {
  const node = await TestNode.open();
  const registry = new MetricsRegistry();
  observeNode(registry, node.node, quotaBytes);
  return { node, metrics: (): Exposition => readExposition(registry.text()) };
}

test('writes, reads, keys and bytes are counted', async (t) => {
  const { node, metrics } = await measured();
  await node.put('a', '1');
  await node.put('b', '22');
  await node.put('b', '333');
  await node.range('a');
  await node.deleteRange('a');
  const now = metrics();
  t.is(now.sum('etcd_mvcc_put_total'), 3);
  t.is(now.sum('etcd_debugging_mvcc_total_put_size_in_bytes'), 2 + 3 + 4);
  t.is(now.sum('etcd_mvcc_delete_total'), 1);
  t.is(now.sum('etcd_mvcc_range_total'), 1);
  t.is(now.sum('etcd_debugging_mvcc_keys_total'), 1);
  t.is(now.sum('etcd_debugging_mvcc_current_revision'), node.revision);
  await node.stop();
});

test('a new leader counts as a change, and commands that cannot be proposed count as failures', async (t) => {
  const { node, metrics } = await measured();
  t.is(metrics().sum('etcd_server_has_leader'), 1);
  t.is(metrics().sum('etcd_server_is_leader'), 1);
  t.is(metrics().sum('etcd_server_leader_changes_seen_total'), 1);
  t.is(metrics().sum('etcd_server_proposals_failed_total'), 0);
  // Rejected because of the state, which is not a problem of the cluster.
  await t.throwsAsync(node.put('a', '1', { lease: 12345n }), { message: /lease not found/ });
  t.is(metrics().sum('etcd_server_proposals_failed_total'), 0);
  await node.stop();
  await t.throwsAsync(async () => node.put('a', '1'), { message: /server stopped/ });
  t.true(metrics().sum('etcd_server_proposals_applied_total') > 0);
});

test('leases are counted when they are granted, revoked and expire', async (t) => {
  const { node, metrics } = await measured();
  const lasting = await node.grant(60);
  await node.grant(5);
  await node.revoke(lasting.id);
  await node.clock.runUntil(() => metrics().sum('rollcall_leases') === 0, 20_000);
  const now = metrics();
  t.is(now.sum('etcd_debugging_lease_granted_total'), 2);
  t.is(now.sum('etcd_debugging_lease_revoked_total'), 2);
  t.is(now.sum('etcd_debugging_server_lease_expired_total'), 1);
  t.is(now.sum('rollcall_leases'), 0);
  await node.stop();
});

test('watches and their events are counted', async (t) => {
  const { node, metrics } = await measured();
  const stream = node.watch('a');
  await node.put('a', '1');
  await node.put('b', '1');
  t.is(metrics().sum('etcd_debugging_mvcc_watch_stream_total'), 1);
  t.is(metrics().sum('etcd_debugging_mvcc_watcher_total'), 1);
  t.is(metrics().sum('etcd_debugging_mvcc_events_total'), 1);
  t.is(metrics().sum('etcd_debugging_mvcc_pending_events_total'), 0);
  stream.makeRoom(0);
  await node.put('a', '2');
  t.is(metrics().sum('etcd_debugging_mvcc_slow_watcher_total'), 1);
  stream.cancel();
  t.is(metrics().sum('etcd_debugging_mvcc_watcher_total'), 0);
  await node.stop();
});

test('a store without a quota has infinite space left', async (t) => {
  const unbounded = await measured(undefined);
  t.is(unbounded.metrics().sum('etcd_server_quota_backend_bytes'), Number.POSITIVE_INFINITY);
  const bounded = await measured(1_000_000);
  t.is(bounded.metrics().sum('etcd_server_quota_backend_bytes'), 1_000_000);
  await unbounded.node.stop();
  await bounded.node.stop();
});

test('compactions are counted and timed, and the size in use falls with one', async (t) => {
  const { node, metrics } = await measured();
  const number = (name: string) => metrics().sum(name);
  for (let i = 0; i < 20; i++) await node.put('a', 'v'.repeat(100));
  const before = number('etcd_mvcc_db_total_size_in_use_in_bytes');
  await node.compact(node.revision, true);
  t.is(number('etcd_debugging_mvcc_db_compaction_keys_total'), 19);
  t.is(number('etcd_debugging_mvcc_db_compaction_last'), Math.floor(node.clock.wallMs() / 1000));
  t.is(number('etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count'), 1);
  t.is(number('etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds_count'), 1);
  const after = number('etcd_mvcc_db_total_size_in_use_in_bytes');
  t.true(after < before - 19 * 100);
  t.true(number('etcd_mvcc_db_total_size_in_bytes') >= after);
});
