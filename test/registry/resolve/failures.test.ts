// What the resolver answers while clusters, keepers and links fail, in simulated time.

import { gunzipSync, gzipSync } from 'node:zlib';
import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { RecordType } from '../../../dns/wire/protocol.ts';
import type { CopyMedium } from '../../../registry/follow/registry-copy.ts';
import { drainProgress } from '../../../registry/presence/drain-progress.ts';
import { drainedKey } from '../../../registry/records/drains/drained-instances.ts';
import type { Query } from '../../../registry/resolve/resolution.ts';
import { World } from '../follow/world.ts';
import { ThreeSites } from '../sites/three-sites.ts';

function memoryMedium(): CopyMedium & { readonly files: Map<string, Buffer> } {
  const files = new Map<string, Buffer>();
  return {
    files,
    read: async (path) => files.get(path) ?? Promise.reject(Object.assign(new Error('no file'), { code: 'ENOENT' })),
    replace: async (path, bytes) => void files.set(path, Buffer.from(bytes)),
    remove: async (path) => void files.delete(path),
    makeDirectory: async () => {},
    home: async () => ({ id: 'home', uptimeMs: () => 0 }),
    async compress(texts) {
      let whole = '';
      for await (const text of texts) whole += text;
      return gzipSync(whole);
    },
    decompress: async (bytes) => gunzipSync(bytes),
  };
}

const onlyFar = (world: ThreeSites): void => {
  world.put(21, { taggedAddresses: { wan: { address: '192.0.2.1', port: 21 } } });
  world.policy('*', { failover: ['dc2'] });
};

