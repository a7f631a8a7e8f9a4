// What hosts report about the services that their clients ask for, and what that costs.

import test from 'ava';
import { usageRecords, usesMax } from '../../../registry/records/reports/usage-record.ts';
import { UsageIndex } from '../../../registry/usage/callers.ts';
import { day, hour, minute, UsageWorld } from './usage-world.ts';

async function shop() {
  const world = new UsageWorld();
  world.register('web', 'web-1', { node: 'b', tags: ['v1', 'v1.2'] });
  world.register('db', 'db-1', { node: 'b', tags: ['primary'] });
  world.register('cart', 'cart-1', { node: 'a' });
  return { world, clock: world.clock, host: await world.startHost('a') };
}

const unusedIn = async (world: UsageWorld, ms: number) =>
  (await world.index()).unused(world.clock.wallMs() - ms).map(({ service }) => service);
const missingIn = async (world: UsageWorld) =>
  (await world.index()).missing().map(({ nearest, service, tag }) => [tag, service, nearest].join(' ').trim());

test('a caller is a host with its services, its way and its tags', async (t) => {
  const { clock, host, world } = await shop();
  for (const name of ['web.service', 'V1.WEB.service', 'v1.2.web.service.dc1']) host.ask(name);
  host.request({ service: 'web', tag: 'v1' });
  await clock.runFor(1_000);
  const common = { host: 'a', hostServices: ['cart'], caller: undefined, datacenter: 'dc1', isInUse: true };
  t.like((await world.index()).callers('Web'), [
    { ...common, how: 'dns', tags: ['', 'v1', 'v1.2'] },
    { ...common, how: 'proxy', tags: ['v1'] },
  ]);
  t.deepEqual(await unusedIn(world, day), ['cart', 'db']);
});

for (const name of [
  '_web._tcp.service',
  '_web._tcp',
  '_web._v1.2.service',
  '_v1._tcp.web.service',
  'web-1.web.instance',
]) {
  test(`the name ${name} is a use of its service, and of no other name`, async (t) => {
    const { clock, host, world } = await shop();
    host.ask(name);
    await clock.runFor(1_000);
    t.deepEqual(await unusedIn(world, day), ['cart', 'db']);
    t.deepEqual(await missingIn(world), []);
  });
}

test('a service is named as the caller only on the evidence of a route or a container', async (t) => {
  const { clock, host, world } = await shop();
  host.registry.usage!.containers = new Map([['172.17.0.2', { service: 'cart', evidence: 'container' }]]);
  for (const address of ['::ffff:172.17.0.2', '172.17.0.2']) host.ask('db.service', address);
  host.request({ service: 'db', caller: 'reports' });
  await clock.runFor(1_000);
  const callers = async () => (await world.index()).callers('db').map(({ caller }) => caller?.evidence ?? 'host');
  t.deepEqual(await callers(), ['container', 'route']);
  // This one gets the cached answer.
  host.ask('db.service', '172.17.0.3');
  await clock.runFor(1_000);
  t.deepEqual(await callers(), ['host', 'container', 'route']);
});

test('steady traffic writes nothing for an hour, and its end is reported with the time of the last query', async (t) => {
  const { clock, host, world } = await shop();
  await world.repeat(minute, 1_000, () => host.ask('web.service'));
  const before = host.writes;
  await world.repeat(hour, 30_000, () => host.ask('web.service'));
  t.is(host.writes, before);
  t.deepEqual(await unusedIn(world, minute), ['cart', 'db']);
  t.like((await world.index()).callers('web'), [{ isInUse: true, isSteady: true }]);
  const endMs = clock.wallMs();
  await clock.runFor(20 * minute);
  const [caller] = (await world.index()).callers('web');
  t.like(caller, { isInUse: false, mayBeLater: false });
  t.true(Math.abs(caller!.lastMs - endMs) <= 5_000);
  t.deepEqual(await unusedIn(world, 10 * minute), ['cart', 'db', 'web']);
  t.deepEqual(await unusedIn(world, hour), ['cart', 'db']);
  host.ask('web.service');
  await clock.runFor(10_000);
  t.deepEqual(await unusedIn(world, 10 * minute), ['cart', 'db']);
});

test('each new caller appears within 30 s, even if there is one every second', async (t) => {
  const { host, world } = await shop();
  for (let index = 0; index < 200; index++) world.register(`s${index}`, 'one');
  const before = host.writes;
  for (let index = 0; index < 200; index++) {
    await world.clock.runFor(1_000);
    host.ask(`s${index}.service`);
    if (index >= 30) t.is((await world.index()).callers(`s${index - 30}`).length, 1);
  }
  t.true(host.writes - before <= 15);
});

