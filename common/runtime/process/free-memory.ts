// Gives memory that a burst has left free back to the system. By themselves, V8 keeps its pages for minutes, and glibc
// returns only the end of a heap, so a process would keep the size of its busiest second. A busy process is left
// alone, because it would need the pages again at once. process-memory.ts has the real process.

import { Task, type TaskEnvironment } from '../tasks/task.ts';
import { sleep } from '../wait.ts';

const lookEveryMs = 2_000;
/** The shares of the time for which the event loop may have worked since the last look. */
const busyShareMax = { trim: 0.5, collection: 0.05 } as const;
/** Smaller changes of the size do not count, nor do those below a twentieth. */
const changedBytesMin = 3_000_000;
/** The last step of a collection stops the process, and grows with the heap. V8 shrinks a larger one by itself, minutes later. */
const collectedHeapBytesMax = 160 * 1024 * 1024;
/**
 * A collection also discards optimized code, which the next burst must compile again. So the rest between two
 * collections doubles while bursts keep coming.
 */
const restMs = { min: 20_000, max: 600_000 } as const;
/** A collection that gains this much has followed a burst. */
const burstBytesMin = 10_000_000;
/** A collection usually ends within this time. */
const collectionMs = 500;
/** A collection leaves half-empty pages, which only the next one can compact. */
const collectionsInRowMax = 3;
/** Memory is also freed long after it was taken, which no size shows. */
const trimAgainMs = 60_000;

export interface ProcessMemory {
  residentBytes(): number;
  /** All pages of V8's heap, also the half-empty ones. */
  heapBytes(): number;
  /** For how long the event loop has worked since the start. */
  busyMs(): number;
  /** Has V8 collect and shrink its heap, in small steps between other work. Resolves before that has ended. */
  beginCollection(): Promise<void>;
  /** Returns what is free in the heap of the C library. Takes some milliseconds, in which the process does nothing else. */
  trim(): Promise<void>;
}

export function returnFreeMemory(memory: ProcessMemory, environment: TaskEnvironment): Task {
  const { clock } = environment;
  let look = { atMs: clock.monotonicMs(), busyMs: memory.busyMs() };
  let trimmed = { atMs: Number.POSITIVE_INFINITY, bytes: memory.residentBytes() };
  /** When the last collection was, and the smallest size since. */
  let collected = { atMs: Number.NEGATIVE_INFINITY, bytes: trimmed.bytes };
  let nextRestMs: number = restMs.min;

  /** Since the last call. */
  const busyShare = (): number => {
    const last = look;
    look = { atMs: clock.monotonicMs(), busyMs: memory.busyMs() };
    return (look.busyMs - last.busyMs) / (look.atMs - last.atMs);
  };

  const trim = async (): Promise<void> => {
    await memory.trim();
    trimmed = { atMs: look.atMs, bytes: memory.residentBytes() };
    collected = { ...collected, bytes: Math.min(collected.bytes, trimmed.bytes) };
  };

  const collect = async (): Promise<void> => {
    const [isSoon, grownBytes] = [look.atMs < collected.atMs + 4 * nextRestMs, trimmed.bytes];
    for (let count = 0; count < collectionsInRowMax; count++) {
      const before = trimmed.bytes;
      await memory.beginCollection();
      await sleep(clock, collectionMs);
      const isBusy = busyShare() > busyShareMax.trim;
      await trim();
      if (isBusy || !exceeds(before, trimmed.bytes)) break;
    }
    collected = trimmed;
    if (!isSoon) nextRestMs = restMs.min;
    else if (grownBytes - trimmed.bytes >= burstBytesMin) nextRestMs = Math.min(2 * nextRestMs, restMs.max);
  };

  const run = async (): Promise<number> => {
    const share = busyShare();
    if (share > busyShareMax.trim) return lookEveryMs;
    if (exceeds(memory.residentBytes(), trimmed.bytes) || look.atMs >= trimmed.atMs + trimAgainMs) await trim();
    const isDue = exceeds(trimmed.bytes, collected.bytes) && look.atMs >= collected.atMs + nextRestMs;
    if (isDue && share <= busyShareMax.collection && memory.heapBytes() <= collectedHeapBytesMax) await collect();
    return lookEveryMs;
  };
  const task = new Task(environment, { name: 'return free memory', run });
  task.want(lookEveryMs);
  return task;
}

function exceeds(bytes: number, otherBytes: number): boolean {
  return bytes - otherBytes >= Math.max(changedBytesMin, otherBytes / 20);
}
