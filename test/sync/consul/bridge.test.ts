// Bridges between a model of Consul and models of the registry, in simulated time.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { bridgeProgress, concernedBridges } from '../../../registry/presence/bridge-progress.ts';
import { drainedKey } from '../../../registry/records/drains/drained-instances.ts';
import { serviceNames } from '../../../registry/records/instances/instance.ts';
import { instanceSlot } from '../../../registry/records/layouts/instance-slot.ts';
import { instanceKey } from '../../../registry/records/layouts/key-layout.ts';
import { copiedServiceRecords, exportMeta, identityRecords } from '../../../registry/records/sync/consul-bridge.ts';
import { syncStatusRecords } from '../../../registry/records/sync/sync-records.ts';
import { healthOf } from '../../../sync/consul/consul-rows.ts';
import { ConsulSource } from '../../../sync/consul/main.ts';
import { SyncCopy } from '../../../sync/sync-copy.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { ModelConsul } from './model-consul.ts';

const node = 'consul.sync';

function world() {
  const clock = new SimulatedClock();
  const consul = new ModelConsul(clock);
  let seed = 1;
  const run = (seconds = 3) => clock.runFor(1000 * seconds);
  const cluster = () => {
    const etcd = new ModelEtcd(clock);
    const access = { service: etcd.service, call: () => outgoingCall({ timeoutMs: 1_000 }) };
    return {
      etcd,
      async bridge(...adopts: string[]) {
        const environment = { clock, random: seededRandom(seed++), log: silentLogger };
        const source = new ConsulSource({ ...environment, api: consul.client(clock), exports: true, adopts });
        const settings = { node, name: 'bridge', keepForSeconds: 3_600, prepareRights: async () => {} };
        const copy = new SyncCopy({ ...environment, ...settings, service: etcd.service, source });
        await run();
        return { stop: () => clock.outcome(copy.stop()) };
      },
      register(name: string, id: string, port: number, host = 'b') {
        const names = serviceNames(name);
        const slot = instanceSlot({ node: host, id, address: '10.0.0.1', port });
        etcd.put(
          instanceKey(names.service, slot),
          JSON.stringify({ ...names, localId: id, address: '10.0.0.1', port }),
        );
        return { service: names.service, slot };
      },
      problems: () => syncStatusRecords.parse(etcd.rows.get(syncStatusRecords.key(node))?.value)!.problems,
      id: () => identityRecords.parse(etcd.rows.get(identityRecords.key(node))?.value)!.ids[0]!,
      progress: async (instance: { service: string; slot: string }) =>
        bridgeProgress(access, await concernedBridges(access, [instance]), [instance]),
      async drain(instance: { service: string; slot: string }) {
        etcd.put(drainedKey(instance.service, instance.slot), `{"since":${clock.wallMs()}}`);
        await run();
        return this.progress(instance);
      },
    };
  };
  /** `NODE SERVICE:PORT` of each export that Consul's clients get. */
  const exported = () =>
    consul
      .entries()
      .filter((entry) => entry.Service.Meta?.['rollcall-sync'] === node && healthOf(entry) === 'passing')
      .map(({ Node, Service }) => `${Node.Node} ${Service.Service}:${Service.Port}`)
      .sort();
  return { cluster, consul, exported, run };
}

test('instances whose names are unique only here are all exported, and then nothing is written', async (t) => {
  const { cluster, consul, exported, run } = world();
  const ours = cluster();
  ours.register('api', 'canary', 1);
  await ours.bridge();
  ours.register('shop', 'Canary', 2);
  ours.register('shop', 'canary', 3);
  ours.register('team/db', 'db', 4);
  ours.register('team-db', 'db', 5);
  for (const [at, key] of ['web/a', 'web/A', 'Web/a'].entries())
    ours.etcd.put(`/rollcall/services/${key}`, `10.0.0.2:${6 + at}`);
  await run();
  const ofAddress = ['Web:8', 'web:6', 'web:7'].map((it) => `10.0.0.2-rollcall ${it}`);
  const ofHost = ['api:1', 'shop:2', 'shop:3', 'team-db:5', 'team/db:4'].map((it) => `b-rollcall ${it}`);
  t.deepEqual(exported(), [...ofAddress, ...ofHost]);
  t.is(consul.entries('api')[0]!.Service.ID, 'canary');
  const { writes } = consul;
  await run(120);
  t.deepEqual([consul.writes, ours.problems()], [writes, []]);
});

test('two clusters export hosts of the same name, and leave each other alone', async (t) => {
  const { cluster, consul, exported, run } = world();
  const [first, second] = [cluster(), cluster()];
  first.register('api', 'api', 1);
  second.register('api', 'api', 2);
  await first.bridge();
  await second.bridge();
  const { writes } = consul;
  await run(120);
  t.deepEqual(exported(), ['b-rollcall api:1', `b-rollcall-${second.id()} api:2`]);
  t.deepEqual([consul.writes, first.problems()], [writes, []]);
  t.regex(second.problems().join(), new RegExp(`from another bridge.*--adopt-exports ${first.id()}`));
});

