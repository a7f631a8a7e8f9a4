// What the proxies of several hosts report about instances that fail for them, and about their traffic.

import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { latencyBucket, latencyMsOf } from '../../../registry/records/reports/proxy-reports.ts';
import { TrafficLook } from '../../../registry/usage/traffic-look.ts';
import { minute, UsageWorld } from './usage-world.ts';

const web = { service: 'web' };

async function canary(hostCount: number, instances = ['web-1', 'web-2', 'canary']) {
  const world = new UsageWorld();
  for (const id of instances) world.register('web', id, { node: 'n' });
  const keeper = world.startKeeper();
  const hosts = [];
  for (let index = 1; index <= hostCount; index++) hosts.push(await world.startHost(`h${index}`));
  const send = (ms: number, statusOf: (id: string, host: number) => number = () => 200, periodMs = 100) =>
    world.repeat(ms, periodMs, () => {
      for (const [index, host] of hosts.entries()) host.request(web, (id) => statusOf(id, index));
    });
  await send(5_000);
  return { world, hosts, keeper, send, events: () => world.errorEntries().map(({ event }) => event) };
}

function failsWith(share: number, hostCount = Infinity) {
  const random = seededRandom(3);
  return (id: string, host: number) => (id === 'canary' && host < hostCount && random.next() < share ? 500 : 200);
}

test('a canary that fails for three of four hosts is reported within 15 s, and its recovery too', async (t) => {
  const { events, send, world } = await canary(4);
  await send(15_000, failsWith(0.5, 3));
  t.regex(
    (await world.troubles()).join(),
    /^canary: 3 of 4 hosts see errors: [3-7]\d % 5xx in \d\d requests(; 1 proxy avoids it)?$/,
  );
  t.like(world.errorEntries(), [{ event: 'errors', service: 'web', name: 'canary', actor: 'proxy on h1, h2, h3' }]);
  await send(minute);
  t.deepEqual(await world.troubles(), []);
  t.deepEqual(events(), ['errors', 'errors-ended']);
  t.true(world.errorEntries()[0]!.revision < world.errorEntries()[1]!.revision);
});

test('the report of one host takes no instance away from another', async (t) => {
  const { send, world } = await canary(2);
  let served = 0;
  await send(15_000, failsWith(1, 1));
  await send(30_000, (id, host) => {
    served += Number(id === 'canary' && host === 1);
    return failsWith(1, 1)(id, host);
  });
  t.deepEqual(await world.troubles(), ['canary: 1 of 2 hosts sees errors: 100 % 5xx; 1 proxy avoids it']);
  t.is(served, 100);
});

test('an instance that refuses connections is reported as avoided, until its check fails', async (t) => {
  const { send, world } = await canary(1);
  await send(15_000, (id) => (id === 'canary' ? 0 : 200));
  t.deepEqual(await world.troubles(), [
    'canary: the only host that calls it sees errors: 100 % failed connections; 1 proxy avoids it',
  ]);
  world.register('web', 'canary', { status: 'critical' });
  await send(10_000);
  t.deepEqual(await world.troubles(), []);
});

/** Each instance gets a request a second. Those that match `waitsAt` let it wait; before that, for `earlierMs`. */
async function overdueAt(waitsAt: RegExp, end: 'abandoned' | 'succeeded', earlierMs = 0): Promise<string[]> {
  const { hosts, world } = await canary(1);
  const ask = (ms: number) => {
    const attempt = hosts[0]!.balancer.pick(web, { tried: [] })!;
    const waitMs = waitsAt.test(attempt.instance.id) ? ms : 0;
    for (let atMs = 1_000; atMs < waitMs; atMs += 1_000) world.clock.after(atMs, () => attempt.waiting(atMs));
    world.clock.after(waitMs, () => {
      if (waitMs > 0 && ms !== earlierMs && end === 'abandoned') attempt.abandoned(waitMs);
      else attempt.succeeded();
      attempt.closed();
    });
  };
  await world.repeat(2 * earlierMs, 333, () => ask(earlierMs));
  await world.repeat(end === 'abandoned' ? 15_000 : 20_000, 333, () => ask(end === 'abandoned' ? 900 : 30_000));
  return world.troubles();
}

test('an instance that hangs is reported, whether its clients wait or give up', async (t) => {
  for (const end of ['abandoned', 'succeeded'] as const) {
    t.deepEqual(await overdueAt(/canary/, end), [
      'canary: the only host that calls it sees errors: 100 % without a response',
    ]);
  }
});

test('long polls are no errors, and neither is a client that cancels one', async (t) => {
  t.deepEqual(await overdueAt(/./, 'succeeded'), []);
  t.deepEqual(await overdueAt(/./, 'abandoned', 30_000), []);
});

test('errors at a named port say so', async (t) => {
  const { hosts, world } = await canary(1);
  const ports = [
    { name: 'http', port: 80, isDefault: true },
    { name: 'admin', port: 81 },
  ];
  world.register('web', 'canary', { ports });
  await world.repeat(15_000, 100, () => hosts[0]!.request({ ...web, portName: 'admin' }, () => 500));
  t.deepEqual(await world.troubles(), ['canary: the only host that calls it sees errors: 100 % 5xx at the port admin']);
});

