// Counts in memory what the clients of this process ask for. Names that do not exist have a small
// table of their own, so a flood of them cannot push out a real use. Pure; usage-reporter.ts writes it.

import {
  coveredUntilMs,
  type Demand,
  type Identity,
  missingMax,
  scannersMax,
  type UsageRecord,
  usesMax,
} from '../model/usage-record.ts';
import { ApiPrograms, type Program } from './api-programs.ts';
import { type Asked, type Demands, demandsOf } from './demands.ts';
import { UseMark } from './use-mark.ts';
import { type Tally, UseTable, usesOf } from './use-table.ts';

/** Each sweep leaves this share of a table free for what is new. */
const freeShare = 0.25;
const missingAgeMaxMs = 7 * 86_400_000;

export type Counted = Pick<UsageRecord, 'missing' | 'overflowMs' | 'scanners' | 'uses'>;

export interface HostUsageOptions {
  /** The name of our datacenter. */
  readonly datacenter: string;
  /** Something is asked for that was not, or not for a while. */
  readonly onNews: () => void;
}

export class HostUsage {
  containers: ReadonlyMap<string, Identity> = new Map();
  readonly #options: HostUsageOptions;
  readonly #uses = new UseTable(usesMax / (1 - freeShare));
  readonly #missing = new UseTable(missingMax);
  readonly #scanners = new UseTable(2 * scannersMax);
  readonly #programs = new ApiPrograms();
  #hasOverflow = false;
  #overflowMs = 0;

  constructor(options: HostUsageOptions) {
    this.#options = options;
  }

  demands(asked: Asked): Demands {
    return demandsOf(asked, this.#options.datacenter);
  }

  /** For DNS and the proxy. */
  mark({ missing, used }: Demands): UseMark {
    return new UseMark(this, (container) => {
      const tally = missing && this.#noteMissing(from(container, missing));
      return used === undefined ? tally : this.#note(from(container, used));
    });
  }

  /** For a read of the API. `shape`: see `ApiPrograms.read`. */
  readMark({ missing, used }: Demands, program: Program, shape: string): UseMark {
    return new UseMark(this, (container) => {
      if (missing !== undefined && !this.#programs.isScanning(program, shape))
        this.#noteMissing(from(container, missing));
      if (used === undefined) return undefined;
      const tally = this.#programs.read(program, shape, from(container, used));
      if (tally === 'scan') return undefined;
      return tally === undefined ? this.#note(from(container, used)) : this.#tell(tally);
    });
  }

  /** For a read of the API that lists all services, of which there are so many. */
  listMark(program: Program, services: number): UseMark {
    return new UseMark(this, () => this.#tell(this.#programs.listed(program, services)));
  }

  /** Takes over what an earlier process has reported. */
  addPast(record: UsageRecord, nowMs: number): void {
    const tables = { uses: this.#uses, missing: this.#missing, scanners: this.#scanners };
    for (const part of ['uses', 'missing', 'scanners'] as const) {
      for (const use of record[part]) {
        tables[part].addPast(use, use.isOngoing ? Math.min(nowMs, coveredUntilMs(record)) : use.lastMs);
      }
    }
    this.#overflowMs = Math.max(this.#overflowMs, record.overflowMs ?? 0);
  }

  /** Notes the time of what was asked for since the last call. */
  sweep(nowMs: number): Counted {
    const idle = this.#programs.sweep(nowMs);
    for (const { demand, lastMs } of idle.uses) if (!this.#uses.addPast(demand, lastMs)) this.#hasOverflow = true;
    for (const { demand, lastMs } of idle.listings) this.#scanners.addPast(demand, lastMs);
    // A flood has filled it, so nearly all new names are random.
    if (this.#missing.isFull) this.#missing.remove(({ lastMs }) => lastMs === 0);
    for (const table of [this.#uses, this.#missing, this.#scanners]) table.sweep(nowMs);
    this.#missing.remove(({ lastMs }) => nowMs - lastMs > missingAgeMaxMs);
    this.#missing.trim(missingMax * (1 - freeShare), (a, b) => rankOf(b) - rankOf(a) || recentFirst(a, b));
    this.#scanners.trim(scannersMax, recentFirst);
    const uses = usesOf([...this.#uses.tallies(), ...this.#programs.uses()]);
    this.#uses.trim(usesMax, recentFirst);
    this.#overflowMs = Math.max(this.#overflowMs, this.#hasOverflow ? nowMs : (uses[usesMax]?.lastMs ?? 0));
    this.#hasOverflow = false;
    return {
      overflowMs: this.#overflowMs || undefined,
      uses: uses.slice(0, usesMax),
      missing: usesOf(this.#missing.tallies()),
      scanners: usesOf([...this.#scanners.tallies(), ...this.#programs.listings()]).slice(0, scannersMax),
    };
  }

  #note(demand: Demand): Tally | undefined {
    const tally = this.#uses.note(demand);
    if (tally === undefined) this.#hasOverflow = true;
    return this.#tell(tally);
  }

  #noteMissing(demand: Demand): Tally | undefined {
    return this.#tell(this.#missing.note(demand));
  }

  #tell(tally: Tally | undefined): Tally | undefined {
    if (tally?.lastMs === 0) this.#options.onNews();
    return tally;
  }
}

/** A token or a route says more than an address. */
function from(container: Identity | undefined, demand: Demand): Demand {
  return container === undefined || demand.caller !== undefined ? demand : { ...demand, caller: container };
}

/** A name that a program keeps asking for is not random. */
function rankOf({ isOngoing, isRepeated }: Tally): number {
  return Number(isRepeated && isOngoing);
}

function recentFirst(a: Tally, b: Tally): number {
  return b.lastMs - a.lastMs;
}
