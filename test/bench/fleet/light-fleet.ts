// The light clients of a run. They share a few worker processes; this file controls those and adds
// up their reports.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Cleanup } from '../cleanup.ts';
import type { Delivery, HealthOrder, Order, Start, WorkerReport } from './light-worker.ts';

/** A client has up to three sockets, and a process may have 20,000 open files. */
const clientsPerWorkerMax = 5_000;
/** A worker's memory is not measured, but its collections would take time from the members. */
const execArgv = ['--heap-growing-percent=200'];

/** The caller resets all fields but `ready` when it has read them. */
export class LightFleet {
  /** The hosts from 0 to before this number are light clients. */
  readonly size: number;
  /** How many are registered and read their services. */
  ready = 0;
  leasesLost = 0;
  /** The longest delay of a worker's event loop. */
  stallMs = 0;
  readonly deliveries: Delivery[] = [];
  /** Counts by text. */
  readonly problems = new Map<string, number>();
  readonly #workers: Worker[] = [];

  /** Starts the processes, but no client. */
  constructor(size: number, cleanup: Cleanup) {
    this.size = size;
    const share = Math.ceil(size / Math.ceil(size / clientsPerWorkerMax));
    for (let first = 0; first < size; first += share) {
      const worker = new Worker({ first, end: Math.min(size, first + share) });
      cleanup.teardown(() => worker.close());
      this.#workers.push(worker);
    }
  }

  get pids(): number[] {
    return this.#workers.map(({ pid }) => pid);
  }

  start(start: Start): void {
    for (const worker of this.#workers) worker.send({ kind: 'start', ...start, first: worker.first, end: worker.end });
  }

  setHealth(host: number, change: { readonly slot: number; readonly isPassing: boolean }): void {
    this.#workers.find(({ end }) => host < end)!.change([host, change.slot, change.isPassing]);
  }

  complain(): void {
    for (const worker of this.#workers) worker.send({ kind: 'complain' });
  }

  /** Updates the fields. One call at a time. */
  async refresh(): Promise<void> {
    const reports = await Promise.all(this.#workers.map((worker) => worker.report()));
    this.ready = 0;
    for (const { ready, leasesLost, stallMs, deliveries, problems } of reports) {
      this.ready += ready;
      this.leasesLost += leasesLost;
      this.stallMs = Math.max(this.stallMs, stallMs);
      this.deliveries.push(...deliveries);
      for (const [text, count] of problems) this.problems.set(text, (this.problems.get(text) ?? 0) + count);
    }
  }
}

class Worker {
  /** It has the hosts from `first` to before `end`. */
  readonly first: number;
  readonly end: number;
  readonly #child: ChildProcess = fork(join(import.meta.dirname, 'light-worker.ts'), {
    serialization: 'advanced',
    execArgv,
  });
  readonly #ended = new Promise<void>((resolve) => this.#child.once('exit', () => resolve()));
  readonly #changes: HealthOrder[] = [];

  constructor({ first, end }: { readonly first: number; readonly end: number }) {
    this.first = first;
    this.end = end;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  send(order: Order): void {
    // If the process has ended, `report` says so.
    this.#child.send(order, () => {});
  }

  /** The changes of one turn share a message. */
  change(change: HealthOrder): void {
    if (this.#changes.push(change) > 1) return;
    process.nextTick(() => this.send({ kind: 'change', changes: this.#changes.splice(0) }));
  }

  async report(): Promise<WorkerReport> {
    const answer = new Promise<WorkerReport>((resolve) => this.#child.once('message', resolve));
    this.send({ kind: 'report' });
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