for (const follow of ['all', 'used'] as const) {
  const title = (text: string) => `${text}, with --follow ${follow}`;

  test(title('another datacenter is used while our own cluster is away, also after --stale-for'), async (t) => {
    const world = await ThreeSites.started(follow, (each) => {
      onlyFar(each);
      each.put(22, {}, 'unused');
    });
    t.deepEqual(await world.ask(), [21]);
    world.cut('dc1');
    t.deepEqual(await world.after(10_000), [21]);
    t.deepEqual(await world.ask('unused.service'), [22]);
    t.deepEqual(await world.after(world.staleForMs), [21]);
    t.is(await world.ask('nowhere.service'), 'SERVFAIL');
    for (const datacenter of [undefined, 'dc2']) {
      t.is(world.balancer.pick({ service: 'web', datacenter }, { tried: [] })?.instance.port, 21);
    }
  });

  test(title('a host does not return an instance that its own agent knows to be dead'), async (t) => {
    const world = await ThreeSites.started(follow, (each) => {
      onlyFar(each);
      each.put(11);
    });
    const key = '/rollcall/services/web/i11';
    const own = (status?: string) =>
      world.registry.setOwn(
        new Map([[key, status && { value: JSON.stringify({ address: '10.0.0.1', port: 11, status }) }]]),
      );
    own('passing');
    t.deepEqual(await world.ask(), [11]);
    world.cut('dc1');
    // Before the host has noticed the outage.
    own('critical');
    t.deepEqual(await world.after(5_000), [21]);
    own('passing');
    t.deepEqual(await world.after(11_000), [11]);
    own();
    t.deepEqual(world.now(), [21]);
    world.etcd.dc1.down = undefined;
    t.deepEqual(await world.after(30_000), [21], 'until the write of the agent has arrived');
    world.remove(11);
    world.put(11);
    t.deepEqual(await world.after(11_000), [11]);
  });

  test(title('a reader that starts before the keeper has decided does not deny the service'), async (t) => {
    const world = new World();
    const { clock } = world;
    const first = world.keeper();
    const lease = world.register('web', 1);
    await clock.runFor(5_000);
    await clock.outcome(first.close());
    world.expire(lease);
    const reader = world.reader(follow);
    const kinds = new Set<string>();
    const ask = () => kinds.add(reader.resolver.resolve({ service: 'web' }, false).kind);
    reader.registry.onChange(ask);
    await clock.runFor(4_000);
    world.keeper();
    await clock.runFor(2_000);
    t.deepEqual([...kinds], ['unavailable', 'found']);
    t.deepEqual(await reader.ask('other'), []);
  });

  test(title('without any keeper, the doubt ends after ten seconds'), async (t) => {
    const world = new World();
    const keeper = world.keeper();
    const lease = world.register('web', 1);
    await world.clock.runFor(5_000);
    await world.clock.outcome(keeper.close());
    world.expire(lease);
    const reader = world.reader(follow);
    t.is(await reader.ask('web'), undefined);
    await world.clock.runFor(8_000);
    t.deepEqual(await reader.ask('web'), []);
  });

  test(title('the index of an absent service changes only with its answer, whoever waits for it'), async (t) => {
    const world = new World();
    const { clock } = world;
    world.keeper();
    const reader = world.reader(follow);
    reader.resolver.follow({ service: 'later' });
    await clock.runFor(5_000);
    const index = (): number => reader.resolver.indexOf({ service: 'later' });
    const absent = index();
    let wakes = 0;
    const unsubscribe = reader.resolver.subscribe({ service: 'later' }, () => wakes++);
    await clock.runFor(30_000);
    t.deepEqual([index(), wakes], [absent, 0]);
    world.put('later', 1);
    await clock.runFor(1_000);
    const present = index();
    t.true(present > absent && wakes > 0);
    unsubscribe();
    world.etcd.delete('/rollcall/services/later/i1');
    await clock.runFor(30_000);
    t.is(reader.resolver.placements.size, 0);
    t.true(index() > present);
    t.is(index(), index());
  });

  test(title('each changed answer has a greater index, in whatever order watches deliver'), async (t) => {
    for (let seed = 1; seed <= 15; seed++) {
      const world = new World(seed);
      const { clock, etcd, random } = world;
      world.keeper();
      world.put('other', 9);
      const reader = world.reader(follow, { delayMsMax: 200 });
      await clock.runFor(5_000);
      await reader.ask('other');
      const query: Query = { service: 'web', datacenter: 'dc1' };
      const look = () => ({
        text: JSON.stringify(reader.members('web').toSorted((a, b) => a.port - b.port)),
        index: reader.resolver.indexOf(query),
      });
      let seen = look();
      let [known, wakes] = [0, 0];
      reader.resolver.subscribe(query, () => wakes++);
      reader.registry.onChange(() => {
        const now = look();
        if (now.text !== seen.text) t.true(now.index > known && now.index > seen.index && wakes > 0, `seed ${seed}`);
        [seen, known, wakes] = [now, reader.catalog.revision, 0];
      });
      const changes = [
        (port: number) => world.register('web', port),
        (port: number) => world.deregister('web', port),
        (port: number) => etcd.put(drainedKey('web', world.slotOf(port)), '{}'),
        (port: number) => etcd.delete(drainedKey('web', world.slotOf(port))),
        () => world.put('other', 9),
      ];
      for (let step = 0; step < 40; step++) {
        changes[random.below(changes.length)]!(1 + random.below(3));
        await clock.runFor(random.below(60));
      }
    }
  });
}

test('a deregistration is passed on at once although its history is compacted', async (t) => {
  const world = new World();
  world.keeper();
  for (const port of [1, 2]) world.register('web', port);
  const reader = world.reader('used');
  await world.clock.runFor(5_000);
  await reader.ask('web');
  await world.clock.runFor(100);
  const { txn } = world.etcd.service;
  world.etcd.service.txn = (request, call) => {
    world.etcd.compact(world.etcd.put('/other', ''));
    return txn(request, call);
  };
  world.deregister('web', 1);
  await world.clock.runFor(300);
  t.deepEqual(reader.serving('web'), [2]);
});

test('without a keeper, a name is found in every spelling, also when it is waited for', async (t) => {
  const world = new World();
  world.put('Order.API', 1);
  const reader = world.reader('used', { followServices: ['billing'] });
  world.put('Billing', 2);
  t.deepEqual([await reader.ask('order-api'), await reader.ask('billing'), await reader.ask('none')], [[1], [2], []]);
});