test('rare errors are not reported, and cost no write', async (t) => {
  const { events, hosts, send } = await canary(1);
  const before = hosts[0]!.writes;
  await send(20 * minute, failsWith(0.01));
  t.is(hosts[0]!.writes, before);
  t.deepEqual(events(), []);
});

test('errors are found in little traffic, and forgotten five minutes after the traffic ends', async (t) => {
  const { send, world } = await canary(1);
  await send(minute, failsWith(1), 5_000);
  await world.clock.runFor(4 * minute);
  t.is((await world.troubles()).length, 1);
  await world.clock.runFor(2 * minute);
  t.deepEqual(await world.troubles(), []);
});

test('a service that begins to fail for all hosts costs each one write in the first minute, and few later', async (t) => {
  const { hosts, send } = await canary(
    10,
    Array.from({ length: 20 }, (_, index) => `web-${index}`),
  );
  const writesIn = async (ms: number, periodMs: number) => {
    const before = hosts.map(({ writes }) => writes);
    await send(ms, () => 500, periodMs);
    return Math.max(...hosts.map(({ writes }, index) => writes - before[index]!));
  };
  t.is(await writesIn(minute, 50), 1);
  t.true((await writesIn(10 * minute, 500)) <= 2);
});

test('an instance that fails and recovers all the time costs one write a minute at most', async (t) => {
  const { hosts, send, world } = await canary(1);
  const before = hosts[0]!.writes;
  await send(20 * minute, (id) => (id === 'canary' && world.clock.wallMs() % 50_000 < 5_000 ? 500 : 200));
  t.true(hosts[0]!.writes - before <= 23);
});

test('a new keeper repeats no entry, and ends the one that it finds open', async (t) => {
  const { events, keeper, send, world } = await canary(2);
  await send(15_000, failsWith(0.5));
  await world.clock.outcome(keeper.close());
  const second = world.startKeeper();
  await send(minute, failsWith(0.5));
  t.deepEqual(events(), ['errors']);
  await world.clock.outcome(second.close());
  await send(minute);
  world.startKeeper();
  await send(15_000);
  t.deepEqual(events(), ['errors', 'errors-ended']);
});

test('a host has one voice, whatever it writes', async (t) => {
  const { world } = await canary(2);
  const complaints = [{ service: 'web', slot: 'web-1', kind: 'status', requests: 5, failed: 9 }, 'nonsense'];
  for (const lease of [1, 2, 3]) {
    world.etcd.put(
      `/rollcall/answering/host-on-h1~${lease}`,
      JSON.stringify({ name: `host on x${lease}`, revision: 1, complaints }),
    );
  }
  t.deepEqual(await world.troubles(), ['web-1: 1 of 2 hosts sees errors: 100 % 5xx']);
});

test('traffic is summed over the hosts, and reported only while somebody looks', async (t) => {
  const { hosts, send, world } = await canary(3, ['web-1', 'canary']);
  const look = new TrafficLook({ ...world.parts(), label: 'web', hosts: 3 });
  let count = 0;
  await send(30_000, (id) => (id === 'canary' && count++ % 20 === 0 ? 500 : 200));
  t.is(look.recent.hosts, 3);
  const [ofCanary, ofOther] = look.recent.instances;
  t.like(ofOther, { id: 'web-1', perSecond: 15, failed: 0, hosts: 3 });
  t.true(Math.abs(ofCanary!.failed / ofCanary!.requests - 0.05) < 0.01);
  t.true(look.whole.instances[0]!.requests > 2 * ofCanary!.requests);
  await world.clock.outcome(look.close());
  await send(5_000);
  const before = hosts[0]!.writes;
  await send(minute);
  t.is(hosts[0]!.writes, before);
  t.deepEqual([...world.rowsBelow('/rollcall/usage/traffic/'), ...world.rowsBelow('/rollcall/usage/looks/')], []);
});

test('the more hosts there are, the less often each reports its traffic', async (t) => {
  const { hosts, send, world } = await canary(1);
  const look = new TrafficLook({ ...world.parts(), label: 'web', hosts: 10_000 });
  const before = hosts[0]!.writes;
  await send(100_000);
  t.is(hosts[0]!.writes - before, 2);
  t.true(Math.abs(look.recent.instances[0]!.perSecond - 10 / 3) < 0.1);
});

test('a latency is reported to within a tenth', (t) => {
  for (let ms = 0.06; ms < 600_000; ms *= 1.07) t.true(Math.abs(latencyMsOf(latencyBucket(ms)) / ms - 1) < 0.1);
});

test('in a large fleet, hosts leave out what ten have reported, and take over when those recover', async (t) => {
  const { hosts, send, world } = await canary(30);
  world.etcd.put('/rollcall/registry/jitter', '32768');
  const reporters = () =>
    world.rowsBelow('/rollcall/answering/').flatMap(({ key, value }) => {
      return value.includes('"complaints"') ? Number(/-on-h(\d+)~/.exec(String(key))![1]) - 1 : [];
    });
  await send(minute, failsWith(1), 500);
  const first = reporters();
  t.true(first.length >= 10 && first.length < 15, `${first.length} of ${hosts.length} report`);
  t.regex((await world.troubles()).join(), /^canary: at least 1\d of 30 hosts see errors/);
  await send(8 * minute, (id, host) => (id === 'canary' && !first.includes(host) ? 500 : 200), 1_000);
  t.true(reporters().length >= 10 && reporters().every((host) => !first.includes(host)));
});
