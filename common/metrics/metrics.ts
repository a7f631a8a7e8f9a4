// Metrics for Prometheus: counters, gauges and histograms with labels, printed in its text format
// 0.0.4 (prometheus.io/docs/instrumenting/exposition_formats). Each role registers its own metrics.

import { assert } from '../runtime/assert.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Audience } from './hidden-services.ts';
import { SeriesAges } from './series-ages.ts';

/** The names in the first label of a metric, if they come and go. series-ages.ts decides when their series end. */
export interface SeriesNames {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly exists: (name: string) => boolean;
}

export interface MetricOptions {
  /**
   * For instance `rollcall_puts_total`; counters end in `_total`, units are base units (seconds,
   * bytes).
   */
  readonly name: string;
  readonly help: string;
  /** Label names; each series has one value for each of them. */
  readonly labels?: readonly string[];
  /** Without it, a series never ends. */
  readonly names?: SeriesNames;
  /** Default `seriesMax`. Set it higher if the values come from a fixed set of our own. */
  readonly seriesMax?: number;
  /**
   * Prints the type as `untyped`, for names defined by other projects whose ending suggests a
   * different type.
   */
  readonly untyped?: boolean;
}

export interface HistogramOptions extends MetricOptions {
  /** Upper bounds in ascending order, without +Inf. */
  readonly buckets: readonly number[];
}

export interface FunctionOptions {
  readonly name: string;
  readonly help: string;
  /** Default `gauge`. */
  readonly type?: 'gauge' | 'counter' | 'untyped';
  /** Called at each scrape. */
  readonly read: () => number;
}

export interface SeriesFunctionOptions extends Omit<FunctionOptions, 'read'> {
  readonly labels: readonly string[];
  /**
   * Returns the label values, in the order of the names, and the number. Called at each scrape. The
   * set of label values must be bounded.
   */
  readonly read: () => Iterable<readonly [readonly string[], number]>;
}

/** While a metric has this many series in use, new label values are counted under the value `other`. */
export const seriesMax = 1_000;
/** A sweep looks at all series. So one at the limit makes room for several, and new names cause one only so often. */
const keptShare = 0.9;
const sweepPauseMs = { usual: 60_000, whileFull: 1_000 } as const;

/** Returns `count` bounds, each `factor` times the previous one. */
export function exponentialBuckets(start: number, factor: number, count: number): number[] {
  // Twelve digits, so that rounding errors are not printed.
  return Array.from({ length: count }, (_, i) => Number((start * factor ** i).toPrecision(12)));
}

export class Counter {
  value = 0;

  increment(by = 1): void {
    assert(by >= 0, 'a counter only goes up');
    this.value += by;
  }
}

export class Gauge {
  value = 0;

  set(value: number): void {
    this.value = value;
  }

  add(by: number): void {
    this.value += by;
  }
}

export class Histogram {
  readonly buckets: readonly number[];
  /** Observations per bucket, not yet summed up; the last one is +Inf. */
  readonly counts: number[];
  sum = 0;

  constructor(buckets: readonly number[]) {
    this.buckets = buckets;
    this.counts = new Array<number>(buckets.length + 1).fill(0);
  }

  get count(): number {
    return this.counts.reduce((total, count) => total + count);
  }

  observe(value: number): void {
    let index = 0;
    while (index < this.buckets.length && value > this.buckets[index]!) index++;
    this.counts[index]!++;
    this.sum += value;
  }
}

interface Series<T> {
  readonly key: string;
  readonly values: readonly string[];
  readonly metric: T;
  printed?: { readonly total: number; readonly text: string };
}

/** It changes whenever the series does. */
function totalOf(metric: Counter | Gauge | Histogram): number {
  return metric instanceof Histogram ? metric.count : metric.value;
}

/** One metric and its series. Keep the result of `with`, because looking it up builds a string. */
export class Family<T extends Counter | Gauge | Histogram> {
  readonly #labels: readonly string[];
  readonly #make: () => T;
  readonly #seriesMax: number;
  readonly #series = new Map<string, Series<T>>();
  readonly #ending: { readonly ages: SeriesAges<Series<T>>; readonly clock: SeriesNames['clock'] } | undefined;
  readonly #caches: Map<string, unknown>[] = [];
  #sweptMs = Number.NEGATIVE_INFINITY;
  /** The last sweep has left no room. */
  #isFull = false;