test('a new connection to a datacenter keeps its services, and does not make their state younger', async (t) => {
  const world = await ThreeSites.started('all', (each) => each.put(21));
  const name = 'web.service.dc2';
  t.deepEqual(await world.ask(name), [21]);
  world.addDatacenter('dc2', { urls: ['new:2379'] });
  await world.clock.runFor(1_000);
  world.cut('dc2');
  t.deepEqual(await world.after(10_000, name), [21]);
  t.is(await world.after(world.staleForMs, name), 'SERVFAIL');
  world.addDatacenter('dc2', { urls: ['newer:2379'] });
  t.is(await world.after(10, name), 'SERVFAIL');
  t.true(world.registry.resolver.remotes.get('dc2')!.lostForMs > world.staleForMs);
});

test('the state of another datacenter is saved, and removed with the datacenter', async (t) => {
  const medium = memoryMedium();
  const first = await ThreeSites.started('used', onlyFar, medium);
  t.deepEqual(await first.ask(), [21]);
  const instance = (world: ThreeSites) => world.balancer.pick({ service: 'web' }, { tried: [] })?.instance;
  const before = instance(first);
  await first.clock.outcome(first.registry.close());
  const second = await ThreeSites.started(
    'used',
    (each) => {
      onlyFar(each);
      each.cut('dc2');
    },
    medium,
  );
  t.deepEqual(await second.ask(), [21]);
  t.deepEqual(instance(second), before);
  t.like(second.lookUp('web.service'), { isStale: true });
  second.etcd.dc1.delete('/rollcall/routing/datacenters/dc2');
  await second.clock.runFor(100);
  t.false(medium.files.has('/data/registry.dc2.gz'));
});

test('a distant datacenter is not taken for a busy one', async (t) => {
  const world = await ThreeSites.started('all', (each) => each.put(21));
  const { range } = world.etcd.dc2.service;
  world.etcd.dc2.service.range = async (request, call) => {
    await new Promise<void>((resolve) => world.clock.after(600, resolve));
    return range(request, call);
  };
  world.now('web.service.dc2');
  await world.clock.runFor(2_000);
  t.deepEqual(await world.ask('web.service.dc2'), [21]);
});

test('no reverse lookup loads the registry', async (t) => {
  const world = await ThreeSites.started('used', (each) => each.put(11));
  world.reverse('8.8.8.8', RecordType.PTR);
  await world.clock.runFor(2_000);
  t.false(world.registry.isWhole);
  world.reverse('10.0.0.1', RecordType.PTR);
  await world.clock.runFor(100);
  t.true('answers' in world.reverse('10.0.0.1', RecordType.PTR));
  t.false(world.registry.isWhole);
});

test('a drain waits for the hosts of another datacenter that use the service, and for their requests', async (t) => {
  const world = await ThreeSites.started('all', (each) => {
    onlyFar(each);
    each.addDatacenter('dc2', { clusterId: 'd2' });
    each.registry.answer({ openTraffic: () => each.balancer.leftOpen() });
  });
  await world.ask();
  const attempt = world.balancer.pick({ service: 'web' }, { tried: [] })!;
  await world.clock.runFor(100);
  const { put } = world.etcd.dc1.service;
  world.etcd.dc1.service.put = (request, call) =>
    new Promise((resolve) => world.clock.after(50, () => resolve(put(request, call))));
  const drain = {
    instances: [{ service: 'web', slot: 'i21' }],
    revision: world.etcd.dc2.put(drainedKey('web', 'i21'), '{}'),
  };
  const progress = (clusterId = 'd2') =>
    drainProgress(world.etcd.dc2.service, drain, outgoingCall({}), {
      name: 'dc1',
      service: world.etcd.dc1.service,
      clusterId,
    });
  t.like(await progress(), { missing: ['host in dc1'] });
  t.like(await progress('d3'), { confirmed: 0, missing: [] });
  await world.clock.runFor(200);
  t.like(await progress(), { confirmed: 1, missing: [], open: [{ slot: 'i21', reader: 'host in dc1' }] });
  attempt.closed();
  await world.clock.runFor(1_000);
  t.deepEqual((await progress()).open, []);
});

test('a service whose only value is unreadable is absent, and not undecided', async (t) => {
  const world = new World();
  world.keeper();
  world.etcd.put('/rollcall/services/web/bad', '{');
  await world.clock.runFor(5_000);
  for (const follow of ['all', 'used'] as const) t.deepEqual(await world.reader(follow).ask('web'), []);
});
