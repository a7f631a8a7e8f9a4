// One host with many xDS clients: how soon they all have a changed split, and what they cost in memory and processor
// time. Every client subscribes to the same five services.

import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterStats, DiscoveryResponse } from '../../../proxy/xds/generated/messages.ts';
import { reportPeriodMs } from '../../../registry/direct/direct-client.ts';
import { eventually } from '../../harness/eventually.ts';
import { inTime } from '../../harness/next-event.ts';
import { splitOf } from '../../proxy/routes/registry.ts';
import { LiveHeap } from '../live-heap.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { type Core, startCore } from '../roles.ts';
import { median, percentile } from '../statistics.ts';
import { type Run, units } from '../suite.ts';
import { startXdsHost } from './host.ts';
import { type LightXdsClient, type LightXdsClientOptions, startLightXdsClient } from './light-xds-client.ts';
import { lines } from './tables.ts';

const counts = { splitClients: 200, changes: 300, memoryClients: 1_000, reportingMs: 10_000 };
const quickCounts: typeof counts = { splitClients: 20, changes: 10, memoryClients: 50, reportingMs: 1_000 };
/** The host reads the acknowledgments of one change before the next begins. */
const pauseMs = 20;
const connectingMax = 50;
/** The reports of a period are spread over so many moments. */
const reportSlices = 100;

const names = ['web', 'users', 'orders', 'items', 'search'];
const tags = ['canary', 'blue', 'green'];
const load: ClusterStats[] = names.map((name) => ({
  clusterName: name,
  upstreamLocalityStats: tags.map((tag) => ({
    locality: { region: '', zone: name, subZone: tag },
    totalSuccessfulRequests: 10,
    totalRequestsInProgress: 1,
    totalErrorRequests: 0,
  })),
}));

export async function measureSplit(run: Run): Promise<void> {
  const { changes, splitClients } = run.quick ? quickCounts : counts;
  const core = await startFilledCore(run);
  const host = await startXdsHost(run, core);
  let onEndpoints = (_: DiscoveryResponse): void => {};
  const crowd = new Crowd({ port: host.xdsPort, cleanup: run.cleanup, onEndpoints: (it) => onEndpoints(it) });
  await crowd.grow(splitClients);
  const delaysMs: number[] = [];
  for (let change = -changes / 10; change < changes; change++) {
    const received: Buffer[] = [];
    const acknowledged = new Promise<number>((resolve) => {
      onEndpoints = ({ resources }) => {
        // The client writes its acknowledgment at the end of the turn.
        if (received.push(Buffer.from(resources[0]!.value)) === splitClients)
          setImmediate(() => resolve(performance.now()));
      };
    });
    const sentMs = performance.now();
    await core.setRules(names[0]!, splitOf({ canary: change % 2 === 0 ? 5 : 10 }));
    const delayMs = (await inTime('the acknowledgments of a split', acknowledged)) - sentMs;
    if (change >= 0) delaysMs.push(delayMs);
    await sleep(pauseMs);
    if (received.length > splitClients || !received.every((bytes) => bytes.equals(received[0]!)))
      throw new Error('the clients did not get one and the same update');
  }
  crowd.check();
  run.record(lines.splitMedian, units.tenthMs, median(delaysMs));
  run.record(lines.splitP99, units.tenthMs, percentile(delaysMs, 99));
}

export async function measureMemory(run: Run): Promise<void> {
  const { memoryClients, reportingMs } = run.quick ? quickCounts : counts;
  const heap = await LiveHeap.of(run.product);
  const { pid, xdsPort } = await startXdsHost({ ...run, product: heap.product }, await startFilledCore(run));
  const liveBytes = (): Promise<number> => heap.bytes().then((live) => live.heap + live.buffers);
  const crowd = new Crowd({ port: xdsPort, cleanup: run.cleanup });
  await crowd.grow(1);
  const before = { live: await liveBytes(), resident: residentBytes(pid) };
  await crowd.grow(memoryClients);
  await sleep(reportingMs / 2);
  const [begunSeconds, begunMs] = [processSeconds(pid), performance.now()];
  await sleep(reportingMs);
  const cores = ((processSeconds(pid) - begunSeconds) / (performance.now() - begunMs)) * 1_000;
  run.record(lines.reports, { ...units.cores, digits: 3 }, cores);
  // This comes first, because measuring the live heap collects the garbage.
  run.record(lines.resident, units.megabytes, (residentBytes(pid) - before.resident) / 1e6);
  run.record(lines.live, units.megabytes, ((await liveBytes()) - before.live) / 1e6);
  crowd.check();
}

/** Nothing listens on the ports of the instances, and nothing connects to them. */
async function startFilledCore(run: Run): Promise<Core> {
  const core = await startCore(run);
  let port = 10_000;
  for (const name of names) {
    for (const tag of tags)
      await core.register(name, tag, { address: '127.0.0.1', port: port++, tags: [tag], protocol: 'grpc' });
  }
  return core;
}

/** Clients that report calls at all instances in every period. */
class Crowd {
  readonly #options: Omit<LightXdsClientOptions, 'id' | 'names'>;
  readonly #clients: LightXdsClient[] = [];

  constructor(options: Omit<LightXdsClientOptions, 'id' | 'names'>) {
    const begunMs = performance.now();
    const sliceMs = reportPeriodMs / reportSlices;
    let slice = 0;
    // A timer that comes late catches up, so that the rate holds.
    const timer = setInterval(() => {
      for (; slice * sliceMs < performance.now() - begunMs; slice++) {
        for (let at = slice % reportSlices; at < this.#clients.length; at += reportSlices)
          this.#clients[at]!.report(load);
      }
    }, sliceMs);
    options.cleanup.teardown(() => clearInterval(timer));
    this.#options = options;
  }

  /** Resolves when there are so many clients, and all have their endpoints. */
  async grow(count: number): Promise<void> {
    while (this.#clients.length < count) {
      const added = Array.from({ length: Math.min(connectingMax, count - this.#clients.length) }, (_, index) =>
        startLightXdsClient({ ...this.#options, names, id: `client-${this.#clients.length + index}` }),
      );
      await eventually('the clients have their endpoints', () => added.every(({ isReady }) => isReady));
      this.#clients.push(...added);
    }
  }

  check(): void {
    if (this.#clients.some(({ hasEnded }) => hasEnded)) throw new Error('the stream of a client has ended');
  }
}
