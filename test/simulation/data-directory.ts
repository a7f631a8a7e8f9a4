// The data directory of a simulated member: its log disk, the current state store, the one being
// filled, and the pointer to the current one. A crash during the switch may leave the old or the
// new pointer.

import type { Random } from '../../common/runtime/random.ts';
import type { NextStore } from '../../server/node/snapshot-exchange.ts';
import { MemoryStore, type Schedule } from '../harness/memory-store.ts';
import { SimulatedLogDisk } from '../server/storage/wal/simulated-log-disk.ts';

/** How a process ends: `kill` loses no file's data, `powerLoss` loses unsynced data. */
export type Ending = 'kill' | 'powerLoss';

export class SimDataDirectory {
  disk: SimulatedLogDisk;
  store: MemoryStore;
  private next: MemoryStore | undefined;
  private isSwitching = false;
  private readonly random: Random;
  private readonly schedule: Schedule;

  constructor(random: Random, schedule: Schedule) {
    this.random = random;
    this.schedule = schedule;
    this.disk = new SimulatedLogDisk(random);
    this.store = new MemoryStore(schedule);
  }

  async openNextStore(): Promise<NextStore> {
    const store = new MemoryStore(this.schedule);
    this.next = store;
    return {
      store,
      commit: () => this.switchTo(store),
      removeOld: async () => {
        if (!this.isSwitching) this.next = undefined;
      },
    };
  }

  async openInterruptedStore(): Promise<{ store: MemoryStore; commit(): Promise<void> } | null> {
    const { next } = this;
    return next === undefined ? null : { store: next, commit: () => this.switchTo(next) };
  }

  private async switchTo(store: MemoryStore): Promise<void> {
    this.isSwitching = true;
    await new Promise<void>((resolve) => this.schedule(resolve));
    this.isSwitching = false;
    this.store = store;
    this.next = undefined;
  }

  /** The process has ended: leaves what the next one will find. */
  end(ending: Ending): void {
    const { random } = this;
    this.disk = ending === 'kill' ? this.disk.afterKill() : this.disk.afterPowerLoss();
    this.store = this.store.crash(random, ending);
    this.next = this.next?.crash(random, ending);
    if (this.isSwitching && random.below(2) === 0) {
      this.store = this.next!;
      this.next = undefined;
    }
    this.isSwitching = false;
  }
}