test('the exports of 0.3.0 belong to the cluster that has their host', async (t) => {
  const { cluster, consul, exported } = world();
  for (const host of ['b', 'gone']) {
    const Service = { ID: 'api', Service: 'api', Address: '10.0.0.1', Port: 9, Meta: exportMeta(node) };
    consul.register({ Node: `${host}-rollcall`, Address: '10.0.0.1', NodeMeta: exportMeta(node), Service });
  }
  await cluster().bridge();
  t.deepEqual(exported(), ['b-rollcall api:9', 'gone-rollcall api:9']);
  const ours = cluster();
  ours.register('api', 'api', 1);
  await ours.bridge();
  t.deepEqual(exported(), ['b-rollcall api:1']);
});

test('a cluster that has lost its identity gets it back from its bridge, or from an operator', async (t) => {
  const { cluster, exported, run } = world();
  const ours = cluster();
  ours.register('api', 'api', 1);
  const bridge = await ours.bridge();
  const id = ours.id();
  ours.etcd.delete(identityRecords.key(node));
  await run();
  t.is(ours.id(), id);
  await bridge.stop();
  const restored = cluster();
  restored.register('api', 'api', 2);
  await restored.bridge(id);
  t.deepEqual(exported(), ['b-rollcall api:2']);
});

test('a write that somebody keeps undoing is slowed down and reported, but one that flaps is not', async (t) => {
  const { cluster, consul, exported, run } = world();
  const ours = cluster();
  const { service, slot } = ours.register('api', 'api', 1);
  await ours.bridge();
  for (let flap = 0; flap < 10; flap++) {
    await ours.drain({ service, slot });
    ours.etcd.delete(drainedKey(service, slot));
    await run(1);
  }
  t.deepEqual(ours.problems(), []);
  const { writes } = consul;
  for (let round = 0; round < 300; round++) {
    consul.deregister('b-rollcall', 'api');
    await run(0.1);
  }
  t.true(consul.writes - writes < 30);
  t.regex(ours.problems().join(), /has to write "api" on the node "b-rollcall" again and again/);
  await run(200);
  t.deepEqual([ours.problems(), exported()], [[], ['b-rollcall api:1']]);
});

test('a bridge that is cut off from its cluster writes nothing to Consul until it is back', async (t) => {
  const { cluster, consul, exported, run } = world();
  const ours = cluster();
  await ours.bridge();
  const restore = consul.snapshot();
  ours.register('api', 'a', 1);
  await run();
  for (const stream of [...ours.etcd.watchStreams, ...ours.etcd.leaseStreams]) stream.silent = true;
  ours.etcd.down = apiError('stopped');
  await run(10);
  restore();
  await run(10);
  t.deepEqual(exported(), []);
  ours.etcd.down = undefined;
  ours.etcd.cut();
  await run(20);
  t.deepEqual(exported(), ['b-rollcall api:1']);
});

test('a restore of Consul is noticed at once', async (t) => {
  const { cluster, consul, exported, run } = world();
  const ours = cluster();
  const { service, slot } = ours.register('old', 'old', 1);
  await ours.bridge();
  const restore = consul.snapshot();
  ours.etcd.delete(instanceKey(service, slot));
  ours.register('new', 'new', 2);
  await run();
  restore();
  await run(1);
  t.deepEqual(exported(), ['b-rollcall new:2']);
});

test('a drain learns whether Consul still returns the process, under whatever name', async (t) => {
  const { cluster, consul, exported, run } = world();
  const ours = cluster();
  const original = (ID: string, Port: number, ...Checks: { CheckID: string; Status: string }[]) =>
    consul.register({ Node: 'B', Address: '10.0.0.1', Service: { ID, Service: 'web', Port }, Checks });
  original('twin', 2, { CheckID: 'serfHealth', Status: 'passing' });
  original('alias', 3);
  const [moved, twin, aliased] = [
    ours.register('web', 'moved', 1),
    ours.register('web', 'twin', 2),
    ours.register('web', 'other', 3),
  ];
  const bridge = await ours.bridge();
  t.deepEqual(await ours.drain(moved), { missing: [], listings: [] });
  t.deepEqual(exported(), ['b-rollcall web:3']);
  t.like(await ours.drain(twin), { missing: [], listings: [{ node: 'B', id: 'twin', by: 'agent' }] });
  t.like(await ours.drain(aliased), { listings: [{ id: 'alias', by: 'catalog' }] });
  original('twin', 2, { CheckID: '_service_maintenance:twin', Status: 'critical' });
  t.deepEqual(await ours.drain(twin), { missing: [], listings: [] });

  consul.register({ Node: 'B', Address: '10.0.0.1', Service: { ID: 'twin', Service: 'renamed', Port: 9 } });
  t.like(await ours.drain(twin), { listings: [{ service: 'renamed', id: 'twin' }] });
  ours.register('renamed', 'twin', 9);
  t.deepEqual((await ours.drain(twin)).listings, [], 'that is the twin of another instance');

  await bridge.stop();
  t.deepEqual((await ours.drain(moved)).missing, [node]);
  await run(4_000);
  t.deepEqual((await ours.drain(moved)).missing, [node], 'its exports outlast its lease');
});

