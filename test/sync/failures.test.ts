// A sync never empties a service by mistake.

import test from 'ava';
import { KubernetesError } from '../../common/kubernetes/api-client.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { syncLeaderRecords } from '../../registry/records/sync/sync-records.ts';
import fc from '../harness/fast-check.ts';
import { isQuick } from '../harness/tools.ts';
import { ModelKubernetes } from './model-kubernetes.ts';
import { service, slice } from './objects.ts';
import { SyncWorld } from './sync-world.ts';

const both = ['db-shop 10.0.1.1:8080', 'web-shop 10.0.0.1:8080', 'web-shop 10.0.0.2:8080'];
const forbidden = new KubernetesError(403, 'forbidden');

function twoServices(): SyncWorld {
  const world = new SyncWorld();
  world.add('web', ['10.0.0.1', '10.0.0.2']);
  world.add('db', ['10.0.1.1']);
  return world;
}

test('two hours without changes, a restart and a crash of a sync write no instance', async (t) => {
  const world = twoServices();
  const first = await world.start();
  await world.run(7_200);
  await first.stop();
  await world.run(600);
  (await world.start()).kill();
  const last = await world.start();
  await world.run(120);
  t.truthy(last.sync.publisher);
  t.deepEqual([world.answers, world.writes], [both, 3]);
});

test('a sync that starts late writes only what has changed meanwhile', async (t) => {
  const world = twoServices();
  await (await world.start()).stop();
  world.kube.delete('services', service('db'));
  world.kube.put('endpointslices', slice('web', ['10.0.0.2', '10.0.0.3']));
  await world.start();
  t.deepEqual([world.answers, world.writes], [['web-shop 10.0.0.2:8080', 'web-shop 10.0.0.3:8080'], 6]);
});

for (const [fault, fails] of Object.entries<ModelKubernetes['fails']>({
  'an absent API server': () => new Error('connect ECONNREFUSED'),
  'the loss of all rights': () => forbidden,
  'the loss of the right to slices': (path) => (path.includes('endpointslices') ? forbidden : undefined),
  'a list of which the second page fails': (path) =>
    /slices.*continue=\d/.test(path) ? new Error('reset') : undefined,
})) {
  test(`${fault} changes no answer, even after a restart and beyond --keep-for, and is reported once`, async (t) => {
    const world = twoServices();
    world.kube.pageObjects = 1;
    const first = await world.start({ keepForSeconds: 60 });
    world.kube.fails = fails;
    world.kube.cut();
    await world.run(120);
    t.is(first.log.lines.filter(({ level }) => level === 'error').length, 1);
    await first.stop();
    const { sync } = await world.start({ keepForSeconds: 60 });
    await world.run(120);
    t.deepEqual([world.answers, world.writes], [both, 3]);
    t.regex(`${world.status?.trouble}|${sync.notReady}`, /^cannot read .*\|cannot read /);

    world.kube.put('endpointslices', slice('db', ['10.0.1.2']));
    world.kube.fails = () => undefined;
    await world.run(10);
    t.deepEqual(
      [world.answers[0], world.status?.trouble, sync.notReady],
      ['db-shop 10.0.1.2:8080', undefined, undefined],
    );
  });
}

test('after an expired watch, a sync lists again and finds what it has missed', async (t) => {
  const world = twoServices();
  const copy = await world.start();
  world.kube.cut();
  world.kube.delete('services', service('db'));
  await world.run();
  t.deepEqual([world.answers, world.writes], [both.slice(1), 4]);
  t.true(copy.log.messages.includes('the watch of services has expired; listing them again'));
  t.is(world.status?.trouble, undefined);
});

test('a standby takes over, and a write of the old leader that arrives late has no effect', async (t) => {
  const world = twoServices();
  const [leader, standby] = [await world.start(), await world.start()];
  t.deepEqual([standby.sync.publisher, standby.sync.notReady], [undefined, undefined]);
  leader.writeMs = () => 20_000;
  world.kube.put('endpointslices', slice('db', ['10.0.1.1 unready']));
  await world.run();
  leader.kill();
  world.kube.put('endpointslices', slice('db', ['10.0.1.1', '10.0.1.2']));
  await world.run(7);
  t.is(world.answers.length, 4);
  await world.run(30);
  t.is(world.fewestPassing('db-shop'), 2);
});

