import test from 'ava';
import { stripParts, stripText, stripWidth } from '../../../dashboard/page/model/strip.ts';
import { coarseStrip, partMs } from '../../../registry/overview/health.ts';
import type { ConditionChange } from '../../../registry/overview/rows.ts';

const hourMs = 3_600_000;
/** A whole number of parts. */
const startMs = 1_700_000_010_000;
const nowMs = startMs + hourMs;

test('parts have the worst that happened in them', (t) => {
  t.deepEqual(coarseStrip([]), []);
  t.deepEqual(
    coarseStrip([
      [0, 'ok'],
      [startMs + 1_000, 'failing'],
      [startMs + 2_000, 'down'],
      [startMs + 3_000, 'ok'],
      [startMs + 10 * partMs + 5, 'warning'],
    ]),
    [
      [0, 'ok'],
      [startMs, 'down'],
      [startMs + partMs, 'ok'],
      [startMs + 10 * partMs, 'warning'],
    ],
  );
});

test('an outage that ends within a part still counts there', (t) => {
  t.deepEqual(
    coarseStrip([
      [0, 'down'],
      [startMs + 20_000, 'ok'],
      [startMs + partMs + 1, 'failing'],
    ]),
    [
      [0, 'down'],
      [startMs + partMs, 'failing'],
    ],
  );
});

test('a service that fails and recovers for an hour needs few parts, and looks like that', (t) => {
  const changes = Array.from({ length: 600 }, (_, index): ConditionChange => {
    return [startMs + index * 6_000, index % 2 === 0 ? 'failing' : 'ok'];
  });
  const strip = coarseStrip([[0, 'ok'], ...changes]);
  t.deepEqual(strip, [
    [0, 'ok'],
    [startMs, 'failing'],
    [nowMs, 'ok'],
  ]);
  t.is(stripText({ strip }, nowMs), 'failed in 60 of the last 60 minutes');
  const [part, ...others] = stripParts({ states: 'p', strip }, nowMs).filter(({ width }) => width > 0);
  t.deepEqual(others, []);
  t.like(part, { condition: 'failing', x: 0, width: stripWidth });
});

test('the text sums up the trouble of the last hour', (t) => {
  t.is(stripText({}, nowMs), 'no change in the last hour');
  const fresh: ConditionChange[] = [
    [0, 'absent'],
    [nowMs - 180_000, 'ok'],
  ];
  t.is(stripText({ strip: fresh }, nowMs), 'ok since it was first seen, 3 min ago');
  const strip: ConditionChange[] = [
    [0, 'down'],
    [startMs + 5 * partMs, 'ok'],
    [startMs + 10 * partMs, 'warning'],
  ];
  t.is(stripText({ strip }, nowMs), 'failed in 3 of the last 60 minutes');
  t.is(stripText({ strip }, nowMs + hourMs), 'changed in the last hour');
});
