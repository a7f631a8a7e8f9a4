// A member's disk and store as its processes see them: the simulated ones with a delay. Results
// arrive in order. They never reach a process that has ended meanwhile, and requests of an ended
// process that the device had not started are never executed.

import type { LogDisk, LogDiskCallback, LogDiskOperation } from '../../server/storage/wal/log-disk.ts';
import type { Schedule } from '../harness/memory-store.ts';
import type { SimulatedLogDisk } from '../server/storage/wal/simulated-log-disk.ts';
import type { SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';

/** A device that executes one operation at a time; `latencyMs` returns the duration of each, given its bytes. */
export class Device {
  private readonly timeline: Timeline;
  private readonly latencyMs: (bytes: number) => number;
  private freeMs = 0;
  /** While it hangs: the operations that are due. */
  private held: (() => void)[] | undefined;

  constructor(timeline: Timeline, latencyMs: (bytes: number) => number) {
    this.timeline = timeline;
    this.latencyMs = latencyMs;
  }

  do(task: () => void, bytes = 0): void {
    this.freeMs = Math.max(this.freeMs, this.timeline.nowMs) + this.latencyMs(bytes);
    this.timeline.at(this.freeMs, () => (this.held === undefined ? task() : this.held.push(task)));
  }

  /** Completes nothing until the result is called. */
  hang(): () => void {
    this.held ??= [];
    return () => {
      const held = this.held ?? [];
      this.held = undefined;
      for (const task of held) task();
    };
  }

  /** Clears the queue: a new process starts with an idle device. */
  reset(): void {
    this.freeMs = 0;
  }
}

export class DelayedLogDisk implements LogDisk {
  readonly path: string;
  private readonly disk: SimulatedLogDisk;
  private readonly device: Device;
  private readonly process: SimProcess;
  private readonly onCrash: () => void;

  constructor(disk: SimulatedLogDisk, device: Device, process: SimProcess, onCrash: () => void) {
    this.path = disk.path;
    this.disk = disk;
    this.device = device;
    this.process = process;
    this.onCrash = onCrash;
    disk.held = true;
  }

  list(): Promise<string[]> {
    return this.disk.list();
  }

  read(file: string): Promise<Buffer> {
    return this.disk.read(file);
  }

  submit(operations: readonly LogDiskOperation[], done: LogDiskCallback): void {
    const bytes = operations.reduce((sum, each) => sum + (each.kind === 'write' ? each.data.length : 0), 0);
    this.disk.submit(operations, (error) => this.process.run(() => done(error)));
    this.device.do(() => {
      if (!this.process.isAlive) return;
      this.disk.step();
      if (this.disk.hasCrashed) this.onCrash();
    }, bytes);
  }

  close(): Promise<void> {
    return this.disk.close();
  }
}

/** The results of a store for a process, in order. */
export function storeSchedule(device: Device, process: () => SimProcess): Schedule {
  return (task) => {
    const asker = process();
    device.do(() => asker.run(task));
  };
}
