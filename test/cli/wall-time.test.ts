// Times are printed and read in the same zone. Only a process of its own can have another one.

import { execFileSync } from 'node:child_process';
import test from 'ava';

const wallTime = new URL('../../cli/format/wall-time.ts', import.meta.url).href;
const nowMs = Date.parse('2026-03-01T12:00:00Z');

/** What the expression returns in that time zone. */
function inZone(zone: string, expression: string): unknown {
  const script = `import { parseMoment, timeText } from ${JSON.stringify(wallTime)};
    console.log(JSON.stringify(${expression}));`;
  const argv = ['--input-type=module', '--eval', script];
  return JSON.parse(execFileSync(process.execPath, argv, { env: { ...process.env, TZ: zone }, encoding: 'utf8' }));
}

for (const [zone, shown, midnight] of [
  ['UTC', '2026-03-01T12:00:00Z', '2026-03-01T00:00:00Z'],
  ['Europe/Berlin', '2026-03-01T13:00:00+01:00', '2026-03-01T00:00:00+01:00'],
  ['America/St_Johns', '2026-03-01T08:30:00-03:30', '2026-03-01T00:00:00-03:30'],
] as const) {
  test(`in ${zone}, a time that was printed can be given to --at`, (t) => {
    const clock = shown.slice(11, 16);
    const moments = [shown, clock, shown.slice(0, 19), '2026-03-01'];
    const expression = `${JSON.stringify(moments)}.map((text) => timeText(parseMoment(text, ${nowMs})))`;
    t.deepEqual(inZone(zone, expression), [shown, shown, shown, midnight]);
  });
}

test('a span before now is read as people write it', (t) => {
  const spans = ['7d', '2 days ago', '5 minutes', '5min ago', '1w', '2h30m', '3m', 'yesterday', '5 apples'];
  const minutes = `${JSON.stringify(spans)}.map((text) => (${nowMs} - parseMoment(text, ${nowMs})) / 60000)`;
  t.deepEqual(inZone('UTC', minutes), [10_080, 2_880, 5, 5, 10_080, 150, 3, null, null]);
});
