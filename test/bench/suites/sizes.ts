// Values of many sizes: puts of distinct keys, then a range for each.

import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import type { GrpcClient } from '../../../common/wire/grpc/client.ts';
import { callTimeoutMs, each, expectCount, openClient } from '../filling.ts';
import { numberedKey, numberedValue, scattered } from '../numbered.ts';
import { canned } from '../products.ts';
import { percentile } from '../statistics.ts';
import { timed } from '../stopwatch.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const inFlight = 100;
const quickShare = 0.02;
const warmUpShare = 0.1;
/** Half a gigabyte in total: etcd's default quota is two. */
const valueSizes = [
  { title: '16 B', bytes: 16, calls: 60_000 },
  { title: '1 KiB', bytes: 1_024, calls: 60_000 },
  { title: '16 KiB', bytes: 16_384, calls: 10_000 },
  { title: '64 KiB', bytes: 65_536, calls: 4_000 },
];

export const sizes: Suite = {
  name: 'sizes',
  title: `distinct keys, ${inFlight} in flight, one member`,
  ceiling: true,
  limitMs: 600_000,
  async run(run: Run): Promise<void> {
    const target = await Target.start(run.product, 1, run.cleanup);
    const client = openClient(target.first.address, run.cleanup);
    for (const { title, bytes, calls } of valueSizes) {
      const total = run.quick ? calls * quickShare : calls;
      const prefix = `${bytes}/`;
      await measure(run, `put ${title}`, total, (place) => put(client, prefix, scattered(place, total), bytes));
      if (run.product !== canned) await expectCount(client, prefix, total);
      await measure(run, `range ${title}`, total, (place) => range(client, prefix, scattered(place, total), bytes));
    }
    run.record('resident afterwards', units.megabytes, target.residentBytes() / 1e6);
  },
};

async function measure(run: Run, title: string, total: number, call: (place: number) => Promise<void>): Promise<void> {
  const warm = Math.ceil(total * warmUpShare);
  await each(0, warm, inFlight, call);
  const callsMs: number[] = [];
  const { tookMs, generatorBusyPercent } = await timed(() =>
    each(warm, total, inFlight, async (place) => {
      const sentMs = performance.now();
      await call(place);
      callsMs.push(performance.now() - sentMs);
    }),
  );
  run.record(title, units.perSecond, (callsMs.length / tookMs) * 1000);
  run.record(`${title}, p99`, units.ms, percentile(callsMs, 99));
  run.record(`${title}: generator busy`, units.generatorPercent, generatorBusyPercent);
}

async function put(client: GrpcClient, prefix: string, number: number, bytes: number): Promise<void> {
  const request = PutRequest.create({ key: numberedKey(prefix, number), value: numberedValue(number, bytes) });
  await client.unary(methods.put, request, { timeoutMs: callTimeoutMs });
}

async function range(client: GrpcClient, prefix: string, number: number, bytes: number): Promise<void> {
  const request = RangeRequest.create({ key: numberedKey(prefix, number) });
  const { kvs } = await client.unary(methods.range, request, { timeoutMs: callTimeoutMs });
  if (!kvs[0]?.value.equals(numberedValue(number, bytes))) throw new Error(`${request.key} does not have its value`);
}
