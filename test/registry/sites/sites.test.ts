import test from 'ava';
import { siteFacts } from '../../../dashboard/site-facts.ts';
import { nameFromText } from '../../../dns/wire/name.ts';
import type { Destination } from '../../../proxy/balance/balancer.ts';
import type { InstanceLoad } from '../../../proxy/balance/instance-load.ts';
import { formatEntry } from '../../../registry/follow/copy-format.ts';
import { rankTiers } from '../../../registry/records/routing/nearest-tier.ts';
import { policyDefaults } from '../../../registry/records/routing/service-policy.ts';
import { splitOf } from '../../proxy/routes/registry.ts';
import { ThreeSites } from './three-sites.ts';

const failing = { status: 'critical' };
const everywhere = { preferZone: true, failover: ['dc2', 'dc3'] };

function usual(world: ThreeSites): void {
  world.put(11, { zone: 'a' });
  world.put(12, { zone: 'b', tags: ['v2'] });
  world.put(21, { zone: 'a', tags: ['v2', 'v3'] });
  world.put(31);
  world.policy('web', everywhere);
}

/** The ports that one request tries, if all of them refuse it. */
function tried({ balancer }: ThreeSites, destination: Destination): number[] {
  const loads: InstanceLoad[] = [];
  for (
    let next = balancer.pick(destination, { tried: loads });
    next;
    next = balancer.pick(destination, { tried: loads })
  ) {
    loads.push(next.load);
    next.closed();
  }
  return loads.map(({ instance }) => instance.port);
}

test('a client gets the nearest tier that has enough, or else the nearest that has any', (t) => {
  const chosen = (counts: number[], stale: number[] = []) => {
    const tiers = counts.map((passing, at) => ({ datacenter: '', zone: '', passing, at, isStale: stale.includes(at) }));
    return rankTiers(tiers, { ...policyDefaults, minInstances: 2 })[0]?.at;
  };
  t.is(chosen([2, 5, 4, 4]), 0);
  t.is(chosen([1, 5, 4, 4]), 1);
  t.is(chosen([0, 1, 1, 4]), 3);
  t.is(chosen([0, 1, 1, 0]), 1);
  t.is(chosen([0, 0, 0, 0]), undefined);
  t.is(chosen([0, 0, 4, 1], [2]), 3);
});

for (const follow of ['all', 'used'] as const) {
  const title = (text: string) => `${text}, with --follow ${follow}`;

  test(title("hidden instances are not enough for a place, and the client's split applies everywhere"), async (t) => {
    const world = await ThreeSites.started(follow, (it) => {
      usual(it);
      it.put(32);
      it.policy('web', { ...everywhere, minInstances: 2 });
    });
    t.deepEqual(await world.ask(), [11, 12]);
    world.etcd.dc1.put('/rollcall/routing/rules/web', JSON.stringify(splitOf({ v2: 0 })));
    t.deepEqual(await world.after(1_000), [31, 32]);
    t.deepEqual(tried(world, { service: 'web' }).toSorted(), [11, 31, 32]);
    t.deepEqual(await world.ask('v2.web.service'), [12]);
  });

  test(title('answers go from zone to datacenter to other datacenters without a gap'), async (t) => {
    const world = await ThreeSites.started(follow, usual);
    t.deepEqual(await world.ask(), [11]);
    // In the first minute, a partial reader asks once whether an instance had expired just before its read.
    await world.clock.runFor(follow === 'used' ? 60_000 : 100);
    const seen: string[] = [];
    world.registry.onChange(() => seen.push(String(world.now())));
    // The fallbacks have been read, so no more reads are needed.
    world.silent.add('dc3');
    world.put(11, { zone: 'a', ...failing });
    t.deepEqual(await world.after(10), [12]);
    world.remove(12);
    t.deepEqual(await world.after(10), [21]);
    world.remove(21);
    t.deepEqual(await world.after(10), [31]);
    t.deepEqual(
      [...new Set(seen)].filter((ports) => ports !== '11'),
      ['12', '21', '31'],
    );
  });

  test(title('going back waits until the nearer tier has stopped flapping'), async (t) => {
    const world = await ThreeSites.started(follow, usual);
    await world.ask();
    world.remove(11);
    world.remove(12);
    for (let round = 0; round < 5; round++) {
      t.deepEqual(await world.after(1_000), [21]);
      world.put(11, { zone: 'a' });
      t.deepEqual(await world.after(9_000), [21]);
      world.put(11, { zone: 'a', ...failing });
    }
    world.put(12, { zone: 'b' });
    await world.clock.runFor(5_000);
    world.put(11, { zone: 'a' });
    t.deepEqual(await world.after(5_100), [11, 12]);
    t.deepEqual(await world.after(5_000), [11]);
  });

  test(title('a service that exists only elsewhere is answered at its first use'), async (t) => {
    const world = await ThreeSites.started(follow, (each) => {
      each.put(21, {}, 'Far');
      each.put(31, {}, 'far');
      each.put(32, {}, 'farther');
      each.policy('*', everywhere);
    });
    t.deepEqual(await world.ask('far.service'), [21]);
    t.deepEqual(await world.ask('_farther._tcp.service'), [32]);
    t.is(await world.ask('nowhere.service'), 'NXDOMAIN');
  });

  test(title('a host that starts does not fail over before it has read its own instances'), async (t) => {
    const world = await ThreeSites.started(follow, (each) => {
      usual(each);
      each.registry.keep('web');
    });
    t.deepEqual(world.now(), [11]);
    world.silent.add('dc2').add('dc3');
    world.remove(11);
    world.remove(12);
    t.deepEqual(await world.after(10), [21]);
  });
}

