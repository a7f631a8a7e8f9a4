// The hosts of a run. They share a few worker processes; this file controls those and collects
// their reports. The candidates for the keeper have a process of their own, so that the keeper's
// work on the whole registry delays no other host.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Cleanup } from './cleanup.ts';
import type { Arrival, Change, HostSettings } from './fleet-host.ts';
import type { FleetLayout } from './fleet-layout.ts';
import type { Order, WorkerReport } from './fleet-worker.ts';
import { processSeconds, residentBytes } from './processor-time.ts';

const candidates = 3;
const hostsPerWorkerMax = 500;

export class Fleet {
  /** The caller removes what it has read. */
  readonly arrivals: Arrival[] = [];
  /** Counts by text. The caller removes what it has read. */
  readonly warnings = new Map<string, number>();
  /** The longest delay of a worker's event loop. The caller resets it. */
  stallMs = 0;
  readonly layout: FleetLayout;
  readonly #workers: FleetWorker[] = [];

  /** Starts the processes, but no host. */
  constructor(layout: FleetLayout, cleanup: Cleanup) {
    this.layout = layout;
    const share = Math.min(hostsPerWorkerMax, Math.ceil(layout.hosts / 2));
    for (let first = 0; first < layout.hosts; first = this.#workers.at(-1)!.end) {
      const worker = new FleetWorker({
        first,
        end: Math.min(layout.hosts, first + (first === 0 ? candidates : share)),
      });
      cleanup.teardown(() => worker.close());
      this.#workers.push(worker);
    }
  }

  /** Starts all hosts as fast as the processes can. */
  start(settings: Omit<HostSettings, 'campaigns'>): void {
    const { hosts } = this.layout;
    for (const worker of this.#workers) {
      const { first, end } = worker;
      worker.send({ kind: 'start', ...settings, hosts, first, end, campaigns: first === 0 });
    }
  }

  change(change: Change): void {
    const host = this.layout.hostOf(change.instance);
    this.#workers.find(({ end }) => host < end)!.send({ kind: 'change', host, ...change });
  }

  async reports(expected?: Readonly<Record<string, string>>): Promise<WorkerReport[]> {
    const reports = await Promise.all(this.#workers.map((worker) => worker.ask({ kind: 'report', expected })));
    for (const { arrivals, warnings, stallMs } of reports) {
      this.stallMs = Math.max(this.stallMs, stallMs);
      for (const arrival of arrivals) this.arrivals.push(arrival);
      for (const [line, count] of warnings) this.warnings.set(line, (this.warnings.get(line) ?? 0) + count);
    }
    return reports;
  }

  cpuSeconds(): number {
    return this.#workers.reduce((total, { pid }) => total + processSeconds(pid), 0);
  }

  residentBytes(): number {
    return this.#workers.reduce((total, { pid }) => total + residentBytes(pid), 0);
  }
}

class FleetWorker {
  /** It has the hosts from `first` to before `end`. */
  readonly first: number;
  readonly end: number;
  readonly #child: ChildProcess = fork(join(import.meta.dirname, 'fleet-worker.js'));
  readonly #ended = new Promise<void>((resolve) => this.#child.once('exit', () => resolve()));

  constructor({ first, end }: { readonly first: number; readonly end: number }) {
    this.first = first;
    this.end = end;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  send(order: Order): void {
    // If the process has ended, `ask` reports that.
    this.#child.send(order, () => {});
  }

  /** One order at a time. */
  async ask(order: Order): Promise<WorkerReport> {
    const answer = new Promise<WorkerReport>((resolve) => this.#child.once('message', resolve));
    this.send(order);
    const report = await Promise.race([answer, this.#ended]);
    if (report === undefined)
      throw new Error(`a fleet worker ended with ${this.#child.exitCode ?? this.#child.signalCode}`);
    return report;
  }

  close(): Promise<void> {
    this.#child.kill('SIGKILL');
    return this.#ended;
  }
}
