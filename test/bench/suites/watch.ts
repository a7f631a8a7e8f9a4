// Watches: a thousand watchers on one prefix, with many watches per stream and with one stream
// each, and ten thousand on a thousand prefixes. Measures how many events per second they get and
// what that costs the server, and the time from a put to its watchers at a low rate.

import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import type { GrpcClient } from '../../../common/wire/grpc/client.ts';
import { callTimeoutMs, each, openClient } from '../filling.ts';
import { numberedKey } from '../numbered.ts';
import { canned } from '../products.ts';
import { percentile } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';
import { WatchCrowd } from '../watch-crowd.ts';
import { machineMs, watchedPrefix } from '../watch-orders.ts';

const workers = 2;
const putsInFlight = 100;
const lightIntervalMs = 50;
const quickShare = 0.05;
const warmUpShare = 0.1;

interface Scene {
  readonly title: string;
  /**
   * Connections of each worker. A thousand creations on a connection are the most that etcd's
   * window of 64 KiB accepts at once.
   */
  readonly connections: number;
  readonly streamsPerConnection: number;
  readonly watchesPerStream: number;
  readonly prefixes: number;
  /** At full speed; a multiple of the number of prefixes. */
  readonly puts: number;
  readonly lightPuts: number;
}

// The largest first, in a new process, so that its memory is not affected by the others.
const scenes: readonly Scene[] = [
  {
    title: '10,000 watchers, 1,000 prefixes, 10 streams',
    connections: 5,
    streamsPerConnection: 1,
    watchesPerStream: 1_000,
    prefixes: 1_000,
    puts: 20_000,
    lightPuts: 0,
  },
  {
    title: '1,000 watchers, 4 streams',
    connections: 2,
    streamsPerConnection: 1,
    watchesPerStream: 250,
    prefixes: 1,
    puts: 2_000,
    lightPuts: 200,
  },
  {
    title: '1,000 watchers, 1,000 streams',
    connections: 2,
    streamsPerConnection: 250,
    watchesPerStream: 1,
    prefixes: 1,
    puts: 2_000,
    lightPuts: 200,
  },
  {
    title: '2 watchers',
    connections: 1,
    streamsPerConnection: 1,
    watchesPerStream: 1,
    prefixes: 1,
    puts: 0,
    lightPuts: 400,
  },
];

export const watch: Suite = {
  name: 'watch',
  title: `one member; watchers in ${workers} processes`,
  ceiling: true,
  limitMs: 900_000,
  async run(run: Run): Promise<void> {
    const target = await Target.start(run.product, 1, run.cleanup);
    const client = openClient(target.first.address, run.cleanup);
    const share = run.quick ? quickShare : 1;
    for (const scene of scenes) {
      // The server with fixed answers sends all events to all watchers.
      if (run.product === canned && scene.prefixes > 1) continue;
      const residentBefore = target.residentBytes();
      const crowd = await WatchCrowd.start(workers, { address: target.first.address, ...scene }, run.cleanup);
      if (scene.puts > 0) {
        const kilobytes = (target.residentBytes() - residentBefore) / watchersOf(scene) / 1e3;
        if (scene === scenes[0]) run.record(`${scene.title}: resident, a watcher`, units.kilobytes, kilobytes);
        // Runs once without being measured, as with other loads; even a quick run needs its code
        // compiled.
        await flood(client, crowd, scene, scene.puts * warmUpShare);
        await measureFlood(run, { target, client, crowd, scene, puts: scene.puts * share });
      }
      if (scene.lightPuts > 0) await measureTrickle(run, { client, crowd, scene, puts: scene.lightPuts * share });
      await crowd.end();
    }
  },
};

function watchersOf({ connections, streamsPerConnection, watchesPerStream }: Scene): number {
  return workers * connections * streamsPerConnection * watchesPerStream;
}

interface Flooded {
  /** Number of delivered events. */
  readonly events: number;
  readonly tookMs: number;
  /** Processor time of the busiest worker. */
  readonly workerCpuMs: number;
}

async function flood(client: GrpcClient, crowd: WatchCrowd, scene: Scene, atLeast: number): Promise<Flooded> {
  const eventsEach = Math.ceil(atLeast / scene.prefixes);
  const { received } = await crowd.expect(eventsEach, false);
  const begun = machineMs();
  await each(0, eventsEach * scene.prefixes, putsInFlight, (number) =>
    put(client, scene, number, Buffer.alloc(64, 'e')),
  );
  const { atMs, cpuMs } = await received;
  return { events: eventsEach * watchersOf(scene), tookMs: atMs - begun, workerCpuMs: cpuMs };
}

async function measureFlood(
  run: Run,
  {
    target,
    client,
    crowd,
    scene,
    puts,
  }: { target: Target; client: GrpcClient; crowd: WatchCrowd; scene: Scene; puts: number },
): Promise<void> {
  const cpuBefore = target.cpuSeconds();
  const { events, tookMs, workerCpuMs } = await flood(client, crowd, scene, puts);
  const cpuSeconds = target.cpuSeconds() - cpuBefore;
  run.record(`${scene.title}: events delivered`, units.perSecond, (events / tookMs) * 1000);
  run.record(`${scene.title}: processor time of a million events`, units.seconds, (cpuSeconds / events) * 1e6);
  // Near 100, the load generator itself was measured.
  run.record(`${scene.title}: busiest watching process`, units.generatorPercent, (workerCpuMs / tookMs) * 100);
}

async function measureTrickle(
  run: Run,
  { client, crowd, scene, puts }: { client: GrpcClient; crowd: WatchCrowd; scene: Scene; puts: number },
): Promise<void> {
  const { received } = await crowd.expect(puts, true);
  const begun = machineMs();
  await each(0, puts, 1, async (number) => {
    const waitMs = begun + number * lightIntervalMs - machineMs();
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
    const value = Buffer.alloc(64, 'e');
    value.writeBigUInt64BE(process.hrtime.bigint());
    await put(client, scene, number, value);
  });
  const { latenciesMs } = await received;
  const title = `${scene.title}: put to event at ${1000 / lightIntervalMs} puts/s`;
  run.record(`${title}, median`, units.ms, percentile(latenciesMs, 50));
  run.record(`${title}, p99`, units.ms, percentile(latenciesMs, 99));
}

async function put(client: GrpcClient, { prefixes }: Scene, number: number, value: Buffer): Promise<void> {
  const key = numberedKey(watchedPrefix(number % prefixes), number);
  await client.unary(methods.put, PutRequest.create({ key, value }), { timeoutMs: callTimeoutMs });
}