test('a named port fails over by itself, and only the default one has the WAN port', async (t) => {
  const ports = [
    { name: 'http', port: 22, isDefault: true },
    { name: 'grpc', port: 9090 },
  ];
  const world = await ThreeSites.started('all', (each) => {
    usual(each);
    each.put(22, { ports, taggedAddresses: { wan: { address: '192.0.2.1', port: 443 } } });
  });
  t.deepEqual(await world.ask('web.service'), [11]);
  t.deepEqual(await world.ask('web.service.grpc.port'), [9090]);
  t.deepEqual(await world.ask('web.service.http.port.dc2'), [443]);
  t.is(await world.ask('web.service.grpc.port.dc1'), 'NXDOMAIN');
  t.like(world.balancer.pick({ service: 'web', portName: 'grpc' }, { tried: [] }), { host: '192.0.2.1', port: 9090 });
  const entries = [...world.registry.resolver.remotes.get('dc2')!.catalog.entries()];
  t.true(entries.map(formatEntry).join().includes(JSON.stringify(ports)), 'a saved copy has the numbers of the LAN');
  world.addDatacenter('port', { urls: ['dc3:2379'] });
  t.deepEqual(await world.after(10, 'web.service.grpc.port'), [9090]);
});

test('each tag fails over by itself, and names with a datacenter or an instance do not', async (t) => {
  const world = await ThreeSites.started('all', usual);
  t.deepEqual(await world.ask('v2.web.service'), [12]);
  t.deepEqual(await world.ask('v3.web.service'), [21]);
  t.like(world.registry.resolver.placements.get('web')!.failedOver, [{ selector: { tag: 'v3' } }]);
  t.deepEqual(await world.ask('web.service.dc1'), [11, 12]);
  t.deepEqual(await world.ask('web.service.dc3.dc'), [31]);
  t.deepEqual(await world.ask('_web._v2.service.dc2'), [21]);
  t.deepEqual(await world.ask('i12.web.instance'), [12]);
  t.deepEqual(await world.ask('i21.web.instance.dc2'), [21]);
  for (const name of ['v4.web.service', 'i21.web.instance', 'web.service.dc4', '_etcd-server._tcp.dc2']) {
    t.is(await world.ask(name), 'NXDOMAIN', name);
  }
});

test('an SRV record of another datacenter names its target there, at the WAN address', async (t) => {
  const world = await ThreeSites.started('all', (each) => {
    each.put(21, { taggedAddresses: { wan: { address: '192.0.2.1', port: 2100 } } });
    each.policy('web', everywhere);
  });
  const record = () => {
    const result = world.lookUp('web.service');
    if (!('answers' in result) || !('members' in result.answers)) throw new Error('no answer');
    const [{ record: srv, glue } = { record: undefined, glue: [] }] = result.answers.recordsOf(
      result.answers.members[0]!,
    );
    return [srv?.data, glue[0]?.data];
  };
  await world.ask();
  const srv = { kind: 'srv', priority: 1, weight: 1, target: nameFromText('i21.web.instance.dc2.test') };
  t.deepEqual(record(), [
    { ...srv, port: 2100 },
    { kind: 'octets', octets: Buffer.of(192, 0, 2, 1) },
  ]);
  world.addDatacenter('dc2', { lanAddresses: true });
  await world.clock.runFor(100);
  t.deepEqual(record(), [
    { ...srv, port: 21 },
    { kind: 'octets', octets: Buffer.of(10, 0, 0, 1) },
  ]);
});

