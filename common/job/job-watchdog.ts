// The process between `rollcall lock` and its job. It is the job's supervisor, and ends it by the deadline that the
// wrapper has last given, also if the wrapper is paused or killed. DESIGN.md has the rules.

import { uptime } from 'node:os';
import { loadCLibrary } from '../linux/c-library.ts';
import { realClock } from '../runtime/real-clock.ts';
import { sleep } from '../runtime/wait.ts';
import { Job, type JobStartError } from './job.ts';
import { onProcessSignals } from './job-signals.ts';
import type { JobEnd, WatchdogOrder, WatchdogReport, WatchedCommand } from './watched-job.ts';

/** Timers do not count a suspension of the machine, so the deadline is polled. */
const lookEveryMs = 100;

const setsid = (await loadCLibrary())?.call<() => number>('int setsid()');
const nowMs = (): number => uptime() * 1000;
let deadlineMs = 0;
let starting: Promise<Job> | undefined;
let look = (): void => {};

/** Resolves also if the wrapper is gone. */
function report(message: WatchdogReport): Promise<unknown> {
  return new Promise((resolve) => process.send!(message, resolve));
}

async function supervise(command: WatchedCommand): Promise<JobEnd> {
  const { graceMs } = command;
  const isOverdue = (): boolean => !process.connected || nowMs() >= deadlineMs - graceMs;
  if (isOverdue()) return { kind: 'overdue' };
  starting = Job.start(command, realClock);
  const job = await starting;
  // The job stays on the terminal and in the wrapper's process group. What stops or kills that group spares this process.
  setsid?.();
  void report({ kind: 'started', pid: job.pid });
  const overdue = new Promise<undefined>((resolve) => {
    look = () => isOverdue() && resolve(undefined);
    realClock.every(lookEveryMs, look);
  });
  const exit = await Promise.race([job.exited, overdue]);
  // After a suspension, the job may have ended before any timer has fired.
  const end: JobEnd = exit === undefined || nowMs() >= deadlineMs ? { kind: 'overdue' } : { kind: 'exited', exit };
  if (exit !== undefined && (await Promise.race([job.hasLeftovers(), overdue])) === false) return end;
  void report({ kind: 'news', news: exit === undefined ? 'stopping' : 'leftovers' });
  const killMs = nowMs() + graceMs;
  await job.stop(() => nowMs() >= Math.min(killMs, deadlineMs));
  // Processes of another user, as under sudo, cannot be killed. The wrapper keeps its lock for them.
  while (process.connected && job.processes().length > 0) await sleep(realClock, lookEveryMs);
  return end;
}

// The wrapper decides which signals the job gets.
onProcessSignals(() => {});
process.title = 'job-watchdog';
process.on('disconnect', () => look());
process.on('message', (order: WatchdogOrder) => {
  if (order.kind === 'deadline') {
    deadlineMs = order.atMs;
    look();
  } else if (order.kind === 'signal') {
    starting?.then((job) => job.signal(order.signal)).catch(() => {});
  } else {
    void supervise(order.job)
      .catch(({ code, message }: JobStartError): JobEnd => ({ kind: 'unstarted', code, message }))
      .then(report)
      .then(() => process.exit(0));
  }
});
