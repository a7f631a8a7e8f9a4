// The figures of a host that mean the same as metrics of Consul's agent, under Consul's names. The others have
// no such name: a dashboard that shows nothing is better than one that shows something else. Pure.

import type { Clock } from '../../common/runtime/clock.ts';

/** Consul's JSON has the counts of the last whole interval. */
const intervalMs = 10_000;

export interface ProcessFigures {
  readonly heapBytes: number;
  readonly residentBytes: number;
  /** When the first of this host's own certificates ends, in wall-clock ms; undefined without any. */
  readonly certificateEndsMs: number | undefined;
}

/** Keeps a total and the count of the last whole interval, without a timer. */
class Tally {
  total = 0;
  #interval = 0;
  #current = 0;
  #last = 0;

  add(wallMs: number): void {
    this.#turn(wallMs);
    this.#current++;
    this.total++;
  }

  lastInterval(wallMs: number): number {
    this.#turn(wallMs);
    return this.#last;
  }

  #turn(wallMs: number): void {
    const interval = Math.floor(wallMs / intervalMs);
    if (interval === this.#interval) return;
    this.#last = interval === this.#interval + 1 ? this.#current : 0;
    [this.#interval, this.#current] = [interval, 0];
  }
}

type Figure<T> = readonly [name: string, help: string, value: T];

export class ConsulFigures {
  readonly #clock: Clock;
  readonly #read: () => ProcessFigures;
  readonly #calls = new Tally();
  readonly #failures = new Tally();

  constructor(clock: Clock, read: () => ProcessFigures) {
    this.#clock = clock;
    this.#read = read;
  }

  /** A call to the cluster has ended. */
  countCall(hasFailed: boolean): void {
    const wallMs = this.#clock.wallMs();
    this.#calls.add(wallMs);
    if (hasFailed) this.#failures.add(wallMs);
  }

  json(): Record<string, unknown> {
    const wallMs = this.#clock.wallMs();
    const start = new Date((Math.floor(wallMs / intervalMs) - 1) * intervalMs).toISOString();
    const counters = this.#counters().map(([Name, , tally]) => {
      const Count = tally.lastInterval(wallMs);
      const each = Math.min(1, Count);
      return {
        Name,
        Count,
        Rate: Count / (intervalMs / 1000),
        Sum: Count,
        Min: each,
        Max: each,
        Mean: each,
        Stddev: 0,
        Labels: {},
      };
    });
    return {
      Timestamp: `${start.slice(0, 10)} ${start.slice(11, 19)} +0000 UTC`,
      Gauges: this.#gauges().map(([Name, , Value]) => ({ Name, Value, Labels: {} })),
      Points: [],
      Counters: counters,
      Samples: [],
    };
  }

  /** In the text format of Prometheus. */
  text(): string {
    const lines = (type: string, [dotted, help, value]: Figure<number>): string => {
      const name = dotted.replaceAll('.', '_');
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
    };
    return [
      ...this.#gauges().map((gauge) => lines('gauge', gauge)),
      ...this.#counters().map(([name, help, { total }]) => lines('counter', [name, help, total])),
    ].join('');
  }

  #gauges(): readonly Figure<number>[] {
    const { certificateEndsMs, heapBytes, residentBytes } = this.#read();
    const gauges: Figure<number>[] = [
      ['consul.runtime.alloc_bytes', 'Bytes of the heap in use.', heapBytes],
      ['consul.runtime.sys_bytes', 'Bytes of memory that the process has from the system.', residentBytes],
    ];
    if (certificateEndsMs === undefined) return gauges;
    const seconds = Math.floor((certificateEndsMs - this.#clock.wallMs()) / 1000);
    return [...gauges, ['consul.agent.tls.cert.expiry', 'Seconds until a certificate of this host expires.', seconds]];
  }

  #counters(): readonly Figure<Tally>[] {
    return [
      ['consul.client.rpc', 'Calls to the core nodes.', this.#calls],
      ['consul.client.rpc.failed', 'Calls to the core nodes that have failed.', this.#failures],
    ];
  }
}
