// The interface of a suite: a name, and the work to do on one product in one round, recorded as
// samples of named lines. bench.ts decides which products run, and in which order.

import type { Cleanup } from './cleanup.ts';
import type { Product, Tool } from './products.ts';
import type { Report } from './report.ts';

/** The unit, and the number of decimal places. */
export interface Unit {
  readonly name: string;
  readonly digits: number;
  /**
   * `calls`: the load generator may be the limit, so its maximum is printed too. `server`: the cost
   * of a server, about which the server with fixed answers says nothing. `generator`: the cost of
   * the load generator; there is no ratio.
   */
  readonly of: 'calls' | 'server' | 'generator';
}

export const units = {
  perSecond: { name: '/s', digits: 0, of: 'calls' },
  megabytesPerSecond: { name: 'MB/s', digits: 0, of: 'calls' },
  ms: { name: 'ms', digits: 3, of: 'calls' },
  wholeMs: { name: 'ms', digits: 0, of: 'server' },
  tenthMs: { name: 'ms', digits: 1, of: 'server' },
  count: { name: '', digits: 0, of: 'server' },
  times: { name: 'times', digits: 0, of: 'server' },
  microseconds: { name: 'µs', digits: 1, of: 'server' },
  seconds: { name: 's', digits: 2, of: 'server' },
  cores: { name: 'cores', digits: 2, of: 'server' },
  kilobytes: { name: 'kB', digits: 1, of: 'server' },
  megabytes: { name: 'MB', digits: 0, of: 'server' },
  generatorMs: { name: 'ms', digits: 3, of: 'generator' },
  generatorCores: { name: 'cores', digits: 2, of: 'generator' },
  generatorMegabytes: { name: 'MB', digits: 0, of: 'generator' },
  generatorPercent: { name: '%', digits: 0, of: 'generator' },
} as const satisfies Record<string, Unit>;

export const fleetPhases = ['start', 'idle', 'changes', 'errors', 'kill', 'rotate'] as const;

export interface FleetPlan {
  /** With TLS and users. */
  readonly isSecure: boolean;
  /** With `--init` and `--join`. */
  readonly isJoined: boolean;
  /** Each rate has a phase. The first also applies to the phases after them. */
  readonly changesPerSecond: readonly number[];
  /** The hosts start evenly within this time. */
  readonly spreadSeconds: number;
  /** The last phase. */
  readonly until: (typeof fleetPhases)[number];
  readonly jsonFile: string | undefined;
}

export interface Run {
  readonly product: Product;
  /** Small counts: proves that the suite works; the figures mean little. */
  readonly quick: boolean;
  /** For suites whose duration can be chosen. */
  readonly minutes: number;
  /** For suites with a fleet. */
  readonly hosts: number;
  readonly fleet: FleetPlan;
  /** For suites with many jobs: only those whose name contains one of these run. */
  readonly jobs: readonly string[] | undefined;
  /** Undoes its steps when the run ends. */
  readonly cleanup: Cleanup;
  /** The same for everything that all runs of the suite share. */
  readonly suiteCleanup: Cleanup;
  record(title: string, unit: Unit, value: number): void;
}

/** The title of the line with the processor time that belongs to a rate. */
export function costOf(title: string): string {
  return `${title}: processor time of each`;
}

export function recordRate(run: Run, title: string, result: { perSecond: number; microseconds: number }): void {
  run.record(title, units.perSecond, result.perSecond);
  run.record(costOf(title), units.microseconds, result.microseconds);
}

export interface PublishedTable {
  readonly heading: readonly string[];
  /** The text of the first cell, and then the title of the line whose figure each further cell shows. */
  readonly rows: readonly (readonly [string, ...string[]])[];
}

/** The cells of each row, beginning with the heading. */
export type TextTable = readonly (readonly string[])[];

export interface Suite {
  readonly name: string;
  readonly title: string;
  /**
   * Whether the server with fixed answers can replace the product, to show what the load generator
   * alone can do.
   */
  readonly ceiling: boolean;
  /** No peer does the same work. */
  readonly isAlone?: true;
  /** Rollcall is compared with it instead of etcd. */
  readonly peer?: Product;
  /** Takes its turn after the two, to show what Node.js allows at best. */
  readonly limit?: Product;
  /** The reason if the suite cannot be run here. */
  readonly missing?: () => string | undefined;
  /** Builds or downloads what the suite needs, while the benchmark still has the machine's network. */
  readonly prepare?: () => Promise<unknown>;
  /** Its own section of docs/reference/performance.md, which `--publish` can write without the other suites. */
  readonly tables?: readonly PublishedTable[] | ((report: Report) => readonly TextTable[]);
  /** What a run prints in place of the table with a row for each line. */
  readonly printed?: (report: Report) => readonly TextTable[];
  /** The programs whose versions stand below those tables. */
  readonly tools?: readonly Tool[];
  /** The suite takes so long that it only runs if `--only` names it. */
  readonly onlyWhenNamed?: true;
  /** It lasts `minutes`; `limitMs` applies to everything before and after that. */
  readonly lastsMinutes?: true;
  /** For suites that take long. */
  readonly roundsMax?: number;
  /** A run that takes longer counts as failed. */
  readonly limitMs: number;
  run(run: Run): Promise<void>;
}
