// Counts in memory what the clients of this process ask for. Names that do not exist have a small
// table of their own, so a flood of them cannot push out a real use. Pure; usage-reporter.ts writes it.

import {
  coveredUntilMs,
  type Demand,
  demandKey,
  type KnownCaller,
  missingMax,
  scannersMax,
  type UsageRecord,
  usesMax,
} from '../records/reports/usage-record.ts';
import { ApiPrograms, type Program } from './api-programs.ts';
import { type Asked, type Demands, demandsOf } from './demands.ts';
import { UseMark } from './use-mark.ts';
import { type Tally, type UseFlag, UseTable, usesOf } from './use-table.ts';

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
  containers: ReadonlyMap<string, KnownCaller> = new Map();
  readonly #options: HostUsageOptions;
  readonly #uses = new UseTable(usesMax);
  readonly #missing = new UseTable(missingMax);
  readonly #scanners = new UseTable(2 * scannersMax);
  readonly #programs = new ApiPrograms();
  /** Stands for all uses that have found no room since the last sweep. */
  #overflow: UseFlag = { isSeen: false, isOngoing: true };
  #overflowMs = 0;
  /** As of the last sweep. */
  #missingNames: ReadonlySet<string> = new Set();
  /** The services that were found at some time, alone and with their tags. If one goes missing, no flood may hide that. */
  #usedNames: ReadonlySet<string> = new Set();

  constructor(options: HostUsageOptions) {
    this.#options = options;
  }

  demands(asked: Asked): Demands {
    return demandsOf(asked, this.#options.datacenter);
  }

  /** Whether a missing service with this label would find no room. Asking is much cheaper than trying. */
  dropsMissing(label: string): boolean {
    return this.#missing.isFull && !this.#missingNames.has(label) && !this.#usedNames.has(label);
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
        tables[part].addPast(use, use.isOngoing ? { ...use, untilMs: Math.min(nowMs, coveredUntilMs(record)) } : use);
      }
    }
    this.#overflowMs = Math.max(this.#overflowMs, record.overflowMs ?? 0);
  }

  /** Notes the time of what was asked for since the last call. */
  sweep(nowMs: number, forgets = true): Counted {
    const idle = this.#programs.sweep(nowMs);
    const lost = idle.uses.filter((tally) => !this.#uses.addPast(tally.demand, tally));
    for (const tally of idle.listings) this.#scanners.addPast(tally.demand, tally);
    // A flood has filled it, so nearly all new names are random.
    const isLost = ({ demand, isOngoing }: Tally): boolean => isOngoing && this.#wasFound(demand);
    if (this.#missing.isFull) this.#missing.remove((tally) => tally.lastMs === 0 && !isLost(tally));
    for (const table of [this.#uses, this.#missing, this.#scanners]) table.sweep(nowMs, forgets);
    this.#missing.remove(({ lastMs }) => nowMs - lastMs > missingAgeMaxMs);
    // A name that a program keeps asking for is not random, so it goes last.
    this.#missing.trim(missingMax * (1 - freeShare), (it) => !(it.isOngoing && it.isRepeated) && !isLost(it));
    this.#missing.trim(missingMax * (1 - freeShare), (it) => !isLost(it));
    this.#missing.trim(missingMax * (1 - freeShare), () => true);
    this.#missingNames = new Set(Array.from(this.#missing.tallies(), ({ demand }) => demand.name));
    this.#scanners.trim(scannersMax, () => true);
    lost.push(...this.#uses.trim(usesMax * (1 - freeShare), ({ isOngoing }) => !isOngoing));
    const uses = usesOf([...this.#uses.tallies(), ...this.#programs.uses()]);
    this.#usedNames = new Set(uses.flatMap(({ name, tag = '' }) => [name, `${name} ${tag}`]));
    // Only this host can tell that a name in another datacenter has been registered since.
    const foundMs = new Map(this.#missing.size === 0 ? [] : uses.map((use) => [demandKey(use), use.lastMs]));
    this.#missing.remove(({ key, lastMs }) => (foundMs.get(key) ?? 0) > lastMs);
    const lostMs = [...lost, ...uses.slice(usesMax)].reduce((last, { lastMs }) => Math.max(last, lastMs), 0);
    this.#overflowMs = Math.max(this.#overflowMs, this.#overflow.isSeen ? nowMs : lostMs);
    this.#overflow.isOngoing = false;
    this.#overflow = { isSeen: false, isOngoing: true };
    return {
      overflowMs: this.#overflowMs || undefined,
      uses: uses.slice(0, usesMax),
      missing: usesOf(this.#missing.tallies()),
      scanners: usesOf([...this.#scanners.tallies(), ...this.#programs.listings()]).slice(0, scannersMax),
    };
  }

  #note(demand: Demand): UseFlag {
    return this.#tell(this.#uses.note(demand)) ?? Object.assign(this.#overflow, { isSeen: true });
  }

  #noteMissing(demand: Demand): Tally | undefined {
    return this.#tell(this.#missing.note(demand, this.#wasFound(demand) ? missingMax : 0));
  }

  /** With the same tag, because a flood may consist of wrong tags. */
  #wasFound({ name, tag = '' }: Demand): boolean {
    return this.#usedNames.has(`${name} ${tag}`);
  }

  #tell(tally: Tally | undefined): Tally | undefined {
    if (tally?.lastMs === 0) this.#options.onNews();
    return tally;
  }
}

/** A token or a route says more than an address. */
function from(container: KnownCaller | undefined, demand: Demand): Demand {
  return container === undefined || demand.caller !== undefined ? demand : { ...demand, caller: container };
}