test('a standby replaces a leader that is cut off from Kubernetes', async (t) => {
  const world = twoServices();
  const [leader, standby] = [await world.start(), await world.start()];
  leader.isCutOff = true;
  world.kube.put('endpointslices', slice('db', ['10.0.1.2']));
  await world.run(35);
  t.is(world.answers[0], 'db-shop 10.0.1.2:8080');
  await world.run(600);
  t.deepEqual([leader.sync.publisher, standby.sync.publisher?.instanceCount], [undefined, 3]);
});

test('without any copy, the instances stay for --keep-for, and no longer', async (t) => {
  const world = twoServices();
  const copy = await world.start();
  await world.run(1_100);
  copy.kill();
  await world.run(3_600 - 25);
  t.deepEqual(world.answers, both);
  await world.run(30);
  t.deepEqual(world.etcd.values, {});
});

test('another --keep-for moves the instances to a new lease without a gap', async (t) => {
  const world = twoServices();
  await (await world.start()).stop();
  world.kube.fails = () => forbidden;
  const copy = await world.start({ keepForSeconds: 60 });
  await copy.stop();
  t.deepEqual([world.answers, world.fewestPassing('web-shop')], [both, 2]);
  await world.run(65);
  t.deepEqual(world.etcd.values, {});
});

test('clusters share a service, and neither touches the instances of the other', async (t) => {
  const world = twoServices();
  const kube = new ModelKubernetes(world.clock, 'second');
  kube.put('services', service('web'));
  kube.put('endpointslices', slice('web', ['10.0.0.1']));
  await world.start();
  await world.start({ kube, clusterName: 'east' });
  t.is(world.answers.length, 4);
  kube.delete('services', service('web'));
  await world.run(200);
  t.deepEqual([world.answers, world.writes], [both, 5]);
});

test('a sync of another cluster with the same name waits until the instances are gone', async (t) => {
  const world = twoServices();
  const kube = new ModelKubernetes(world.clock, 'second');
  kube.put('services', service('web'));
  kube.put('endpointslices', slice('web', ['10.9.0.1']));
  await (await world.start({ keepForSeconds: 60 })).stop();
  const { sync } = await world.start({ kube, keepForSeconds: 60 });
  await world.run(50);
  t.deepEqual([world.answers, world.writes], [both, 3]);
  t.regex(sync.notReady!, /come from another cluster/);
  await world.run(20);
  t.deepEqual(world.answers, ['web-shop 10.9.0.1:8080']);
});

test('the last instance leaves only when its successor has been written', async (t) => {
  const world = twoServices();
  await world.start();
  world.refuses = (key) => (key.includes('db-shop/prod.sync~pod-2') ? 'lost' : undefined);
  world.kube.put('endpointslices', slice('db', ['10.0.1.1 terminating', '10.0.1.2']));
  world.kube.put('endpointslices', slice('web', ['10.0.0.1']));
  await world.run(30);
  t.deepEqual(world.answers, both.slice(0, 2));
  world.refuses = () => undefined;
  await world.run(15);
  t.deepEqual(world.answers.slice(0, 2), ['db-shop 10.0.1.1:8080 draining', 'db-shop 10.0.1.2:8080']);
});

test('a service that the sync may not write is reported, and registered once it may', async (t) => {
  const world = twoServices();
  world.refuses = (key) => (key.includes('db-shop') ? 'denied' : undefined);
  const { log } = await world.start();
  await world.run(200);
  const text =
    'the sync may not register db-shop; to allow it: rollcall auth setup --agent prod.sync --services db-shop';
  t.deepEqual([world.answers, world.status?.problems], [both.slice(1), [text]]);
  t.deepEqual(
    log.lines.filter(({ level }) => level === 'warn').map(({ message }) => message),
    [text],
  );
  world.refuses = () => undefined;
  await world.run(70);
  t.deepEqual([world.answers, world.status?.problems], [both, []]);
});

for (const restarts of [true, false]) {
  test(`after the loss of the right to one service, the others follow their pods, ${restarts ? 'after' : 'without'} a restart`, async (t) => {
    const world = twoServices();
    const first = await world.start();
    if (restarts) await first.stop();
    world.deniedLeases.add([...world.etcd.rows.values()].find(({ key }) => key.includes('db-shop'))!.lease);
    world.refuses = (key) => (key.includes('db-shop') ? 'denied' : undefined);
    world.kube.put('endpointslices', slice('web', ['10.0.0.2', '10.0.0.3']));
    if (restarts) await world.start();
    await world.run(restarts ? 1 : 90);
    t.deepEqual(world.answers.slice(1), ['web-shop 10.0.0.2:8080', 'web-shop 10.0.0.3:8080']);
    t.regex(String(world.status?.problems), /^the sync may not register db-shop[^,]*$/);
    await world.run(3_700);
    t.deepEqual([world.answers.length, world.fewestPassing('web-shop') > 0], [2, true]);
  });
}

