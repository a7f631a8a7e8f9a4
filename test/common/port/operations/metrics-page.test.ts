import test from 'ava';
import { MetricsPage, textIntervalMs } from '../../../../common/port/operations/metrics-page.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

test('simultaneous scrapes share a text, and none gets one that is older than its request', async (t) => {
  const clock = new SimulatedClock();
  let calls = 0;
  let printed = 0;
  const page = new MetricsPage(clock, () => {
    printed++;
    return `calls ${calls}`;
  });
  t.is(String(await page.text()), 'calls 0');
  calls = 1;
  const scrapes = Array.from({ length: 1000 }, async () => page.text());
  calls = 2;
  await clock.runFor(textIntervalMs);
  const texts = await Promise.all(scrapes);
  t.is(String(texts[0]), 'calls 2');
  t.is(new Set(texts).size, 1);
  t.is(printed, 2);
  await clock.runFor(textIntervalMs);
  t.is(String(await page.text()), 'calls 2');
  t.is(printed, 3);
});
