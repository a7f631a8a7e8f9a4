// `sync consul --remove` on a real Consul and a core node, with the records of a bridge.

import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { exportMeta } from '../../../registry/records/sync/consul-bridge.ts';
import {
  syncHolder,
  syncLeaderRecords,
  syncPrefix,
  syncRecords,
  syncStatusRecords,
} from '../../../registry/records/sync/sync-records.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { send } from '../../harness/real-consul.ts';
import { memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { startBoth } from './both-registries.ts';

const test = withTools('consul');
const node = 'consul.sync';
type Both = Awaited<ReturnType<typeof startBoth>>;

async function leaveBridge({ consul, grant, putInstance, rollcall }: Both, source = 'Consul dc1'): Promise<void> {
  const lease = await grant();
  const record = leaseRecords.format({ node, holder: syncHolder, ttlSeconds: 600, since: 0 });
  await rollcall('put', '--lease', lease, leaseRecordKey(node, BigInt(`0x${lease}`)), record);
  const status = syncStatusRecords.format({ term: 1, source, problems: [], problemCount: 0 });
  await rollcall('put', '--lease', lease, syncStatusRecords.key(node), status);
  await rollcall('put', `${syncPrefix(node)}keys-copied`, '{}');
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

  await rollcall('put', syncLeaderRecords.key(node), '{}');
  t.regex((await mode('--remove')).stderr, /consul\.sync is running/);
  t.is((await nodesOf(both)).length, 4);
  await rollcall('del', syncLeaderRecords.key(node));

  const stdout = 'removed 1 instance of consul.sync from Rollcall\nremoved 2 nodes from Consul\n';
  t.deepEqual(await mode('--remove'), { exitCode: 0, stdout, stderr: '' });
  t.deepEqual(await nodesOf(both), ['c-rollcall', 'consul-server']);
  t.is(await rollcall('get', '--prefix', syncRecords.prefix), '');
  await eventually('the entry', async () => (await rollcall('service', 'history', 'db')).includes('deregistered'));
  t.notRegex(await rollcall('doctor'), /consul\.sync|\bdb\b/);
  t.notRegex(await rollcall('node', 'list'), /consul\.sync/);
  t.is((await mode('--remove')).exitCode, 0);
});

test('it says what it could not remove from Consul, and still cleans Rollcall', async (t) => {
  const both = await startBoth(t, { acls: true });
  const { consul, mode, rollcall, tokenFlags } = both;
  await leaveBridge(both, 'Kubernetes 1234');
  t.regex((await mode('--remove')).stderr, /is a sync of Kubernetes/);
  t.regex(await rollcall('service', 'list'), /db/);
  await rollcall('del', syncStatusRecords.key(node));

  const partial = await mode('--remove', '--force', ...(await tokenFlags('node "a-rollcall" { policy = "write" }')));
  t.regex(partial.stderr, /may not read all exported nodes/);
  t.is(partial.exitCode, 1);
  const denied = await mode('--remove', '--force', ...(await tokenFlags('node_prefix "" { policy = "read" }')));
  t.regex(denied.stderr, /node b-rollcall: .*Permission denied/);
  t.is(denied.exitCode, 1);

  await leaveBridge(both);
  await consul.stop();
  const refused = await mode('--remove');
  t.regex(refused.stderr, /service db has no instance in Rollcall.*cannot reach Consul.*nothing was removed/s);
  const gone = await mode('--remove', '--force');
  t.regex((await mode('--remove')).stderr, /cannot reach Consul.*nothing was removed/s, 'also without copies');
  t.like(gone, { exitCode: 1, stdout: 'removed 1 instance of consul.sync from Rollcall\n' });
  t.regex(gone.stderr, /ECONNREFUSED.*\nError: Rollcall is clean, but Consul may still have nodes/);
});

const register = ({ consul }: Both, Node: string, Service: object, rest: object = {}) =>
  consul.call('PUT', 'catalog/register', { Node, Address: '127.0.1.9', Service, ...rest });