test('a sync restores instances that were deleted, and those of a registry that has lost everything', async (t) => {
  const world = twoServices();
  await world.start();
  world.etcd.delete([...world.etcd.rows.keys()].find((key) => key.includes('db-shop'))!);
  await world.run(70);
  t.deepEqual(world.answers, both);
  world.etcd.leases.clear();
  await world.run(30);
  t.deepEqual(world.answers, both);
});

test('a rolling update never empties its service, whatever fails meanwhile', async (t) => {
  const faults = ['none', 'none', 'kill', 'stop', 'expiry', 'absent', 'registry', 'slow', 'lossy'] as const;
  const steps = fc.array(fc.tuple(fc.constantFrom(...faults), fc.constantFrom(0, 0.004, 0.3, 8)), {
    minLength: 12,
    maxLength: 12,
  });
  const property = fc.property(steps, fc.nat(), async (plan, seed) => {
    const world = new SyncWorld(seed);
    const random = seededRandom(seed);
    world.add('web', ['10.0.0.0']);
    const copies = [await world.start(), await world.start()];
    for (const [step, [fault, seconds]] of plan.entries()) {
      const leader = copies.find(({ sync }) => sync.publisher !== undefined) ?? copies[0]!;
      world.kube.fails = () => (fault === 'absent' ? new Error('refused') : undefined);
      world.etcd.down = fault === 'registry' ? new Error('refused') : undefined;
      world.refuses = () => (fault === 'lossy' && random.next() < 0.5 ? 'lost' : undefined);
      leader.writeMs = () => random.below(fault === 'slow' ? 12_000 : 10);
      if (fault === 'registry') world.etcd.cut();
      if (fault === 'expiry' || fault === 'absent') world.kube.cut();
      const [old, next] = [`10.0.0.${step}`, `10.0.0.${step + 1}`];
      for (const endpoints of [[old, `${next} unready`], [old, next], [`${old} terminating`, next], [next]]) {
        world.kube.put('endpointslices', slice('web', endpoints));
        await world.run(seconds * random.next());
      }
      if (fault === 'kill') leader.kill();
      if (fault === 'stop') await leader.stop();
      if (fault === 'kill' || fault === 'stop') copies.splice(copies.indexOf(leader), 1, await world.start());
    }
    [world.kube.fails, world.etcd.down, world.refuses] = [() => undefined, undefined, () => undefined];
    await world.run(120);
    t.deepEqual([world.answers, world.fewestPassing('web-shop')], [['web-shop 10.0.0.12:8080'], 1]);
  });
  await fc.assert(property, { numRuns: isQuick ? 5 : 40 });
});

test('after a 429, the sync waits as long as it is asked to, and resumes its watch without a list', async (t) => {
  const world = new SyncWorld();
  world.add('web', ['10.0.0.1']);
  await world.start();
  const tooMany = new KubernetesError(429, 'Too many requests', 20_000);
  const requests: string[] = [];
  let isOverloaded = true;
  world.kube.fails = (path) => {
    if (!path.includes('/endpointslices?') || path.endsWith('&limit=1')) return undefined;
    requests.push(path.includes('watch=') ? 'watch' : 'list');
    return isOverloaded ? tooMany : undefined;
  };
  world.kube.cut(tooMany);
  world.add('web', ['10.0.0.2']);
  await world.run(19);
  t.deepEqual(requests, []);
  await world.run(2);
  isOverloaded = false;
  await world.run(21);
  t.deepEqual(requests, ['watch', 'watch']);
  t.deepEqual(world.answers, ['web-shop 10.0.0.2:8080']);
});

test('a copy that loses its term lists nothing again, unless another has led meanwhile', async (t) => {
  const world = twoServices();
  const copy = await world.start();
  let lists = 0;
  world.kube.fails = (path) => {
    if (/endpointslices.*limit=(?!1$)/.test(path)) lists++;
  };
  const leader = syncLeaderRecords.key('prod.sync');
  world.etcd.delete(leader);
  world.add('web', ['10.0.0.2']);
  await world.run(10);
  t.deepEqual([world.answers, lists], [['db-shop 10.0.1.1:8080', 'web-shop 10.0.0.2:8080'], 0]);
  t.notRegex(JSON.stringify(copy.log), /taken over/);

  world.etcd.delete(leader);
  world.etcd.put(leader, '{"name":"rival"}');
  world.etcd.delete(leader);
  await world.run(10);
  t.is(lists, 1);
});
