// `sync consul --remove` on a real Consul and a core node, with the records of a bridge.

import { exportMeta } from '../../../registry/model/consul-bridge.ts';
import { syncsPrefix } from '../../../registry/model/key-kinds.ts';
import { formatLeaseRecord, leaseRecordKey } from '../../../registry/model/lease-record.ts';
import * as records from '../../../registry/model/sync-records.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { startBoth } from './both-registries.ts';

const test = withTools('consul');
const node = 'consul.sync';
type Both = Awaited<ReturnType<typeof startBoth>>;

async function leaveBridge({ consul, grant, putInstance, rollcall }: Both, source = 'Consul dc1'): Promise<void> {
  const lease = await grant();
  const record = formatLeaseRecord({ node, holder: records.syncHolder, ttlSeconds: 600, since: 0 });
  await rollcall('put', '--lease', lease, leaseRecordKey(node, BigInt(`0x${lease}`)), record);
  const status = records.formatSyncStatus({ term: 1, source, problems: [], problemCount: 0 });
  await rollcall('put', '--lease', lease, records.syncStatusKey(node), status);
  await rollcall('put', `${records.syncPrefix(node)}keys-copied`, '{}');
  await putInstance({ node, service: 'db', sourceNode: 'host-b' }, lease);
  for (const [Node, sync] of Object.entries({ 'a-rollcall': node, 'b-rollcall': node, 'c-rollcall': 'other.sync' })) {
    await consul.call('PUT', 'catalog/register', { Node, Address: '127.0.0.1', NodeMeta: exportMeta(sync) });
  }
}

async function nodesOf({ consul }: Both): Promise<readonly string[]> {
  return ((await consul.call('GET', 'catalog/nodes')).json as { Node: string }[]).map(({ Node }) => Node);
}

test('it removes only what this bridge wrote, and leaves no report of a lost sync', async (t) => {
  const both = await startBoth(t);
  const { endpoint, mode, rollcall } = both;
  const flags = ['--http-addr', `127.0.0.1:${await freePort()}`, '--advertise', '127.0.0.1'];
  await startRollcall(t, ['agent', '--endpoints', endpoint, '--data-dir', memoryDirectory(t), ...flags]);
  await eventually('the journal', async () => (await rollcall('get', '--prefix', '/rollcall/')).includes('journal'));
  await leaveBridge(both);
  t.regex(await rollcall('doctor'), /no copy of consul\.sync/);

  await rollcall('put', records.syncLeaderKey(node), '{}');
  t.regex((await mode('--remove')).stderr, /consul\.sync is running/);
  t.is((await nodesOf(both)).length, 4);
  await rollcall('del', records.syncLeaderKey(node));

  const stdout = 'removed 1 instance of consul.sync from Rollcall\nremoved 2 nodes from Consul\n';
  t.deepEqual(await mode('--remove'), { exitCode: 0, stdout, stderr: '' });
  t.deepEqual(await nodesOf(both), ['c-rollcall', 'consul-server']);
  t.is(await rollcall('get', '--prefix', syncsPrefix), '');
  await eventually('the entry', async () => (await rollcall('service', 'history', 'db')).includes('deregistered'));
  t.notRegex(await rollcall('doctor'), /consul\.sync|\bdb\b/);
  t.notRegex(await rollcall('node', 'list'), /consul\.sync/);
  t.is((await mode('--remove')).exitCode, 0);
});

test('it says what it could not remove from Consul, and still cleans Rollcall', async (t) => {
  const both = await startBoth(t, { acls: true });
  const { consul, hasFilterHeader, mode, rollcall, tokenFlags } = both;
  await leaveBridge(both, 'Kubernetes 1234');
  t.regex((await mode('--remove')).stderr, /is a sync of Kubernetes/);
  t.regex(await rollcall('service', 'list'), /db/);
  await rollcall('del', records.syncStatusKey(node));

  const partial = await mode('--remove', ...(await tokenFlags('node "a-rollcall" { policy = "write" }')));
  t.regex(
    partial.stderr,
    hasFilterHeader ? /may not read all exported nodes/ : /^Warning: nodes that the token may not/,
  );
  t.is(partial.exitCode, hasFilterHeader ? 1 : 0);
  const denied = await mode('--remove', ...(await tokenFlags('node_prefix "" { policy = "read" }')));
  t.regex(denied.stderr, /node b-rollcall: .*Permission denied/);
  t.is(denied.exitCode, 1);

  await leaveBridge(both);
  await consul.stop();
  const gone = await mode('--remove');
  t.like(gone, { exitCode: 1, stdout: 'removed 1 instance of consul.sync from Rollcall\n' });
  t.regex(gone.stderr, /ECONNREFUSED.*\nError: Rollcall is clean, but Consul may still have nodes/);
});