test('it changes nothing while a service or an available instance is only in Consul', async (t) => {
  const both = await startBoth(t);
  const { consul, mode, putInstance, rollcall } = both;
  await leaveBridge(both);
  await register(both, 'rds', { Service: 'orders-db' });
  await register(both, 'old-1', { Service: 'Web', ID: 'web' });
  await register(both, 'old-2', { Service: 'web' }, { Check: { Name: 'alive', Status: 'critical' } });
  await register(both, 'HOST-A', { Service: 'web' });
  await register(both, 'a-rollcall', { Service: 'cart', Meta: exportMeta(node) }, { SkipNodeUpdate: true });
  await consul.call('PUT', 'agent/service/register', { Name: 'vault' });
  await putInstance({ node: 'host-a', service: 'web' });

  const { exitCode, stderr } = await mode('--remove');
  t.is(exitCode, 1);
  t.deepEqual(stderr.match(/^ {2}\w+ \S+/gm)?.sort(), ['  instance Web/web', '  service orders-db', '  service vault']);
  t.regex(stderr, /--copy-services/);
  t.regex(await rollcall('service', 'list'), /db/);
  t.true((await nodesOf(both)).includes('a-rollcall'));

  const forced = await mode('--remove', '--force');
  t.is(forced.exitCode, 0);
  t.regex(forced.stderr, /^Warning: .*orders-db/s);
});

test("it names keys and queries that are newer than the copy, and needs only the bridge's token otherwise", async (t) => {
  const both = await startBoth(t, { acls: true });
  const { consul, mode, rollcall, tokenFlags } = both;
  const rules = ['service_prefix', 'node_prefix', 'query_prefix', 'agent_prefix'];
  const limited = await tokenFlags(rules.map((kind) => `${kind} "" { policy = "read" }`).join('\n'));
  for (const key of ['kept', 'dropped', 'changed']) await consul.call('PUT', `kv/${key}`, 'old');
  await consul.call('POST', 'query', { Name: 'early', Service: { Service: 'web' } });
  t.regex((await mode('--remove')).stderr, /key "kept" is only in Consul.*prepared query .* is only in Consul/s);
  t.regex((await mode('--remove', ...limited)).stderr, /keys may not all have been copied/);
  t.is((await mode('--copy-keys')).exitCode, 0);
  await rollcall('del', '/rollcall-kv/data/dropped');

  await consul.call('PUT', 'kv/changed', 'new');
  await consul.call('POST', 'query', { Name: 'late', Service: { Service: 'web' } });
  t.regex((await mode('--remove', ...limited)).stderr, /keys have changed since --copy-keys.*\n.*management token/);
  t.deepEqual((await mode('--remove')).stderr.match(/^ {2}\w.*/gm), [
    '  key "changed" was written in Consul after --copy-keys',
    '  prepared query "late" is only in Consul',
  ]);

  await rollcall('put', `${syncPrefix(node)}keys-copied`, '{"at":1,"keys":3}');
  t.regex((await mode('--remove')).stderr, /"dropped" is only in Consul\n.*unless they were changed or deleted/);

  t.is((await mode('--copy-keys', '--overwrite')).exitCode, 0);
  await rollcall('del', '/rollcall-kv/data/dropped');
  t.like(await mode('--remove', ...limited), { exitCode: 0, stderr: '' });
});