test('a restart forgets no use, and neither does a second process with the same name', async (t) => {
  const { clock, host, world } = await shop();
  const { knownSinceMs } = (await world.index()).coverage();
  host.ask('web.service');
  await host.stop();
  await clock.runFor(10 * minute);
  const [next, twin] = [await world.startHost('a'), await world.startHost('a')];
  twin.ask('db.service');
  await clock.runFor(1_000);
  next.ask('cart.service');
  await clock.runFor(1_000);
  t.deepEqual(await unusedIn(world, hour), []);
  t.deepEqual(await unusedIn(world, 5 * minute), ['web']);
  t.is((await world.index()).coverage().knownSinceMs, knownSinceMs);
});

test('what a failed host was using does not become unused before it can have stopped', async (t) => {
  const { clock, host, world } = await shop();
  await world.repeat(30 * minute, minute, () => host.ask('web.service'));
  host.isCut = true;
  for (const { key } of world.rowsBelow('/rollcall/answering/')) world.etcd.delete(key.toString());
  await clock.runFor(minute);
  t.like((await world.index()).callers('web'), [{ isInUse: false, mayBeLater: true }]);
  t.deepEqual(await unusedIn(world, 10 * minute), ['cart', 'db']);
});

test('after a kill, the time of a last use is not given as exact', async (t) => {
  const { clock, host, world } = await shop();
  const askedMs = clock.wallMs();
  host.ask('web.service');
  await clock.runFor(5 * minute);
  host.isCut = true;
  await world.startHost('a');
  const [caller] = (await world.index()).callers('web');
  t.like(caller, { isInUse: false, mayBeLater: true });
  t.true(caller!.lastMs - askedMs < 1_000);
  t.deepEqual(await unusedIn(world, minute), ['cart', 'db']);
});

test('a name is not missing because its datacenter cannot be read', async (t) => {
  const { clock, host, world } = await shop();
  world.etcd.put('/rollcall/routing/datacenters/dc2', JSON.stringify({ urls: ['dc2:2379'] }));
  await clock.runFor(1_000);
  const response = await clock.outcome(Promise.resolve(host.ask('web.service.dc2')));
  t.is(response![3]! & 0x0f, 2, 'SERVFAIL');
  await clock.runFor(1_000);
  t.deepEqual(await missingIn(world), []);
});

test('hosts that do not report are named: one that is told not to, and one that cannot', async (t) => {
  const { clock, host, world } = await shop();
  const quiet = await world.startHost('q', { reportUsage: false });
  await world.repeat(20_000, 100, () => quiet.request({ service: 'web' }, () => 500));
  t.is(quiet.writes, 1, 'its record for drains');
  t.like((await world.index()).coverage(), { reportingHosts: 1, notReporting: ['q'] });
  host.isCut = true;
  clock.advance(6 * hour);
  await clock.runFor(minute);
  t.deepEqual((await world.index()).coverage().notReporting, ['a', 'q']);
  host.isCut = false;
  await clock.runFor(3 * minute);
  t.deepEqual((await world.index()).coverage().notReporting, ['q']);
});

test('a missing name has the nearest one beside it, until it is registered', async (t) => {
  const { clock, host, world } = await shop();
  for (const name of ['wbe.service', 'primray.db.service', 'primary.cache.service']) host.ask(name);
  host.request({ service: 'carts' });
  await clock.runFor(1_000);
  t.deepEqual((await missingIn(world)).sort(), ['carts cart', 'primary cache', 'primray db primary.db', 'wbe web']);
  t.deepEqual((await world.index()).callers('db')[0]?.tags, ['primray']);
  world.register('wbe', 'one');
  t.false((await missingIn(world)).includes('wbe web'));
  t.is((await world.index()).callers('wbe').length, 1);
});

test('a service that is removed while it is in use is missing', async (t) => {
  const { clock, host, world } = await shop();
  host.ask('db.service');
  await clock.runFor(1_000);
  world.deregister('db', 'db-1');
  t.deepEqual(await missingIn(world), ['db']);
});

test('names that search domains produce are neither missing nor uses', async (t) => {
  const { clock, host, world } = await shop();
  world.register('app', 'app-1');
  const searched = ['github.com', 'api.eu.example.org', 'web.service.test', 'web.service', 'db.prod.svc.cluster.local'];
  for (const name of [...searched, 'my.app', 'kubernetes.default', 'wpad', 'b', '_ldap._tcp.dc._msdcs.corp'])
    host.ask(`${name}.service`);
  for (const name of searched.slice(0, 3)) host.ask(name);
  await clock.runFor(1_000);
  t.deepEqual(await missingIn(world), []);
  t.deepEqual(await unusedIn(world, day), ['app', 'cart', 'db', 'web']);
});

