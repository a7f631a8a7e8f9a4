// The processor time of one operation of a job: that of the servers until they are quiet again, and of its commands.

import { setTimeout as sleep } from 'node:timers/promises';
import { Cleanup } from '../cleanup.ts';
import { median } from '../statistics.ts';
import { inOrder, type Job, repeated, type Step } from './job.ts';
import type { System } from './system.ts';

/** A system is quiet if it uses less than `busyMs` in `windowMs`. One that stays busy is not awaited for long. */
const quiet = { windowMs: 30, busyMs: 2, windowsMax: 60 };
const quickCountMax = 3;

/** The median of the job's samples, in milliseconds. */
export async function measure(job: Job, system: System, quick: boolean): Promise<number> {
  const { before = [], steps, after = [], inFlight, samples = 3 } = job;
  const count = Math.min(job.count ?? 1, quick ? quickCountMax : Infinity);
  const figures: number[] = [];
  const usedMs = async (): Promise<number> => (quick ? system.usedMs() : usedOnceQuiet(system));
  const timed: Step = async (turn) => {
    const startMs = await usedMs();
    await (count === 1 ? inOrder(steps, turn) : repeated(count, steps, inFlight)(turn));
    figures.push(((await usedMs()) - startMs) / count);
  };
  system.disconnect();
  while (figures.length < (quick ? 1 : samples)) await perform([...before, timed, ...after], system, { count });
  return median(figures);
}

/** Runs the steps in a turn of their own. */
export async function perform(steps: readonly Step[], system: System, values: object = {}): Promise<void> {
  const cleanup = new Cleanup();
  try {
    await repeated(1, steps)({ system, cleanup, values: { ...system.values, ...values } });
  } finally {
    await cleanup.run();
  }
}

async function usedOnceQuiet(system: System): Promise<number> {
  for (let windows = 1; ; windows++) {
    const earlierMs = system.usedMs();
    await sleep(quiet.windowMs);
    const usedMs = system.usedMs();
    if (usedMs - earlierMs < quiet.busyMs || windows === quiet.windowsMax) return usedMs;
  }
}
