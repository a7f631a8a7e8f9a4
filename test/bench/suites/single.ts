// One member: single calls with h2load, from one at a time to a thousand in flight, and the cost of
// an idle server.

import { prefixRange } from '../../../common/client/prefix-range.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import {
  benchValue,
  measureJsonPuts,
  measureJsonRanges,
  measurePuts,
  measureRanges,
  type RangeLoad,
} from '../checked-load.ts';
import { expectCount, fill, openClient } from '../filling.ts';
import type { LoadResult } from '../load.ts';
import { canned } from '../products.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const listKeys = 1_000;
const jsonConnections = 50;
const counts = { alone: 10_000, hundred: 60_000, thousand: 150_000, json: 40_000, list: 3_000 };
const quickCounts: typeof counts = { alone: 500, hundred: 2_000, thousand: 5_000, json: 1_000, list: 100 };

export const single: Suite = {
  name: 'single',
  title: 'one member',
  ceiling: true,
  limitMs: 900_000,
  async run(run: Run): Promise<void> {
    const { product, quick, cleanup } = run;
    const target = await Target.start(product, 1, cleanup);
    run.record('start to healthy, empty', units.wholeMs, target.startMs[0]!);
    run.record('resident, idle', units.megabytes, target.residentBytes() / 1e6);
    const { endpoint } = target.first;
    const n = quick ? quickCounts : counts;
    for (const [inFlight, requests] of [
      [1, n.alone],
      [100, n.hundred],
      [1_000, n.thousand],
    ] as const) {
      recordLoad(run, 'put 256 B', inFlight, await measurePuts(endpoint, { requests, inFlight }, cleanup));
      recordLoad(run, 'range', inFlight, await measureRanges(endpoint, { requests, inFlight }, cleanup));
    }
    const puts = await measureJsonPuts(endpoint, n.json, jsonConnections, cleanup);
    run.record(`JSON put 256 B, HTTP/1.1, ${jsonConnections} connections`, units.perSecond, puts.perSecond);
    const ranges = await measureJsonRanges(endpoint, n.json, jsonConnections, cleanup);
    run.record(`JSON range, HTTP/1.1, ${jsonConnections} connections`, units.perSecond, ranges.perSecond);
    await measureList(run, target, n.list);
  },
};

async function measureList(run: Run, target: Target, requests: number): Promise<void> {
  const client = openClient(target.first.address, run.cleanup);
  await fill(client, { prefix: 'list/', to: listKeys, value: () => benchValue });
  await expectCount(client, 'list/', listKeys);
  const range = RangeRequest.create(prefixRange('list/'));
  const load: RangeLoad = { requests, inFlight: 10, range, expected: listKeys };
  const title = `range of ${listKeys} keys of 256 B, 10 in flight`;
  const before = await measureRanges(target.first.endpoint, load, run.cleanup);
  run.record(title, units.perSecond, before.perSecond);
  client.close();
  if (run.product === canned) return;
  // After a restart, only reads bring values into memory.
  await target.first.end('SIGTERM');
  await target.first.start();
  const after = await measureRanges(target.first.endpoint, load, run.cleanup);
  run.record(`${title}, after a restart`, units.perSecond, after.perSecond);
}

/**
 * With one call at a time, the latency is sufficient; otherwise the rate, and the latency at that
 * rate.
 */
export function recordLoad(run: Run, what: string, inFlight: number, result: LoadResult): void {
  if (inFlight === 1) {
    run.record(`${what}, one at a time, median`, units.ms, result.p50Ms);
    run.record(`${what}, one at a time, p99`, units.ms, result.p99Ms);
  } else {
    run.record(`${what}, ${inFlight} in flight`, units.perSecond, result.perSecond);
    run.record(`${what}, ${inFlight} in flight, p99`, units.ms, result.p99Ms);
  }
}