test('ids that differ only for JavaScript are both exported', async (t) => {
  const { cluster, exported } = world();
  const ours = cluster();
  for (const [port, id] of ['istanbul', 'İstanbul', 'ΟΔΟΣ', 'οδοσ'].entries()) ours.register('web', id, port + 1);
  await ours.bridge();
  t.deepEqual([exported().length, ours.problems()], [4, []]);
});

test('a drained import stays for ten minutes when its agent leaves, and not at all when it is deregistered', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  const Checks = [{ CheckID: 'serfHealth', Status: 'passing' }];
  for (const Node of ['leaves', 'stays'])
    consul.register({ Node, Address: '10.0.0.1', Service: { ID: 'w', Service: 'web', Port: 1 }, Checks });
  await ours.bridge();
  const slots = () => [...ours.etcd.rows.keys()].flatMap((key) => key.split('/rollcall/services/web/')[1] ?? []).sort();
  const [leaves, stays] = slots();
  for (const slot of [leaves!, stays!]) await ours.drain({ service: 'web', slot });
  consul.deregister('leaves');
  consul.deregister('stays', 'w');
  await run(590);
  t.deepEqual(slots(), [leaves]);
  await run(20);
  t.deepEqual(slots(), []);
});

test('what --copy-services has taken over is not imported again', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  consul.register({ Node: 'RDS', Address: '10.0.0.1', Service: { ID: 'Main', Service: 'db', Port: 1 } });
  await ours.bridge();
  const imports = () => [...ours.etcd.rows.keys()].filter((key) => key.startsWith('/rollcall/services/db/')).length;
  t.is(imports(), 1);
  ours.etcd.put(
    `${copiedServiceRecords.key(node)}rds`,
    copiedServiceRecords.format({ marks: [], taken: new Map([['Main', '']]) }),
  );
  await run();
  t.is(imports(), 0);
});

test('a drain that is waiting follows its process to another name', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  const register = (Service: string) =>
    consul.register({ Node: 'a', Address: '10.0.0.1', Service: { ID: 'w', Service, Port: 1 } });
  register('old');
  await ours.bridge();
  const [slot] = [...ours.etcd.rows.keys()].flatMap((key) => key.split('/rollcall/services/old/')[1] ?? []);
  await ours.drain({ service: 'old', slot: slot! });
  register('new');
  await run();
  ours.etcd.delete(drainedKey('old', slot!));
  t.like(await ours.progress({ service: 'old', slot: slot! }), { missing: [], listings: [{ service: 'new' }] });
});

test('a twin is not imported from what was last read of a Consul that is away', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  consul.register({ Node: 'b', Address: '10.0.0.1', Service: { ID: 'w', Service: 'web', Port: 1 } });
  const { service, slot } = ours.register('web', 'w', 1);
  await ours.bridge();
  const stored = () => [...ours.etcd.rows.keys()].filter((key) => key.startsWith('/rollcall/services/web/')).length;
  consul.isDown = true;
  await run(120);
  ours.etcd.delete(instanceKey(service, slot));
  await run();
  t.is(stored(), 0);
  consul.isDown = false;
  await run(30);
  t.is(stored(), 1);
});

test('two drained imports that swap their names while no bridge runs both stay drained', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  const register = (Node: string, Service: string) =>
    consul.register({ Node, Address: '10.0.0.1', Service: { ID: 'w', Service, Port: 1 } });
  const keysBelow = (prefix: string) =>
    [...ours.etcd.rows.keys()].flatMap((key) => (key.includes(':w~') && key.split(prefix)[1]) || []).sort();
  register('a', 'one');
  register('b', 'two');
  const bridge = await ours.bridge();
  const before = keysBelow('/rollcall/services/');
  for (const [service, slot] of before.map((key) => key.split('/')))
    await ours.drain({ service: service!, slot: slot! });
  await bridge.stop();
  register('a', 'two');
  register('b', 'one');
  await ours.bridge();
  await run();
  const after = keysBelow('/rollcall/services/');
  t.is(after.length, 2);
  t.deepEqual(keysBelow('/rollcall/registry/drained/'), [...before, ...after].sort());
  register('b', 'three');
  await run();
  t.is(keysBelow('/rollcall/registry/drained/three/').length, 1);
});

test('a drain follows its process although the last leader had left it under two keys', async (t) => {
  const { cluster, consul, run } = world();
  const ours = cluster();
  const register = (Service: string) =>
    consul.register({ Node: 'a', Address: '10.0.0.1', Service: { ID: 'w', Service, Port: 1 } });
  register('one');
  await (await ours.bridge()).stop();
  const [key, { lease, value }] = [...ours.etcd.rows].find(([name]) => name.startsWith('/rollcall/services/one/'))!;
  ours.etcd.put(key.replace('/one/', '/stale/'), String(value).replaceAll('one', 'stale'), lease);
  await ours.bridge();
  const slot = key.split('/').at(-1)!;
  await ours.drain({ service: 'one', slot });
  register('two');
  await run();
  t.true(ours.etcd.rows.has(drainedKey('two', slot)));
});
