import test from 'ava';
import { ProbeRation } from '../../../proxy/balance/probe-ration.ts';
import fc from '../../harness/fast-check.ts';

test('the worked example: a long query causes four probes', (t) => {
  const ration = new ProbeRation();
  const seconds: number[] = [];
  for (let nowMs = 1_000; nowMs <= 25 * 60_000; nowMs += 1_000) {
    if (!ration.take({ waitedMs: nowMs, isFirst: false }, nowMs)) continue;
    seconds.push(nowMs / 1000);
    ration.reacted(nowMs);
  }
  t.deepEqual(seconds, [1, 11, 110, 1100]);
});

test('whatever clients do, a running server gets at most 4 probes in ten minutes, and 20 in a row', async (t) => {
  const step = fc.record({
    afterMs: fc.constantFrom(1_000, 15_000, 200_000, 4_000_000),
    waitedMs: fc.constantFrom(1_100, 12_000, 130_000, 1_500_000, 90_000_000),
    isFirst: fc.boolean(),
    isNewClient: fc.nat(30).map((it) => it === 0),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
      const ration = new ProbeRation();
      const probesAtMs: number[] = [];
      let [nowMs, inRow] = [0, 0];
      for (const { afterMs, isNewClient, ...wait } of steps) {
        nowMs += afterMs;
        if (isNewClient) ration.answered();
        if (isNewClient) inRow = 0;
        if (!ration.take(wait, nowMs)) continue;
        ration.reacted(nowMs);
        probesAtMs.push(nowMs);
        t.true(++inRow <= 20 && nowMs - (probesAtMs.at(-5) ?? -Infinity) >= 600_000);
      }
    }),
    { seed: 1, numRuns: 100 },
  );
});

test('an instance that really freezes again and again is probed each time', (t) => {
  const ration = new ProbeRation();
  for (let nowMs = 0; nowMs < 3_600_000; nowMs += 30_000) {
    t.true(ration.take({ waitedMs: 1_100, isFirst: true }, nowMs));
    ration.reacted(nowMs + 10_000);
    ration.answered();
  }
});

test('slow requests leave probes for an unusual wait', (t) => {
  const ration = new ProbeRation();
  const probed = [0, 20_000, 40_000, 60_000].map((nowMs) => {
    const isProbed = ration.take({ waitedMs: 1_250, isFirst: true }, nowMs);
    if (isProbed) ration.reacted(nowMs);
    ration.answered();
    return isProbed;
  });
  t.deepEqual(probed, [true, true, false, false]);
  t.true(ration.take({ waitedMs: 5_250, isFirst: true }, 80_000, true));
});
