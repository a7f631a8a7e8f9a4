// How many probes an instance gets to see, in simulated time.

import test, { type ExecutionContext } from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import { OwnProbes } from '../../../registry/keeper/keeper.ts';
import { ProbeQueue } from '../../../registry/keeper/probe-queue.ts';
import { ProbeRation, placesMax } from '../../../registry/keeper/probe-ration.ts';
import type { ProbeResult } from '../../../registry/keeper/tcp-reach.ts';
import type { HoldCheck } from '../../../registry/records/instances/hold-terms.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { parseInstance } from '../../../registry/records/layouts/key-layout.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { minuteMs, World } from '../follow/world.ts';

const hourMs = 60 * minuteMs;
const place = { address: '10.0.0.1', port: 22 } as const;

/** A ration in front of a server whose probes all have `server.result`. */
function rationed(result: ProbeResult) {
  const clock = new SimulatedClock(0);
  const server = { result, probedSeconds: [] as number[], checks: 0 };
  const ration = new ProbeRation(async () => {
    server.probedSeconds.push(clock.monotonicMs() / 1000);
    return server.result;
  }, clock);
  const probes = {
    reach: (address: string, port: number) => ration.reach(address, port),
    failsCheck: async () => ++server.checks < 0,
  };
  const dead: string[] = [];
  const queue = new ProbeQueue({ ...probes, clock, onDead: (names) => dead.push(...names) });
  return { clock, server, ration, probes, queue, dead };
}

function isWithinRation(t: ExecutionContext, seconds: readonly number[]): void {
  t.is(seconds.length, 5);
  for (const [index, fourth] of seconds.slice(3).entries()) t.true(fourth - seconds[index]! > 600);
}

test('unseen probes repeat every 3 s, and the next one finds that the instance has died', async (t) => {
  const { clock, server, queue, dead } = rationed('alive');
  queue.add('a', place);
  await clock.runFor(10 * minuteMs);
  t.is(server.probedSeconds.length, 201);
  server.result = 'dead';
  await clock.runFor(3_100);
  t.deepEqual(dead, ['a']);
});

test('the pause grows after each seen probe, while the checks continue every 3 s', async (t) => {
  const { clock, server, queue, dead } = rationed('seen');
  const check: HoldCheck = { kind: 'grpc', service: '', port: place.port, fall: 1 };
  queue.add('a', { ...place, holdChecks: [check] });
  await clock.runFor(3 * hourMs);
  t.deepEqual(server.probedSeconds, [0, 15, 135, 615, 4_215]);
  t.is(server.checks, 3_601);
  t.deepEqual(dead, []);
});

test('after a single seen probe, unseen ones return to every 3 s', async (t) => {
  const { clock, server, queue } = rationed('seen');
  queue.add('a', place);
  await clock.settle();
  server.result = 'alive';
  await clock.runFor(21_000);
  t.deepEqual(server.probedSeconds, [0, 15, 18, 21]);
});

test('instances at one place share a ration, and another port has its own', async (t) => {
  const { clock, server, queue } = rationed('seen');
  for (const name of ['a', 'b', 'c']) queue.add(name, place);
  await clock.runFor(10 * minuteMs);
  t.deepEqual(server.probedSeconds, [0, 15, 135]);
  queue.add('d', { ...place, port: 23 });
  await clock.settle();
  t.deepEqual(server.probedSeconds, [0, 15, 135, 600]);
});

test('a reader on a full store keeps an instance for days with five seen probes', async (t) => {
  const { clock, server, probes } = rationed('seen');
  const { instance } = parseInstance('/rollcall/services/ssh/a', '10.0.0.1:22') as { instance: Instance };
  const own = new OwnProbes(probes, clock);
  const answers = new Set<boolean>();
  clock.every(minuteMs, () => answers.add(own.isAlive(instance)));
  await clock.runFor(50 * hourMs);
  t.deepEqual([...answers], [true]);
  isWithinRation(t, server.probedSeconds);
});

test('a keeper gives no new ration to a hold that begins again and again', async (t) => {
  const world = new World();
  const { clock, etcd, random } = world;
  const seconds: number[] = [];
  const reach = async (_: string, port: number): Promise<ProbeResult> => {
    if (port === place.port) seconds.push(clock.monotonicMs() / 1000);
    return 'seen';
  };
  const options = { service: etcd.service, clock, random, log: silentLogger, name: 'keeper' };
  const keeper = createKeeper(options, { reach, failsCheck: async () => false });
  t.teardown(() => clock.outcome(keeper.close()));
  keeper.start();
  await clock.runFor(minuteMs);
  for (let holds = 0; holds < 10; holds++) {
    const lease = world.register('ssh', place.port);
    await clock.runFor(1_000);
    world.expire(lease);
    await clock.runFor(minuteMs);
  }
  t.is(seconds.length, 3);
});

test('the memory is bounded: other places get no probe until a day has freed it', async (t) => {
  const { clock, server, ration } = rationed('seen');
  for (let index = 0; index < placesMax; index++) await ration.reach(`host-${index}`, 22);
  t.is(await ration.reach(place.address, place.port), 'alive');
  t.is(server.probedSeconds.length, placesMax);
  clock.advance(24 * hourMs);
  await ration.reach(place.address, place.port);
  t.is(server.probedSeconds.length, placesMax + 1);
});