  constructor(options: Omit<MetricOptions, 'name' | 'help'>, make: () => T) {
    const { labels = [], names } = options;
    this.#labels = labels;
    this.#make = make;
    this.#seriesMax = options.seriesMax ?? seriesMax;
    this.#ending = names && {
      clock: names.clock,
      ages: new SeriesAges({
        clock: names.clock,
        isInUse: ({ metric, values }) => (metric instanceof Gauge && metric.value !== 0) || names.exists(values[0]!),
        totalOf: ({ metric }) => totalOf(metric),
      }),
    };
    if (labels.length === 0) this.with();
  }

  /** The series of these label values, in the order of the label names. With `names`, keep it only in a `cache`. */
  with(...values: readonly string[]): T {
    assert(values.length === this.#labels.length, `expected values for the labels ${this.#labels.join(', ')}`);
    const key = labelText(this.#labels, values);
    const known = this.#series.get(key);
    if (known !== undefined) return known.metric;
    if (!values.every((value) => value === 'other')) {
      this.#makeRoom();
      // Label values may come from outside; memory must not grow with them.
      if (this.#series.size >= this.#seriesMax) return this.with(...values.map(() => 'other'));
    }
    const metric = this.#make();
    this.#series.set(key, { key, values, metric });
    return metric;
  }

  /** A map for the results of `with`. Each sweep empties it, so it never has a series that has ended. */
  cache<V>(): Map<string, V> {
    const cache = new Map<string, V>();
    this.#caches.push(cache);
    return cache;
  }

  /** The lines of all series. Most are of gRPC's calls and codes, and seldom change, so each keeps its own. */
  text(print: (labels: string, metric: T) => string[]): string {
    this.#sweep(Number.POSITIVE_INFINITY);
    const texts: string[] = [];
    for (const series of this.#series.values()) {
      const total = totalOf(series.metric);
      if (series.printed?.total !== total) series.printed = { total, text: print(series.key, series.metric).join('') };
      texts.push(series.printed.text);
    }
    return texts.join('');
  }

  #makeRoom(): void {
    if (this.#ending === undefined) return;
    const sinceMs = this.#ending.clock.monotonicMs() - this.#sweptMs;
    if (this.#series.size < this.#seriesMax) {
      if (sinceMs >= sweepPauseMs.usual) this.#sweep(Number.POSITIVE_INFINITY);
    } else if (!this.#isFull || sinceMs >= sweepPauseMs.whileFull) this.#sweep(Math.floor(keptShare * this.#seriesMax));
  }

  #sweep(countMax: number): void {
    if (this.#ending === undefined) return;
    const lasting = this.#ending.ages.lasting(this.#series.values(), countMax);
    this.#series.clear();
    for (const series of lasting) this.#series.set(series.key, series);
    for (const cache of this.#caches) cache.clear();
    this.#sweptMs = this.#ending.clock.monotonicMs();
    this.#isFull = lasting.length >= this.#seriesMax && Number.isFinite(countMax);
  }
}

export class MetricsRegistry {
  /** Who may learn the names in the label `service`, on every port that serves these metrics. */
  audience: Audience = () => undefined;
  /** Functions that print the metrics, in the order of registration. */
  readonly #printers = new Map<string, () => string>();

  counter(options: MetricOptions): Family<Counter> {
    const family = new Family(options, () => new Counter());
    this.#register(options, options.untyped === true ? 'untyped' : 'counter', () => printValues(options.name, family));
    return family;
  }

  gauge(options: MetricOptions): Family<Gauge> {
    const family = new Family(options, () => new Gauge());
    this.#register(options, options.untyped === true ? 'untyped' : 'gauge', () => printValues(options.name, family));
    return family;
  }

  histogram(options: HistogramOptions): Family<Histogram> {
    const { buckets } = options;
    assert(
      buckets.every((bound, i) => i === 0 || bound > buckets[i - 1]!),
      `${options.name}: buckets must ascend`,
    );
    const family = new Family(options, () => new Histogram(buckets));
    this.#register(options, 'histogram', () => printHistograms(options.name, family));
    return family;
  }

  /** Registers a metric whose value is read at each scrape. */
  reads(options: FunctionOptions): void {
    this.#register(options, options.type ?? 'gauge', () => `${options.name} ${numberText(options.read())}\n`);
  }

  /** Registers a metric whose series are read at each scrape. */
  readsSeries(options: SeriesFunctionOptions): void {
    const { name, labels, type = 'gauge', read } = options;
    this.#register(options, type, () => {
      let text = '';
      for (const [values, value] of read()) text += `${series(name, labelText(labels, values))} ${numberText(value)}\n`;
      return text;
    });
  }

  /** How many lines with a value a scrape has now. */
  get seriesCount(): number {
    return this.text().match(/^[^#\n]/gm)?.length ?? 0;
  }

  /** The text of all metrics. */
  text(): string {
    let text = '';
    for (const print of this.#printers.values()) text += print();
    return text;
  }

  #register({ name, help }: { name: string; help: string }, type: string, print: () => string): void {
    assert(/^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(name), `${name} is not a valid metric name`);
    assert(!this.#printers.has(name), `${name} is registered twice`);
    const head = `# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n# TYPE ${name} ${type}\n`;
    this.#printers.set(name, () => head + print());
  }
}

function printValues(name: string, family: Family<Counter> | Family<Gauge>): string {
  return family.text((labels, { value }) => [series(name, labels), ` ${numberText(value)}\n`]);
}

function printHistograms(name: string, family: Family<Histogram>): string {
  return family.text((labels, { buckets, counts, sum }) => {
    const separator = labels === '' ? '' : ',';
    let total = 0;
    const lines = counts.map((count, index) => {
      total += count;
      const bound = index < buckets.length ? numberText(buckets[index]!) : '+Inf';
      return `${name}_bucket{${labels}${separator}le="${bound}"} ${total}\n`;
    });
    return [
      ...lines,
      `${series(`${name}_sum`, labels)} ${numberText(sum)}\n`,
      `${series(`${name}_count`, labels)} ${total}\n`,
    ];
  });
}

/** Labels are in alphabetical order, as in Prometheus' own libraries. */
function labelText(names: readonly string[], values: readonly string[]): string {
  return names
    .map((name, i) => `${name}="${escapeLabel(values[i]!)}"`)
    .sort()
    .join(',');
}

function series(name: string, labels: string): string {
  return labels === '' ? name : `${name}{${labels}}`;
}

function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}

function escapeLabel(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
