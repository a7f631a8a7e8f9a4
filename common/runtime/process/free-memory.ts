// Gives memory that a burst has left free back to the system. glibc by itself returns only the end of a heap, so a
// core node would keep the buffers of its busiest second for ever. A busy process is left alone, because it would
// need the pages again at once. process-memory.ts has the real process.

import { Task, type TaskEnvironment } from '../tasks/task.ts';

const lookEveryMs = 2_000;
/** A process counts as busy if its event loop works for more than this share of the time. */
const busyShareMin = 0.5;
const grownBytesMin = 16 * 1024 * 1024;
/** Memory is also freed long after it was taken, which no size shows. */
const againMs = 60_000;

export interface ProcessMemory {
  residentBytes(): number;
  /** For how long the event loop has worked since the start. */
  busyMs(): number;
  /** Takes some milliseconds, in which the process does nothing else. */
  returnFree(): Promise<void>;
}

export function returnFreeMemory(memory: ProcessMemory, environment: TaskEnvironment): Task {
  const { clock } = environment;
  let look = { atMs: clock.monotonicMs(), busyMs: memory.busyMs() };
  let returned = { atMs: Number.POSITIVE_INFINITY, bytes: memory.residentBytes() };
  const run = async (): Promise<number> => {
    const last = look;
    look = { atMs: clock.monotonicMs(), busyMs: memory.busyMs() };
    if (look.busyMs - last.busyMs > busyShareMin * (look.atMs - last.atMs)) return lookEveryMs;
    if (memory.residentBytes() < returned.bytes + grownBytesMin && look.atMs < returned.atMs + againMs)
      return lookEveryMs;
    await memory.returnFree();
    returned = { atMs: look.atMs, bytes: memory.residentBytes() };
    return lookEveryMs;
  };
  const task = new Task(environment, { name: 'return free memory', run });
  task.want(lookEveryMs);
  return task;
}
