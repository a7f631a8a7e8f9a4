import test from 'ava';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { HostRegistry } from '../../../../registry/host-registry.ts';
import { confirmationSpreadMs } from '../../../../registry/presence/drain-progress.ts';
import { formatDrainedMark } from '../../../../registry/records/drains/drained-instances.ts';
import { type OpenTraffic, readerRecords } from '../../../../registry/records/reports/reader-record.ts';
import { ModelEtcd } from '../../../harness/model-etcd.ts';
import { noNetwork } from '../../../harness/no-network.ts';
import { registryDefaults } from '../../../harness/registry-defaults.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const web = '/rollcall/services/web/web-1';
const mark = '/rollcall/registry/drained/web/web-1';

function reading(openTraffic: () => OpenTraffic[] = () => []) {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const options = { service: etcd.service, clock, random: seededRandom(1), log: silentLogger };
  const values = { ...registryDefaults, endpoints: [], discoverySrv: '' };
  const registry = new HostRegistry({ ...noNetwork, ...options, values, reporter: { role: 'dns', node: 'a' } });
  const { catalog } = registry.home;
  const statuses = () => [...(catalog.service('web')?.whole().members() ?? [])].map(({ instance }) => instance.status);
  const start = async () => {
    registry.answer({ ttlSeconds: 5, openTraffic });
    await clock.runFor(100);
  };
  const close = async () => {
    await clock.outcome(registry.close());
  };
  return { clock, etcd, statuses, start, close };
}

test('a drained instance is not returned until that is taken back, whatever its agent writes', async (t) => {
  const { clock, etcd, statuses, start, close } = reading();
  etcd.put(web, '10.0.0.1:80');
  await start();
  for (const [change, expected] of [
    [() => etcd.put(mark, '{"since":5}'), ['draining']],
    [() => etcd.put(web, '10.0.0.1:81'), ['draining']],
    [() => etcd.delete(web), []],
    [() => etcd.put(web, '10.0.0.1:82'), ['draining']],
    [() => etcd.delete(mark), ['passing']],
  ] as const) {
    change();
    await clock.runFor(10);
    t.deepEqual(statuses(), expected);
  }
  await close();
  t.is(clock.pendingTimers, 0);
});

test('marks that exist before the reader starts count, and each reader confirms new ones', async (t) => {
  const { clock, etcd, statuses, start, close } = reading();
  etcd.put(web, '10.0.0.1:80');
  etcd.put(mark, '{"since":5}');
  await start();
  t.deepEqual(statuses(), ['draining']);
  const record = () => {
    const row = [...etcd.rows].find(([key]) => key.startsWith('/rollcall/answering/dns-on-a~'));
    return row === undefined ? undefined : readerRecords.parse(row[1].value);
  };
  const other = '/rollcall/registry/drained/web/web-2';
  etcd.put(other, '{"since":5}');
  await clock.runFor(10);
  t.like(record(), { name: 'dns on a', ttlSeconds: 5 });
  t.true(record()!.revision >= etcd.rows.get(other)!.modRevision);
  const quiet = etcd.revision;
  etcd.put(web, '10.0.0.1:81');
  await clock.runFor(60_000);
  t.is(etcd.revision, quiet + 1, 'nothing else is confirmed');
  await close();
  t.is(record(), undefined);
});

test('a reader writes its open traffic only when that changes, and stops when none is left', async (t) => {
  let open: OpenTraffic[] = [];
  const { clock, etcd, start, close } = reading(() => open);
  await start();
  const writesAfter = async (connections: number): Promise<number> => {
    const before = etcd.revision;
    open = connections === 0 ? [] : [{ service: 'web', slot: 'web-1', requests: 0, connections }];
    await clock.runFor(60_000);
    return etcd.revision - before;
  };
  t.is(await writesAfter(2), 0, 'nobody has drained anything');
  etcd.put(mark, '{"since":5}');
  await clock.runFor(10);
  const writes: number[] = [];
  for (const connections of [2, 1, 1, 0, 5]) writes.push(await writesAfter(connections));
  t.deepEqual(writes, [0, 1, 0, 1, 0]);
  await close();
  t.is(clock.pendingTimers, 0);
});

