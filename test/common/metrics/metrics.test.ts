import test from 'ava';
import { type Counter, exponentialBuckets, MetricsRegistry, seriesMax } from '../../../common/metrics/metrics.ts';
import { registerProcessMetrics } from '../../../common/metrics/process-metrics.ts';
import { unusedSeriesMs } from '../../../common/metrics/series-ages.ts';
import { AssertionError } from '../../../common/runtime/assert.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('counters, gauges and functions are printed in the text format', (t) => {
  const registry = new MetricsRegistry();
  const calls = registry.counter({ name: 'calls_total', help: 'Calls.', labels: ['method', 'code'] });
  calls.with('put', 'OK').increment();
  calls.with('put', 'OK').increment(2);
  calls.with('range', 'OK').increment();
  registry.gauge({ name: 'watchers', help: 'Watchers.' }).with().add(4);
  registry.reads({ name: 'revision', help: 'Revision.', read: () => 17 });
  registry.reads({ name: 'bytes_total', help: 'Bytes.', type: 'counter', read: () => Number.POSITIVE_INFINITY });
  t.is(
    registry.text(),
    `# HELP calls_total Calls.
# TYPE calls_total counter
calls_total{code="OK",method="put"} 3
calls_total{code="OK",method="range"} 1
# HELP watchers Watchers.
# TYPE watchers gauge
watchers 4
# HELP revision Revision.
# TYPE revision gauge
revision 17
# HELP bytes_total Bytes.
# TYPE bytes_total counter
bytes_total +Inf
`,
  );
});

test('a histogram counts up to and including each bound', (t) => {
  const registry = new MetricsRegistry();
  const seconds = registry
    .histogram({ name: 'fsync_seconds', help: 'Syncs.', buckets: [0.1, 1], labels: ['disk'] })
    .with('a');
  for (const value of [0.05, 0.1, 0.5, 1, 7]) seconds.observe(value);
  t.is(
    registry.text(),
    `# HELP fsync_seconds Syncs.
# TYPE fsync_seconds histogram
fsync_seconds_bucket{disk="a",le="0.1"} 2
fsync_seconds_bucket{disk="a",le="1"} 4
fsync_seconds_bucket{disk="a",le="+Inf"} 5
fsync_seconds_sum{disk="a"} 8.65
fsync_seconds_count{disk="a"} 5
`,
  );
});

test('a metric without labels is there from the start, at zero', (t) => {
  const registry = new MetricsRegistry();
  registry.counter({ name: 'puts_total', help: 'Puts.' });
  registry.histogram({ name: 'wait_seconds', help: 'Waits.', buckets: [1] });
  t.regex(registry.text(), /^puts_total 0$/m);
  t.regex(registry.text(), /^wait_seconds_bucket\{le="1"\} 0$/m);
  t.regex(registry.text(), /^wait_seconds_count 0$/m);
});

test('label values and help texts are escaped', (t) => {
  const registry = new MetricsRegistry();
  registry
    .gauge({ name: 'up', help: 'a\\b\nc', labels: ['peer'] })
    .with('a"b\\c\nd')
    .set(1);
  t.is(registry.text(), '# HELP up a\\\\b\\nc\n# TYPE up gauge\nup{peer="a\\"b\\\\c\\nd"} 1\n');
});

test('label values above the limit are counted together', (t) => {
  const registry = new MetricsRegistry();
  const family = registry.counter({ name: 'keys_total', help: 'Keys.', labels: ['key'] });
  for (let i = 0; i < seriesMax + 50; i++) family.with(`k${i}`).increment();
  t.regex(registry.text(), /^keys_total\{key="other"\} 50$/m);
  t.is(
    registry
      .text()
      .split('\n')
      .filter((line) => line.startsWith('keys_total{')).length,
    seriesMax + 1,
  );
});

test('wrong use is a programming error', (t) => {
  const registry = new MetricsRegistry();
  const family = registry.counter({ name: 'a_total', help: '', labels: ['x'] });
  t.throws(() => registry.gauge({ name: 'a_total', help: '' }), { instanceOf: AssertionError });
  t.throws(() => registry.gauge({ name: 'a-b', help: '' }), { instanceOf: AssertionError });
  t.throws(() => family.with(), { instanceOf: AssertionError });
  t.throws(() => family.with('v').increment(-1), { instanceOf: AssertionError });
});

test('the process’s own metrics have values that make sense', (t) => {
  const registry = new MetricsRegistry();
  t.teardown(registerProcessMetrics(registry, realClock));
  const value = (name: string): number => Number(new RegExp(`^${name} (.*)$`, 'm').exec(registry.text())?.[1]);
  t.true(value('process_resident_memory_bytes') > 10e6);
  t.true(value('process_cpu_seconds_total') > 0);
  t.true(Math.abs(value('process_start_time_seconds') - Date.now() / 1000) < 3_600);
  t.true(value('process_open_fds') >= 3);
  t.true(value('process_max_fds') >= value('process_open_fds'));
  t.true(value('nodejs_eventloop_lag_seconds') >= 0);
  t.regex(registry.text(), /^nodejs_version_info\{version="v\d+\.\d+\.\d+"\} 1$/m);
});