test('--copy-services writes what catalog/register does, and keeps hosts and newer records', async (t) => {
  const both = await startBoth(t);
  const { consul, endpoint, mode, rollcall } = both;
  const http = `127.0.0.1:${await freePort()}`;
  const flags = ['--http-addr', http, '--advertise', '127.0.0.1', '--node', 'host-a'];
  await startRollcall(t, ['agent', '--endpoints', endpoint, '--data-dir', memoryDirectory(t), ...flags]);
  const ours = (method: string, path: string, body?: unknown) =>
    send(`http://${http}/v1/${path}`, { method, body, token: '' });
  const stored = async (): Promise<string> =>
    `${await rollcall('get', '--prefix', '/rollcall/services/')}${await rollcall('get', '/rollcall/nodes/rds')}`.replace(
      /"since":\d+/g,
      '',
    );
  const Service = {
    Service: 'db',
    ID: 'main',
    Port: 5432,
    Tags: ['a'],
    Meta: { v: '9' },
    Weights: { Passing: 3, Warning: 2 },
  };
  const Definition = { Interval: '10s', TCP: '127.0.1.9:5432' };
  const Checks = [
    { Name: 'alive', Status: 'passing' },
    { Name: 'port', ServiceID: 'main', Status: 'warning', Output: 'slow', Definition },
  ];
  const body = { Node: 'rds', Address: '127.0.1.9', NodeMeta: { 'external-node': 'true' }, Service, Checks };
  await ours('PUT', 'catalog/register', body);
  const expected = await stored();
  await ours('PUT', 'catalog/deregister', { Node: 'rds' });
  await consul.call('PUT', 'catalog/register', body);
  await consul.call('PUT', 'agent/service/register', { Name: 'vault' });

  const first = await mode('--copy-services');
  t.is(first.exitCode, 0);
  t.regex(first.stderr, /does not run these checks.*port on rds/s);
  t.regex(await stored(), /"servesWarning":true/);
  t.is((await stored()).replace(',"servesWarning":true', ''), expected);
  t.regex((await mode('--copy-services')).stdout, /wrote 0 records\n$/);

  await register(both, 'rds', { ...Service, Port: 5433 }, { SkipNodeUpdate: true });
  t.regex((await mode('--copy-services')).stdout, /wrote 1 record\n {2}replaced db\/main on rds\n$/);
  await eventually('the new port', async () => (await ours('GET', 'catalog/service/db')).text.includes('5433'));
  await ours('PUT', 'catalog/register', { ...body, Service: { ...Service, Port: 6000 } });
  await register(both, 'Host-A', { Service: 'printer' });
  const last = await mode('--copy-services');
  t.regex(last.stdout, /kept as it is: db\/main on rds differs/);
  t.regex(last.stderr, /printer\/printer on host-a: a host of Rollcall has that name/);
  t.is(last.exitCode, 1);
  t.regex(await stored(), /^(?!.*printer).*"port":6000/s);
});

test("after --copy-services, Rollcall's records decide, unless an instance moves in Consul", async (t) => {
  const both = await startBoth(t);
  const { mode, rollcall } = both;
  await register(both, 'rds', { Service: 'db', Port: 5432 });
  t.is((await mode('--copy-services')).exitCode, 0);
  await register(both, 'rds', { Service: 'db', Port: 6543 });
  t.regex((await mode('--remove')).stderr, /db\/db on rds was changed in Consul after --copy-services/);
  t.is((await mode('--copy-services')).exitCode, 0);
  for (const prefix of ['/rollcall/services/db/', '/rollcall/nodes/rds']) await rollcall('del', '--prefix', prefix);
  t.regex((await mode('--copy-services')).stdout, /wrote 0 records.*was deregistered in Rollcall/s);
  t.is((await mode('--remove')).exitCode, 0);
});

test('it leaves a node of exports on which somebody else has a service', async (t) => {
  const both = await startBoth(t);
  await leaveBridge(both);
  await register(both, 'a-rollcall', { Service: 'cart', Meta: exportMeta(node) }, { SkipNodeUpdate: true });
  await register(both, 'a-rollcall', { Service: 'foreign' }, { SkipNodeUpdate: true });
  t.is((await both.mode('--remove', '--force')).exitCode, 0);
  t.deepEqual(Object.keys((await both.consul.call('GET', 'catalog/services')).json as object), ['consul', 'foreign']);
});
