// Adapter: a job that must not outlive a deadline, whatever happens to this process. Its supervisor runs in a process
// of its own (job-watchdog.ts), and this is the wrapper's end of the channel to it. DESIGN.md has the rules.

import { spawn } from 'node:child_process';
import { uptime } from 'node:os';
import { fileURLToPath } from 'node:url';
import { processEntry } from '../linux/processes.ts';
import type { Clock } from '../runtime/clock.ts';
import { moduleBeside } from '../runtime/module-beside.ts';
import type { JobCommand, JobExit } from './job.ts';
import { hasFromTerminal } from './job-signals.ts';
import { killWhenDue, markedTree } from './process-tree.ts';

export interface WatchedCommand extends JobCommand {
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
}

/** The first order is a deadline, and the second starts the job. */
export type WatchdogOrder =
  /** `atMs`: in the uptime of the machine, which both processes share, and which counts a suspension. */
  | { readonly kind: 'deadline'; readonly atMs: number }
  | { readonly kind: 'start'; readonly job: WatchedCommand }
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals };

export type JobEnd =
  | { readonly kind: 'exited'; readonly exit: JobExit }
  /** The deadline has come before the end of the main process. */
  | { readonly kind: 'overdue' }
  | { readonly kind: 'unstarted'; readonly code: string; readonly message: string };

/** `stopping`: because of the deadline. `leftovers`: the main process has left others, which are stopped now. */
export type JobNews = 'stopping' | 'leftovers';

export type WatchdogReport =
  JobEnd | { readonly kind: 'started'; readonly pid: number } | { readonly kind: 'news'; readonly news: JobNews };

export interface WatchedJobOptions extends WatchedCommand {
  readonly clock: Clock;
  /** The time until the first deadline. */
  readonly leftMs: number;
  readonly onNews: (news: JobNews) => void;
}

export interface WatchedJob {
  /** Resolves when no process of the job is left. */
  readonly ended: Promise<JobEnd>;
  /** Moves the deadline, at which all processes get SIGKILL. They get SIGTERM `graceMs` before it. */
  endWithin(leftMs: number): void;
  /** Passes on a signal that this process has got. */
  relay(signal: NodeJS.Signals): void;
}

/** `ownEnv`: the environment in which Node.js can start. */
export function startWatchedJob(options: WatchedJobOptions, ownEnv: NodeJS.ProcessEnv): WatchedJob {
  const { clock, leftMs, onNews, ...job } = options;
  const watchdog = spawn(process.execPath, [fileURLToPath(moduleBeside(import.meta.url, 'job-watchdog.ts'))], {
    env: ownEnv,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  // A watchdog that has ended is noticed below.
  const order = (message: WatchdogOrder): void => void watchdog.send?.(message, () => {});
  const endWithin = (ms: number): void => order({ kind: 'deadline', atMs: uptime() * 1000 + ms });
  let main: { readonly pid: number; readonly start: number | undefined } | undefined;
  let end: JobEnd | undefined;
  watchdog.on('message', (report: WatchdogReport) => {
    if (report.kind === 'started') main = { pid: report.pid, start: processEntry(report.pid)?.start };
    else if (report.kind === 'news') onNews(report.news);
    else end = report;
  });
  const closed = new Promise<JobExit>((resolve) => {
    watchdog.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
      end ??= { kind: 'unstarted', code: `watchdog ${code}`, message };
    });
    watchdog.once('close', (code, signal) => resolve({ code, signal }));
  });
  const ended = closed.then(async (exit): Promise<JobEnd> => {
    if (end !== undefined) return end;
    // Somebody has killed the watchdog, so the job must not go on.
    const isRunning = (): boolean => main?.start !== undefined && processEntry(main.pid)?.start === main.start;
    const tree = markedTree(job.mark, () => (isRunning() ? main?.pid : undefined));
    await killWhenDue(clock, tree, () => true);
    return { kind: 'exited', exit: exit.signal === null ? { code: null, signal: 'SIGKILL' } : exit };
  });
  endWithin(leftMs);
  order({ kind: 'start', job });
  return {
    ended,
    endWithin,
    relay(signal) {
      if (main === undefined || !hasFromTerminal(main.pid, signal)) order({ kind: 'signal', signal });
    },
  };
}
