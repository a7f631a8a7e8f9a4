import { lockKey } from '../../../registry/records/kv/kv-records.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { bridgeSource, handOverPrefix } from '../../../registry/records/sync/consul-bridge.ts';
import {
  syncHolder,
  syncLeaderRecords,
  syncPrefix,
  syncStatusRecords,
} from '../../../registry/records/sync/sync-records.ts';
import { Etcd } from '../../harness/etcd.ts';
import { withEtcd } from '../../harness/tools.ts';
import { runToEnd } from '../verb-run.ts';

withEtcd('doctor reads how far the move is from the keys of a bridge', async (t) => {
  const etcd = await Etcd.start(t);
  const run = async (...args: string[]): Promise<string> =>
    (await runToEnd(['--endpoints', etcd.endpoint, ...args])).stdout;
  t.notRegex(await run('doctor'), /consul/i);
  const node = 'consul.sync';
  const prefix = syncPrefix(node);
  const status = { term: 1, source: bridgeSource('dc1'), problems: [], problemCount: 0 };
  const copy = JSON.stringify({ address: '127.0.0.1', port: 1, status: 'critical', node, sourceNode: 'host-a' });
  const keys = [
    [leaseRecordKey(node, 1n), leaseRecords.format({ node, holder: syncHolder, ttlSeconds: 60, since: 0 })],
    [syncLeaderRecords.key(node), '{"name":"one"}'],
    [syncStatusRecords.key(node), syncStatusRecords.format(status)],
    [`${prefix}nodes/host-a`, '127.0.0.1'],
    [`${prefix}nodes/host-b`, '127.0.0.1'],
    [nodeKey('host-a'), '127.0.0.1'],
    [`/rollcall/services/web/${node}~web-1~0`, copy],
    [lockKey('a-session', 'job'), 'x'],
  ] as const;
  for (const [key, value] of keys) await run('put', key, value);

  const before = await run('doctor');
  t.regex(before, /consul: consul.sync: 1 of 2 hosts have moved\n/);
  t.regex(before, /only in Consul's agent: web on host-a\n/);
  t.regex(before, /warning {2}consul: consul.sync does not export/);
  t.regex(before, /PROBLEM {2}consul: .*the locks held here \(1\)/);

  await run('put', `${prefix}keys-copied`, JSON.stringify({ at: Date.now(), keys: 7 }));
  await run('put', `${handOverPrefix(node)}host-a`, 'x');
  const after = await run('doctor');
  t.regex(after, /the keys \(7\) were copied/);
  t.notRegex(after, /Consul's agent|PROBLEM {2}consul/);
});
