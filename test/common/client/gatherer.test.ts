import test from 'ava';
import { Gatherer } from '../../../common/client/gatherer.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

async function send(keys: readonly string[], error?: Error, bytes = 0) {
  const clock = new SimulatedClock();
  const calls: number[] = [];
  const all = async (some: readonly string[]) => {
    calls.push(some.length);
    if (some.includes('bad')) throw error;
    return some.map((key) => key.toUpperCase());
  };
  const gatherer = new Gatherer({ clock, all, one: async (key: string) => (await all([key]))[0]! });
  const results = await clock.outcome(Promise.all(keys.map((key) => gatherer.send(key, bytes).catch(() => 'failed'))));
  return { results, calls };
}

test('the operations of a turn share calls, within the limits of a transaction', async (t) => {
  const keys = Array.from({ length: 201 }, (_, i) => `k${i}`);
  t.deepEqual(await send(keys), { results: keys.map((key) => key.toUpperCase()), calls: [100, 100, 1] });
  t.like(await send(keys.slice(0, 4), undefined, 100_000), { calls: [2, 2] });
});

for (const refusal of ['permissionDenied', 'tooManyOps', 'requestTooLarge', 'noSpace'] as const) {
  test(`after ${refusal}, one operation fails only itself`, async (t) => {
    t.deepEqual(await send(['a', 'bad', 'c'], apiError(refusal)), {
      results: ['A', 'failed', 'C'],
      calls: [3, 1, 1, 1],
    });
  });
}

test('a cluster that is away or overloaded gets no further calls', async (t) => {
  for (const error of [new TransportError('lost', false), apiError('tooManyRequests')])
    t.deepEqual(await send(['a', 'bad'], error), { results: ['failed', 'failed'], calls: [2] });
});