test('a mark with a spread drains at once, and is confirmed and taken back within that time', async (t) => {
  const { clock, etcd, statuses, start, close } = reading();
  etcd.put(web, '10.0.0.1:80');
  await start();
  for (const [change, status] of [
    [() => etcd.put(mark, formatDrainedMark(5, 5_000)), 'draining'],
    [() => etcd.delete(mark), 'passing'],
  ] as const) {
    const revision = change();
    await clock.runFor(1);
    t.deepEqual([statuses(), etcd.revision], [[status], revision]);
    await clock.runFor(5_000);
    t.is(etcd.revision, revision + 1);
  }
  await close();
  t.is(clock.pendingTimers, 0);
});

test('only the readers of the drained service count for the spread, and a few need none', async (t) => {
  const etcd = new ModelEtcd();
  const record = (i: number) => JSON.stringify({ name: `r${i}`, revision: 1, follows: i < 5 ? { db: 0 } : { web: 0 } });
  etcd.putAll(Array.from({ length: 105 }, (_, i) => [`/rollcall/answering/a${i}`, record(i)] as const));
  etcd.putAll(Array.from({ length: 100 }, (_, i) => [`/rollcall/answering/b${i}`, record(i + 5)] as const));
  const spreadOf = (service: string) => confirmationSpreadMs(etcd.service, [{ service, slot: '1' }], outgoingCall());
  t.deepEqual([await spreadOf('db'), await spreadOf('web')], [0, 50]);
});

const [own, copy] = ['host-a~web-1~x', 'consul.sync~HOST-A:web-1~y'];
const record = (fields: object = {}) => JSON.stringify({ localId: 'web-1', address: '10.0.0.1', port: 80, ...fields });

test('a mark covers the twin of its instance, and so do the mark of a node and a maintenance in Consul', async (t) => {
  const { clock, etcd, statuses, start, close } = reading();
  const imported = (fields: object = {}) =>
    etcd.put(`/rollcall/services/web/${copy}`, record({ sourceNode: 'HOST-A', ...fields }));
  etcd.put(`/rollcall/services/web/${own}`, record());
  imported();
  await start();
  for (const key of [`drained/web/${own}`, `drained/web/${copy}`, 'drained-nodes/host-a']) {
    etcd.put(`/rollcall/registry/${key}`, '{"since":5}');
    await clock.runFor(10);
    t.deepEqual(statuses(), ['draining', 'draining'], key);
    etcd.delete(`/rollcall/registry/${key}`);
    await clock.runFor(10);
    t.deepEqual(statuses(), ['passing', 'passing'], key);
  }
  imported({ status: 'critical', checks: [{ id: '_node_maintenance', status: 'critical', output: '' }] });
  await clock.runFor(10);
  t.deepEqual(statuses().sort(), ['critical', 'draining']);
  etcd.delete(`/rollcall/services/web/${copy}`);
  await clock.runFor(10);
  t.deepEqual(statuses(), ['passing']);
  await close();
});

test('a mark covers neither a namesake on its host, nor an instance that its value claims', async (t) => {
  const { clock, etcd, statuses, start, close } = reading();
  etcd.put(`/rollcall/services/web/${own}`, record());
  etcd.put('/rollcall/services/web/consul.sync~host-c:web-1~y', record({ sourceNode: 'host-c' }));
  await start();
  etcd.put('/rollcall/registry/drained/web/host-a~web-1~another', '{"since":5}');
  etcd.put('/rollcall/registry/drained/web/host-b~web-1~x', '{"since":5,"process":"host-c/web-1"}');
  await clock.runFor(10);
  t.deepEqual(statuses(), ['passing', 'passing']);
  await close();
});
