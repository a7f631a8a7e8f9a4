// Tells the clients of the API that read everything, such as Prometheus, from those that need a
// service. Both ask for one service at a time, and many applications list all services too. So a program
// reads everything only if it lists the services and asks for nearly all of them in the same way. That
// shows only after a while, so what it asks for stays apart until it is idle. Pure.

import type { Demand } from '../records/reports/usage-record.ts';
import { type Tally, UseTable } from './use-table.ts';

/** What further programs and shapes ask for counts as use. */
const programsMax = 32;
const shapesMax = 4;
/** Nobody needs this many services. */
const scannedMax = 200;
const scannedShare = 0.95;

export interface Program {
  /** Equal for the requests of one program, as far as a server can tell. */
  readonly key: string;
  /** For operators: the first word of its `User-Agent`. */
  readonly name: string;
}

interface Reads {
  readonly table: UseTable;
  isScan: boolean;
}

interface Followed {
  /** By the shape of the requests. */
  readonly reads: Map<string, Reads>;
  /** Has one tally once the program has listed the services. */
  readonly listings: UseTable;
  /** How many services there were then. */
  services: number;
}

export class ApiPrograms {
  readonly #programs = new Map<string, Followed>();

  /** `shape`: equal for requests that differ only in the service. Undefined if it must count as use. */
  read(program: Program, shape: string, demand: Demand): Tally | 'scan' | undefined {
    const all = this.#follow(program)?.reads;
    if (all !== undefined && !all.has(shape) && all.size < shapesMax) {
      all.set(shape, { table: new UseTable(scannedMax), isScan: false });
    }
    const reads = all?.get(shape);
    if (reads === undefined) return undefined;
    const tally = reads.table.note(demand);
    // A scan of many services fills its table before the next sweep.
    if (tally === undefined) reads.isScan ||= this.#isScan(this.#programs.get(program.key)!, reads.table);
    return tally ?? (reads.isScan ? 'scan' : undefined);
  }

  /** Whether this program has been found to read everything with such requests. */
  isScanning({ key }: Program, shape: string): boolean {
    return this.#programs.get(key)?.reads.get(shape)?.isScan === true;
  }

  listed(program: Program, services: number): Tally | undefined {
    const followed = this.#follow(program);
    if (followed !== undefined) followed.services = services;
    return followed?.listings.note({ name: program.name, how: 'api' });
  }

  /** What counts as use. */
  *uses(): Generator<Tally> {
    for (const { reads } of this.#programs.values()) {
      for (const { isScan, table } of reads.values()) if (!isScan) yield* table.tallies();
    }
  }

  *listings(): Generator<Tally> {
    for (const { listings } of this.#programs.values()) yield* listings.tallies();
  }

  /** Hands over what has become idle. */
  sweep(nowMs: number): Readonly<Record<'uses' | 'listings', readonly Tally[]>> {
    const idle = { uses: [] as Tally[], listings: [] as Tally[] };
    for (const [key, program] of this.#programs) {
      program.listings.sweep(nowMs);
      idle.listings.push(...program.listings.remove(({ isOngoing }) => !isOngoing));
      for (const [shape, reads] of program.reads) {
        reads.table.sweep(nowMs);
        reads.isScan ||= this.#isScan(program, reads.table);
        const isOver = reads.isScan && program.listings.size === 0;
        const ended = reads.table.remove(({ isOngoing }) => isOver || !isOngoing);
        if (!reads.isScan) idle.uses.push(...ended);
        if (reads.table.size === 0) program.reads.delete(shape);
      }
      if (program.reads.size + program.listings.size === 0) this.#programs.delete(key);
    }
    return idle;
  }

  #isScan({ listings, services }: Followed, table: UseTable): boolean {
    if (listings.size === 0) return false;
    const names = new Set(Array.from(table.tallies(), ({ demand }) => demand.name));
    return names.size >= Math.min(scannedMax, Math.max(2, scannedShare * services));
  }

  #follow({ key }: Program): Followed | undefined {
    if (!this.#programs.has(key) && this.#programs.size < programsMax) {
      this.#programs.set(key, { reads: new Map(), listings: new UseTable(1), services: 0 });
    }
    return this.#programs.get(key);
  }
}
