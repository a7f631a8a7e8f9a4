// The cost of many distinct keys: resident memory, and the time from the start of the process until
// a key is served, with all keys in the store. Also the worst case for memory that surviving values
// can pin: one in sixteen puts has its own key, while the others overwrite each other.

import { PutRequest, RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { callTimeoutMs, each, expectCount, fill, openClient } from '../filling.ts';
import { numberedKey, numberedValue } from '../numbered.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const prefix = 'fill/';
const valueBytes = 256;
/** Writing continues for a while after the last acknowledgement, and so does garbage collection. */
const settleMs = 5_000;
const sizes = [100_000, 1_000_000];
const quickSizes = [20_000];
const churnInFlight = 500;

export const memory: Suite = {
  name: 'memory',
  title: `distinct keys of ${numberedKey(prefix, 0).length} B with values of ${valueBytes} B, one member`,
  ceiling: false,
  roundsMax: 1,
  limitMs: 1_500_000,
  async run(run: Run): Promise<void> {
    const target = await Target.start(run.product, 1, run.cleanup);
    let filled = 0;
    for (const keys of run.quick ? quickSizes : sizes) {
      await fillFurther(run, target, filled, keys);
      await restart(run, target, keys);
      filled = keys;
    }
    await churn(await Target.start(run.product, 1, run.cleanup), run);
  },
};

const value = (number: number): Buffer => numberedValue(number, valueBytes);

async function fillFurther(run: Run, target: Target, from: number, keys: number): Promise<void> {
  const client = openClient(target.first.address, run.cleanup);
  const begun = performance.now();
  await fill(client, { prefix, from, to: keys, value });
  run.record(`${keys} keys: puts`, units.perSecond, ((keys - from) / (performance.now() - begun)) * 1000);
  await expectCount(client, prefix, keys);
  await settled();
  run.record(`${keys} keys: resident`, units.megabytes, target.residentBytes() / 1e6);
  client.close();
}

async function restart(run: Run, target: Target, keys: number): Promise<void> {
  await target.first.end('SIGTERM');
  const begun = performance.now();
  await target.first.start();
  const client = openClient(target.first.address, run.cleanup);
  const last = RangeRequest.create({ key: numberedKey(prefix, keys - 1) });
  const answer = await client.unary(methods.range, last, { timeoutMs: callTimeoutMs });
  if (!answer.kvs[0]?.value.equals(value(keys - 1)))
    throw new Error('the last key does not have its value after a restart');
  run.record(`${keys} keys: start to served`, units.seconds, (performance.now() - begun) / 1000);
  await expectCount(client, prefix, keys);
  run.record(`${keys} keys: resident after a restart`, units.megabytes, target.residentBytes() / 1e6);
  client.close();
}

/** Runs on a separate member, because the other keys would hide the effect. */
async function churn(target: Target, run: Run): Promise<void> {
  const keys = (run.quick ? quickSizes : sizes)[0]!;
  const client = openClient(target.first.address, run.cleanup);
  await fill(client, { prefix, to: keys, value });
  const puts = 2 * keys;
  await each(0, puts, churnInFlight, async (number) => {
    const survives = number % 16 === 0;
    const key = survives ? numberedKey(prefix, keys + number / 16) : Buffer.from(`hot/${number % 16}`);
    await client.unary(methods.put, PutRequest.create({ key, value: value(number) }), { timeoutMs: callTimeoutMs });
  });
  const survivors = puts / 16;
  await expectCount(client, prefix, keys + survivors);
  await settled();
  const title = `${keys} keys, then ${survivors} more among ${puts - survivors} overwritten: resident`;
  run.record(title, units.megabytes, target.residentBytes() / 1e6);
}

function settled(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, settleMs));
}