test('a lost datacenter ranks after a live one, and is served as stale until --stale-for', async (t) => {
  const world = await ThreeSites.started('all', usual);
  await world.ask();
  await world.clock.runFor(100);
  world.remove(11);
  world.remove(12);
  world.cut('dc2');
  t.deepEqual(await world.after(5_000), [31]);
  t.like(world.lookUp('web.service.dc2'), { isStale: true });
  t.is(await world.ask('db.service.dc2'), 'SERVFAIL');
  world.remove(31);
  t.deepEqual(await world.after(100), [21]);
  t.like(world.lookUp('web.service'), { isStale: true });
  t.true(world.registry.resolver.remotes.get('dc2')!.lostForMs > 4_000);
  world.cut('dc3');
  await world.clock.runFor(world.staleForMs);
  t.is(world.now(), 'SERVFAIL');
  t.is(world.now('web.service.dc2'), 'SERVFAIL');
});

test('clients do not leave a datacenter that has just been lost for one that was lost earlier', async (t) => {
  const world = await ThreeSites.started('all', (each) => {
    usual(each);
    each.put(13, {}, 'db');
    each.put(23, {}, 'db');
    each.put(33, {}, 'db');
    each.policy('*', everywhere);
  });
  for (const name of ['web.service', 'db.service']) await world.ask(name);
  await world.clock.runFor(100);
  world.cut('dc2');
  world.remove(11);
  world.remove(12);
  t.deepEqual(await world.after(20_000), [31]);
  world.cut('dc3');
  t.deepEqual(await world.after(20_000), [31]);
  world.remove(13, 'db');
  t.deepEqual(await world.after(10, 'db.service'), [33]);
  t.is(world.now('typo.service'), 'NXDOMAIN');
});

test('a silent datacenter delays no answer that has enough instances, and others only once', async (t) => {
  const world = await ThreeSites.started('all', (each) => {
    usual(each);
    each.policy('*', { ...everywhere, minInstances: 5 });
    each.put(13, {}, 'db');
    each.put(14, {}, 'few');
    each.policy('db', everywhere);
    each.silent.add('dc2').add('dc3');
  });
  t.deepEqual(world.now(), [11]);
  t.deepEqual(world.now('db.service'), [13]);
  t.true('answers' in world.lookUp('db.service', 28), 'no AAAA record');
  const beforeMs = world.clock.monotonicMs();
  t.is(await world.ask('nowhere.service'), 'SERVFAIL');
  t.is(world.clock.monotonicMs() - beforeMs, 1_000);
  t.is(world.now('nowhere-else.service'), 'SERVFAIL');
  t.deepEqual(world.now('few.service'), [14]);
});

test('failover does not chain: the policy of the other datacenter does not count', async (t) => {
  const world = await ThreeSites.started('all', (each) => {
    each.put(31);
    each.policy('web', { failover: ['dc2', 'dc1'] });
    each.etcd.dc2.put('/rollcall/routing/datacenters/dc3', '{"urls":["dc3:2379"]}');
    each.etcd.dc2.put('/rollcall/routing/policies/web', '{"failover":["dc3"]}');
  });
  t.is(await world.ask(), 'NXDOMAIN');
  t.is(await world.ask('web.service.dc2'), 'NXDOMAIN');
  t.is(world.reads.dc3, 0);
});

test('random names cost no memory and no read in other datacenters', async (t) => {
  const world = await ThreeSites.started('all', (each) => each.policy('*', everywhere));
  await world.ask();
  const [reads, watches] = [world.reads.dc2, world.etcd.dc2.watches];
  for (let count = 0; count < 2_000; count++) t.is(world.now(`random-${count}.service`), 'NXDOMAIN');
  await world.clock.runFor(100);
  t.deepEqual([world.reads.dc2, world.etcd.dc2.watches, world.registry.resolver.placements.size], [reads, watches, 0]);
});