for (const [rate, perStep] of [
  ['a flood', 200],
  ['a trickle', 1],
] as const) {
  test(`${rate} of random names and tags costs few writes, and pushes out nothing real`, async (t) => {
    const { host, world } = await shop();
    host.ask('db.service');
    await world.repeat(20_000, 1_000, () => host.ask('wbe.service'));
    const before = host.writes;
    let count = 0;
    await world.repeat(4 * minute, 1_000, () => {
      for (let index = 0; index < perStep; index++)
        host.ask(++count % 2 ? `r${count}.service` : `r${count}.db.service`);
      host.ask('wbe.service');
      if (count === 100 * perStep) host.ask('web.service');
    });
    t.true(host.writes - before <= 12, `${host.writes - before} writes`);
    t.deepEqual(await unusedIn(world, day), ['cart']);
    t.true((await missingIn(world)).includes('wbe web'));
    const rows = world.rowsBelow('/rollcall/usage/');
    t.is(rows.length, 1);
    t.true(rows[0]!.value.length < 6_000);
  });
}

test('a host that uses more than a report holds says so, and still writes nothing while that is steady', async (t) => {
  const { host, world } = await shop();
  const names = Array.from({ length: usesMax + 100 }, (_, index) => `s${index}`);
  for (const name of names) world.register(name, 'one');
  const askAll = () => names.map((name) => host.ask(`${name}.service`));
  await world.repeat(minute, 15_000, askAll);
  const before = host.writes;
  await world.repeat(2 * minute, 15_000, askAll);
  t.is(host.writes, before);
  t.deepEqual((await world.index()).coverage(world.clock.wallMs() - minute).notReporting, ['a']);
});

test('the keeper deletes the report of a host that has been gone for 35 days', async (t) => {
  const world = new UsageWorld();
  world.startKeeper();
  await world.clock.runFor(minute);
  world.etcd.put('/rollcall/usage/callers/old~host', JSON.stringify({ writtenMs: world.clock.wallMs() }));
  // The model would end the lease of a keeper that pauses.
  for (const lease of world.etcd.leases.values()) lease.ttl = 1e9;
  const countAfter = async (days: number) => {
    await world.clock.runFor(2 * minute);
    world.clock.pause(days * day);
    await world.clock.runFor(minute);
    return world.rowsBelow('/rollcall/usage/callers/').length;
  };
  t.deepEqual([await countAfter(34), await countAfter(2)], [1, 0]);
});

test('a host of another datacenter uses a service of ours if it names us or may fail over to us', async (t) => {
  const { world } = await shop();
  const usage = await world.usage();
  const use = { how: 'dns', lastMs: usage.nowMs } as const;
  const uses = [
    { ...use, name: 'web', datacenter: 'dc1' },
    { ...use, name: 'db', fallbacks: ['dc1'] },
    { ...use, name: 'cart' },
    { ...use, name: 'cart', datacenter: 'dc3' },
  ];
  const far = { ...usage, records: [{ ...usage.records[0]!, node: 'x', datacenter: 'dc2', uses }] };
  const instances = ['web', 'db', 'cart'].map((service) => ({ service, node: '', tags: [] }));
  const index = new UsageIndex({ usage, instances, remotes: new Map([['dc2', far]]) });
  t.deepEqual(
    index.unused(0).map(({ service }) => service),
    ['cart'],
  );
  t.like(index.callers('web'), [{ host: 'x', hostDatacenter: 'dc2', datacenter: 'dc1' }]);
});

test('a damaged or oversized report is cut to its limits', (t) => {
  for (const text of ['', 'null', '[]', '{"writtenMs":"x"}']) t.is(usageRecords.parse(Buffer.from(text)), undefined);
  const uses = [null, 7, { name: 'web' }, ...new Array(5_000).fill({ name: 'x'.repeat(999), how: 'dns', caller: 3 })];
  const record = usageRecords.parse(Buffer.from(JSON.stringify({ writtenMs: 1, uses, missing: 'no' })));
  t.is(record?.uses.length, usesMax - 3);
  t.is(record?.uses[0]?.name.length, 255);
});

test('a jump of its clock does not make a host forget a use', async (t) => {
  const world = new UsageWorld();
  world.register('db', '1');
  (await world.startHost('batch')).ask('db.service');
  await world.clock.runFor(hour);
  const wallMs = world.clock.wallMs.bind(world.clock);
  world.clock.wallMs = () => wallMs() + 400 * day;
  await world.clock.runFor(7 * hour);
  world.clock.wallMs = wallMs;
  t.deepEqual((await world.index()).unused(wallMs() - day), []);
});
