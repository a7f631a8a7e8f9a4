import test, { type ExecutionContext } from 'ava';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { SilentWorld } from './silent-world.ts';

async function fourAgents(t: ExecutionContext, more: Readonly<Record<string, unknown>> = {}): Promise<SilentWorld> {
  const world = new SilentWorld();
  t.teardown(() => world.close());
  world.candidate();
  await world.clock.runFor(1_000);
  for (const host of [1, 2, 3, 4]) {
    world.agent(host, more);
    await world.clock.runFor(1_300);
  }
  await world.clock.runFor(20_000);
  t.deepEqual(world.web(), [1, 2, 3, 4]);
  world.answers.length = 0;
  return world;
}

test('if all agents go silent, no answer is lost, and they can return', async (t) => {
  const world = await fourAgents(t);
  world.silence(1, 2, 3, 4);
  await world.clock.runFor(60_000);
  t.deepEqual(world.answers, [4]);
  t.is(world.heldKeys.length, 4);
  t.is(world.catalog.silent?.heldCount, 4);
  for (const host of [1, 2, 3, 4]) world.agent(host);
  await world.clock.runFor(1_000);
  t.deepEqual(world.answers, [4]);
  t.deepEqual(world.heldKeys, []);
  t.is(world.catalog.silent?.heldCount, 0);
});

test('a single silent agent loses its instances with its lease', async (t) => {
  const world = await fourAgents(t);
  world.silence(2);
  await world.clock.runFor(16_000);
  t.deepEqual(world.web(), [1, 3, 4]);
  t.deepEqual(world.heldKeys, []);
});

test('held instances are dropped as soon as they are dead', async (t) => {
  const world = await fourAgents(t);
  world.silence(1, 2, 3, 4);
  world.deadPorts.add(1).add(2);
  await world.clock.runFor(16_000);
  t.deepEqual(world.web(), [3, 4]);
  world.deadPorts.add(3);
  await world.clock.runFor(4_000);
  t.deepEqual(world.web(), [4]);
});

test('a hold ends after ten minutes, and after one lease time without a port', async (t) => {
  const world = await fourAgents(t);
  world.silence(1, 2, 3, 4);
  await world.clock.runFor(590_000);
  t.is(world.web().length, 4);
  await world.clock.runFor(30_000);
  t.is(world.web().length, 0);

  const unprobed = await fourAgents(t, { protocol: 'udp' });
  unprobed.silence(1, 2, 3, 4);
  await unprobed.clock.runFor(17_000);
  t.is(unprobed.web().length, 4);
  await unprobed.clock.runFor(17_000);
  t.is(unprobed.web().length, 0);
});

test('a deregistration takes effect at once, also while others are held', async (t) => {
  const world = await fourAgents(t);
  world.etcd.delete(world.keyOf(1));
  await world.clock.runFor(10);
  t.deepEqual(world.web(), [2, 3, 4]);
  world.silence(2, 3, 4);
  await world.clock.runFor(20_000);
  t.deepEqual(world.web(), [2, 3, 4]);
  world.etcd.delete('/rollcall/registry/held/web/host-2~web~1');
  await world.clock.runFor(10);
  t.deepEqual(world.web(), [3, 4], 'the command that ends a hold');
  world.agent(3);
  await world.clock.runFor(10);
  world.etcd.delete(world.keyOf(3));
  await world.clock.runFor(10);
  t.deepEqual(world.web(), [4], 'the agent is back and deregisters');
});

test('a deletion of the whole registry is deliberate', async (t) => {
  const world = await fourAgents(t);
  world.etcd.deleteAll();
  await world.clock.runFor(100);
  t.deepEqual(world.web(), []);
});

test('if the keeper dies at the moment at which leases expire, another one holds the instances', async (t) => {
  const world = await fourAgents(t);
  const leader = [...world.etcd.rows.values()].find(({ key }) => key.toString() === '/rollcall/registry/keeper')!.lease;
  world.silence(1, 2, 3, 4);
  const firstMs = Math.min(...[1n, 2n, 3n, 4n].map((id) => world.etcd.leases.get(id)!.expiresMs));
  await world.clock.runFor(firstMs - world.clock.monotonicMs() - 50);
  world.etcd.leases.delete(leader);
  await world.clock.runFor(15_000);
  t.deepEqual(world.answers, [4]);
  t.is(world.heldKeys.length, 4);
});

test('without any keeper, instances whose leases expired are dropped after some seconds', async (t) => {
  const world = new SilentWorld();
  t.teardown(() => world.close());
  world.agent(1);
  await world.clock.runFor(1_000);
  world.silence(1);
  await world.clock.runFor(16_000);
  t.deepEqual(world.web(), [1]);
  await world.clock.runFor(11_000);
  t.deepEqual(world.web(), []);
});

test('large instances are held in calls that the cluster accepts', async (t) => {
  const world = new SilentWorld();
  t.teardown(() => world.close());
  const { service } = world.etcd;
  const txn = service.txn.bind(service);
  service.txn = ((request, call) =>
    TxnRequest.size(request) > 1.5 * 2 ** 20
      ? Promise.reject(new Error('too large'))
      : txn(request, call)) as typeof txn;
  world.candidate();
  await world.clock.runFor(1_000);
  world.agent(1);
  const meta = Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`m${index}`, 'x'.repeat(1_000)]));
  for (let port = 2; port <= 50; port++) {
    world.etcd.put(world.keyOf(port), JSON.stringify({ address: '10.0.0.1', port, meta }), 1n);
  }
  world.silence(1);
  await world.clock.runFor(30_000);
  t.is(world.heldKeys.length, 50);
});