test('an unreadable policy is reported, and its service is answered without one', async (t) => {
  const world = await ThreeSites.started('used', (each) => {
    usual(each);
    each.policy('*', everywhere);
  });
  t.deepEqual(await world.ask(), [11]);
  for (const value of ['{', '[]', '{"minInstances":0}', '{"failover":"dc2"}']) {
    world.policy('web', value);
    t.deepEqual(await world.after(10), [11, 12], value);
    t.like([...world.registry.home.catalog.unreadable()], [{ key: '/rollcall/routing/policies/web' }]);
  }
  world.etcd.dc1.delete('/rollcall/routing/policies/web');
  t.deepEqual(await world.after(10), [11]);
  t.is(world.registry.home.catalog.unreadableCount, 0);
});

test('a datacenter that is removed is no longer used or read', async (t) => {
  const world = await ThreeSites.started('all', usual);
  world.remove(11);
  world.remove(12);
  await world.clock.runFor(10);
  t.deepEqual(await world.ask(), [21]);
  const watches = world.etcd.dc2.watches;
  world.etcd.dc1.delete('/rollcall/routing/datacenters/dc2');
  t.deepEqual(await world.after(10), [31]);
  t.is(world.now('web.service.dc2'), 'NXDOMAIN');
  t.true(world.etcd.dc2.watches < watches);
});

test("a standby in the client's zone is used only when no better instance is left", async (t) => {
  const world = await ThreeSites.started('all', (it) => {
    it.put(11, { zone: 'a', priority: 2 });
    it.put(12, { zone: 'b' });
    it.policy('web', { preferZone: true });
  });
  const triedAfter = async (ms: number) => {
    await world.after(ms);
    return tried(world, { service: 'web' });
  };
  t.deepEqual(await triedAfter(1_000), [12, 11]);
  world.put(12, { zone: 'b', ...failing });
  t.deepEqual(await triedAfter(1_000), [11]);
  world.put(12, { zone: 'b' });
  t.deepEqual(await triedAfter(1_000), [12, 11]);
  world.put(13, { zone: 'a' });
  t.deepEqual(await triedAfter(11_000), [13, 12, 11]);
});

test('the proxy tries the farther tiers when the near instances refuse it', async (t) => {
  const world = await ThreeSites.started('all', usual);
  t.is(world.balancer.pending({ service: 'web' }), undefined);
  await world.clock.runFor(100);
  t.deepEqual(tried(world, { service: 'web' }), [11, 12, 21, 31]);
  t.deepEqual(tried(world, { service: 'web', tag: 'v3' }), [21]);
  t.deepEqual(tried(world, { service: 'web', datacenter: 'dc3' }), [31]);
  t.deepEqual(tried(world, { service: 'web', datacenter: 'dc1' }).sort(), [11, 12]);
  t.deepEqual(tried(world, { service: 'web', datacenter: 'dc4' }), []);
  t.like(world.balancer.absence({ service: 'web', datacenter: 'dc4' }), { cause: 'unknown' });
});

test('a connection to a farther tier matches its name until a near instance works again', async (t) => {
  const world = await ThreeSites.started('all', usual);
  const [{ balancer }, web] = [world, { service: 'web' }];
  balancer.pending(web);
  await world.clock.runFor(100);
  for (const port of [11, 12]) {
    const near = balancer.pick(web, { tried: [] });
    t.is(near.instance.port, port);
    near.failed('unreachable', 'connection refused');
    near.closed();
  }
  const far = balancer.pick(web, { tried: [] });
  t.is(far.instance.port, 21);
  await world.clock.runFor(60_000);
  t.true(balancer.matches(web, far));
  const near = balancer.pick(web, { tried: [] });
  near.opened();
  near.succeeded();
  t.false(balancer.matches(web, far));
});

test('the dashboard of an idle host shows zones, links and what has failed over', async (t) => {
  const world = await ThreeSites.started('all', usual);
  const { resolver: sites } = world.registry;
  const { catalog } = sites.status;
  const facts = async () => {
    siteFacts(catalog, sites, world.clock.wallMs());
    await world.clock.runFor(5_000);
    return siteFacts(catalog, sites, world.clock.wallMs());
  };
  t.like(await facts(), { zones: [{ name: 'a', answered: 1 }], datacenters: [{ freshness: 'live' }], moved: [] });
  world.put(11, { zone: 'a', ...failing });
  world.remove(12);
  world.cut('dc3');
  await world.clock.runFor(10);
  t.like(await facts(), {
    zones: [{ name: 'a', answered: 0, total: 1 }],
    datacenters: [{ freshness: 'live' }, { freshness: 'stale' }],
    moved: [{ label: 'web', datacenter: 'dc2' }],
  });
});
