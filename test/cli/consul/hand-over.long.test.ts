// `sync consul --hand-over` on a real Consul and a core node. The test writes the records of the bridge.

import type { ExecutionContext } from 'ava';
import { exportedNodeName, handOverPrefix } from '../../../registry/records/sync/consul-bridge.ts';
import { syncLeaderRecords, syncStatusRecords } from '../../../registry/records/sync/sync-records.ts';
import { policyRow } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { withTools } from '../../harness/tools.ts';
import { startBoth } from './both-registries.ts';

const test = withTools('consul');
const node = 'consul.sync';

async function startSite(t: ExecutionContext) {
  const both = await startBoth(t);
  return {
    ...both,
    marks: () => both.rollcall('get', '--prefix', '--keys-only', handOverPrefix(node)),
    async runBridge(exports: true | undefined): Promise<void> {
      const status = syncStatusRecords.format({
        term: 1,
        source: 'Consul dc1',
        problems: [],
        problemCount: 0,
        exports,
      });
      await both.rollcall('put', syncLeaderRecords.key(node), '{}');
      await both.rollcall('put', syncStatusRecords.key(node), status);
    },
    async register(Node: string, ID: string, { Status = 'passing', Port = 80 } = {}): Promise<void> {
      const parts = { Service: { ID, Service: ID, Port }, Check: { Name: ID, ServiceID: ID, Status } };
      await both.consul.call('PUT', 'catalog/register', { Node, Address: '127.0.0.1', ...parts });
    },
  };
}

test('it waits until both registries have the copies', async (t) => {
  const { marks, mode, putInstance, register, rollcall, runBridge } = await startSite(t);
  await runBridge(true);
  await putInstance({ node: 'Host-A', service: 'web' });
  await register('host-a', 'web');

  await rollcall('put', ...policyRow('hidden', 'deny node host-a'));
  t.regex((await mode('--hand-over', 'host-a')).stderr, /policy "hidden" treats the node "host-a" differently/);
  await rollcall('put', ...policyRow('hidden', 'deny node host-a*'));

  const late = await mode('--hand-over', 'host-a', '--timeout=0s');
  t.regex(late.stderr, /web\/web has no copy in Consul\n.*no copy in Rollcall\nError: the bridge has not copied/);
  t.is(await marks(), '');

  const waiting = mode('--hand-over=HOST-A');
  await eventually('the mark', async () => (await marks()) === `${handOverPrefix(node)}host-a`);
  await putInstance({ node, service: 'web', sourceNode: 'host-a' });
  await register(exportedNodeName('Host-A'), 'web');
  const { exitCode, stdout, stderr } = await waiting;
  t.is(exitCode, 0, stderr);
  t.regex(stdout, /either agent of HOST-A may be stopped now/);
  t.not(await marks(), '');
});

test('it writes nothing without an exporting bridge, or unless both agents agree', async (t) => {
  const { marks, mode, putInstance, register, runBridge } = await startSite(t);
  const complaint = async (): Promise<string> => {
    const { exitCode, stderr } = await mode('--hand-over', 'host-a');
    t.deepEqual([exitCode, await marks()], [1, '']);
    return stderr;
  };
  t.regex(await complaint(), /no copy of consul\.sync is running/);
  await runBridge(undefined);
  t.regex(await complaint(), /does not export/);
  await runBridge(true);
  t.regex(await complaint(), /Rollcall has no node "host-a"/);
  for (const service of ['web', 'new', 'moved']) await putInstance({ node: 'host-a', service });
  t.regex(await complaint(), /Consul has no node "host-a"/);

  await register('host-a', 'web', { Status: 'critical' });
  await register('host-a', 'moved', { Port: 81 });
  await register('host-a', 'api\u001b');
  await putInstance({ node: 'host-a', service: 'astray', address: '127.0.0.2' });
  await register('host-a', 'astray');
  t.deepEqual((await complaint()).trimEnd().split('\n'), [
    "  new/new is only in Rollcall, and would vanish when Rollcall's agent stops",
    "  web/web is not passing in Consul, and would fail when Rollcall's agent stops",
    "  api\\u001b/api\\u001b is only in Consul, and would vanish when Consul's agent stops",
    '  astray/astray has the address 127.0.0.1 in Consul, but 127.0.0.2 in Rollcall; see --advertise of the host',
    '  moved/moved has port 81 in Consul, but 80 in Rollcall',
    'Error: the agents of host-a differ; keep both until they agree',
  ]);
});
