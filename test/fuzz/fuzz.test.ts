// A short version of `npm run fuzz`, and tests that it finds what it is meant to find.

import test from 'ava';
import { fuzzInput } from './mutate.ts';
import { replayCommand, runTarget } from './run-target.ts';
import { isRefusal, target } from './target.ts';
import { fuzzTargets } from './targets.ts';

const inputsPerTarget = 1_000;

for (const each of fuzzTargets) {
  // One at a time, because processor time is counted for the whole process.
  test.serial(`random and mutated bytes are handled by: ${each.name}`, async (t) => {
    for (const seed of await each.seeds()) await t.notThrowsAsync(async () => each.read(seed), 'a valid input');
    const { failure } = await runTarget(each, { seed: 1, from: 0, count: inputsPerTarget });
    t.is(failure?.reason, undefined, failure && replayCommand(failure));
  });
}

test('every target has a unique name', (t) => {
  t.is(new Set(fuzzTargets.map(({ name }) => name)).size, fuzzTargets.length);
});

test('an input that makes a reader fail is found, and can be replayed by its seed and number', async (t) => {
  const read = (input: Buffer): void => {
    if (input.length > 2 && input[0] === 0x80) throw new TypeError('cannot take it');
  };
  const brittle = target('brittle', () => [Buffer.from('abcdef')], read, Error);
  const { failure } = await runTarget(brittle, { seed: 5, from: 0, count: 10_000 });
  t.regex(failure!.reason, /cannot take it/);
  const again = await runTarget(brittle, { seed: 5, from: failure!.index, count: 1 });
  t.deepEqual(again.failure?.input, failure!.input);
  t.deepEqual(fuzzInput([Buffer.from('abcdef')], 5, failure!.index), failure!.input);
});

test.serial('a reader whose time grows faster than its input is found', async (t) => {
  const read = (input: Buffer): void => {
    const started = process.cpuUsage();
    while (input.length > 100_000 && process.cpuUsage(started).user < 2_100_000);
  };
  const { failure } = await runTarget(
    target('slow', () => [Buffer.from('abc')], read),
    { seed: 1, from: 0, count: 1_000 },
  );
  t.regex(failure!.reason, /it took \d+ ms of processor time/);
});

test('plain errors may be rejections, programming errors may not', (t) => {
  const plain = target(
    'plain',
    () => [],
    () => undefined,
    Error,
  );
  t.true(isRefusal(new Error('no'), plain));
  t.false(isRefusal(new TypeError('no'), plain));
  t.false(isRefusal(new RangeError('no'), plain));
  t.false(
    isRefusal(
      new Error('no'),
      target(
        'none',
        () => [],
        () => undefined,
      ),
    ),
  );
});