test('series whose number changes are collected at each scrape', (t) => {
  const registry = new MetricsRegistry();
  const peers = new Map([['a', 1]]);
  registry.readsSeries({
    name: 'sent_total',
    help: 'Sent.',
    type: 'counter',
    labels: ['To'],
    read: () => [...peers].map(([id, count]) => [[id], count]),
  });
  t.regex(registry.text(), /^# TYPE sent_total counter\nsent_total\{To="a"\} 1\n$/m);
  peers.set('b', 2);
  t.regex(registry.text(), /^sent_total\{To="b"\} 2$/m);
  peers.clear();
  t.true(registry.text().endsWith('# TYPE sent_total counter\n'));
});

test('a metric may allow more series, and have no type', (t) => {
  const registry = new MetricsRegistry();
  const family = registry.counter({
    name: 'calls',
    help: 'Calls.',
    labels: ['n'],
    seriesMax: seriesMax + 1,
    untyped: true,
  });
  for (let i = 0; i <= seriesMax + 1; i++) family.with(String(i)).increment();
  t.regex(registry.text(), /^# TYPE calls untyped$/m);
  t.regex(registry.text(), new RegExp(`^calls\\{n="${seriesMax}"\\} 1$`, 'm'));
  t.regex(registry.text(), /^calls\{n="other"\} 1$/m);
});

test('exponential buckets are printed as the numbers they are meant to be', (t) => {
  t.deepEqual(exponentialBuckets(0.0001, 2, 5), [0.0001, 0.0002, 0.0004, 0.0008, 0.0016]);
  t.is(exponentialBuckets(0.001, 2, 14).at(-1), 8.192);
});

/** A counter and a gauge of the names in `existing`, with room for ten series each. */
function named() {
  const [clock, registry, existing] = [new SimulatedClock(), new MetricsRegistry(), new Set<string>()];
  const options = { help: '', labels: ['n'], seriesMax: 10, names: { clock, exists: (n: string) => existing.has(n) } };
  const calls = registry.counter({ ...options, name: 'calls' });
  const open = registry.gauge({ ...options, name: 'open' });
  const lines = (): string[] => registry.text().match(/^[^#\n].*/gm) ?? [];
  return { clock, registry, existing, calls, open, lines };
}

test('a series ends an hour after its name has gone and it has last counted', async (t) => {
  const { calls, clock, lines, registry } = named();
  for (const name of ['a', 'b']) calls.with(name).increment();
  t.is(registry.seriesCount, 2);
  await clock.advance(unusedSeriesMs - 1);
  calls.with('b').increment();
  t.deepEqual(lines(), ['calls{n="a"} 1', 'calls{n="b"} 2']);
  await clock.advance(1);
  t.deepEqual(lines(), ['calls{n="b"} 2']);
  await clock.advance(unusedSeriesMs);
  t.is(registry.seriesCount, 0);
});

test('neither time nor the limit ends the series of a name that exists, or a gauge that is not zero', async (t) => {
  const { calls, clock, existing, lines, open } = named();
  existing.add('quiet');
  calls.with('quiet').increment();
  open.with('gone').add(1);
  for (let name = 0; name < 50; name++) for (const family of [calls, open]) family.with(`n${name}`);
  lines();
  await clock.advance(1_000 * unusedSeriesMs);
  t.deepEqual(lines(), ['calls{n="quiet"} 1', 'open{n="gone"} 1']);
});

test('the series that has been unused longest gives way before a name counts as other', async (t) => {
  const { calls, clock, lines } = named();
  for (let name = 0; name < 12; name++) {
    calls.with(`n${name}`).increment();
    await clock.advance(10);
  }
  t.deepEqual(
    lines(),
    [2, 3, 4, 5, 6, 7, 8, 9, 10, 11].map((name) => `calls{n="n${name}"} 1`),
  );
});

test('a cache keeps neither a series that has ended, nor other once there is room', async (t) => {
  const { calls, clock, existing, lines } = named();
  const cache = calls.cache<Counter>();
  const count = (name: string) => cache.getOrInsertComputed(name, () => calls.with(name)).increment();
  for (let name = 0; name <= 10; name++) existing.add(`n${name}`);
  for (const name of existing) count(name);
  t.is(lines().at(-1), 'calls{n="other"} 1');
  existing.clear();
  await clock.advance(unusedSeriesMs);
  t.deepEqual(lines(), []);
  for (const name of ['n0', 'n10']) count(name);
  t.deepEqual(lines(), ['calls{n="n0"} 1', 'calls{n="n10"} 1']);
});
