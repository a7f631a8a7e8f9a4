// The two files of an address table, in memory: they can be full, be lost, and lose their process
// in the middle of a write.

import { type AddressFile, AddressTable } from '../../../network/virtual/address-table.ts';
import type { Standing } from '../../../network/virtual/name-standing.ts';
import { parseRange, type VirtualRange } from '../../../network/virtual/range.ts';
import type { VirtualName } from '../../../network/virtual/virtual-name.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

export const dayMs = 86_400_000;

export class MemoryFile implements AddressFile {
  readonly entries = new Map<string, string>();
  isFull = false;
  writes = 0;

  async set(key: string, value: string | undefined): Promise<void> {
    await undefined;
    if (this.entries.get(key) === value) return;
    if (this.isFull) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    this.writes++;
    if (value === undefined) this.entries.delete(key);
    else this.entries.set(key, value);
  }
}

export class TableWorld {
  readonly clock = new SimulatedClock();
  readonly range: VirtualRange;
  saved: MemoryFile | undefined = new MemoryFile();
  ledger = new MemoryFile();
  table!: AddressTable;
  standingOf: (name: VirtualName) => Standing = () => 'departed';
  /** How far the wall clock is wrong. */
  skewMs = 0;
  /** The process dies before this many further writes have ended. */
  writesLeft = Number.POSITIVE_INFINITY;

  constructor(range: string) {
    this.range = parseRange(range) as VirtualRange;
  }

  async start(): Promise<this> {
    const { clock, range } = this;
    const skewed = { monotonicMs: () => clock.monotonicMs(), wallMs: () => clock.wallMs() + this.skewMs };
    const mortal = (file: MemoryFile): AddressFile => ({
      entries: file.entries,
      set: (key, value) => (this.writesLeft-- > 0 ? file.set(key, value) : Promise.reject(new Error('killed'))),
    });
    this.writesLeft = Number.POSITIVE_INFINITY;
    this.table = new AddressTable({
      range,
      clock: skewed,
      saved: this.saved && mortal(this.saved),
      standingOf: (name) => this.standingOf(name),
    });
    await this.table.useLedger(mortal(this.ledger)).catch(() => {});
    return this;
  }

  /** What DNS would answer. */
  async lookUp(service: string): Promise<string | undefined> {
    await this.table.allocate({ service }).catch(() => {});
    return this.table.addressOf({ service });
  }
}
