// A command under a lock of either kind: tells its watchdog for how long the lock is safe, releases the lock after its
// last process, and decides the exit code. common/job/DESIGN.md has the rules.

import type { JobNews } from '../../common/job/watched-job.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { commandEnd, unstarted } from '../terminal/child-command.ts';
import type { JobLock, LockWish } from './job-lock.ts';

/** Outlasts a restart of the agent, or an election. */
const releasePatienceMs = 10_000;
const releaseRetryMs = 500;

export interface LockedJob {
  readonly session: Session;
  readonly held: JobLock;
  readonly wish: LockWish;
}

/** Resolves with 0, or rejects with the exit code of the command, or with that for a lost lock. */
export async function runLocked(locked: LockedJob, command: readonly string[]): Promise<number> {
  const { session, held, wish } = locked;
  const leftMs = (): number => held.safeUntilMs() - session.uptimeMs();
  const lines: Readonly<Record<JobNews, string>> = {
    stopping: `the lock ${wish.name} is lost: stopping the command`,
    leftovers: 'Warning: the command has left processes running: stopping them',
  };
  const job = session.startJob({
    command,
    env: { ...session.env, ...held.variables },
    mark: held.mark,
    graceMs: wish.graceMs,
    clock: session.clock,
    leftMs: leftMs(),
    onNews: (news) => session.out.complain(lines[news]),
  });
  held.onChange(() => job.endWithin(leftMs()));
  session.relaySignals(job.relay);
  const end = await job.ended;
  const lost = new ExitError(exitCodes.lockLost, `the lock ${wish.name} was lost before the command had ended`);
  if (end.kind === 'overdue') throw lost;
  const { failure, exitCode } = end.kind === 'exited' ? commandEnd(end.exit) : unstarted(command[0]!, end);
  const wasRemoved = await release(locked);
  if (failure !== undefined) throw new ExitError(exitCode, failure);
  if (wasRemoved) throw lost;
  return 0;
}

/** Resolves with whether somebody had removed the lock when the command ended. Never rejects. */
async function release({ session, held, wish }: LockedJob): Promise<boolean> {
  const { clock, out, uptimeMs } = session;
  const lastMs = uptimeMs() + releasePatienceMs;
  const interrupt = new AbortController();
  session.onInterrupt(() => interrupt.abort());
  for (let isRetry = false; ; isRetry = true) {
    try {
      // A retry also finds the lock gone if the first attempt has worked, or if it has expired since.
      return !(await held.unlock()) && !isRetry;
    } catch (error) {
      if (uptimeMs() >= lastMs || interrupt.signal.aborted) {
        out.complain(`Warning: the lock ${wish.name} could not be released, and will expire: ${messageOf(error)}`);
        return false;
      }
    }
    await sleep(clock, releaseRetryMs, interrupt.signal);
  }
}
