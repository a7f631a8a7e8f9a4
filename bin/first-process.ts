// Special duties of process 1, the first process of a container. Processes whose parent has ended
// become its children, and stay in the process table as zombies until it waits for them. Node waits
// only for children that it has started and has no call for others, so waitpid(2) comes from the C
// library. And process 1 ignores signals that it does not handle. None of this runs if there is an
// init process (docker run --init).

import { constants } from 'node:os';
import { loadCLibrary } from '../common/linux/c-library.ts';
import { processTable } from '../common/linux/processes.ts';

/** Delay between SIGCHLD and reading the process table, and between two readings. */
const lookAfterMs = 200;
/** WNOHANG, which is the same on every system that Node supports. */
const withoutWaiting = 1;

type WaitPid = (pid: number, status: null, options: number) => number;

/** Call this at the start; it does nothing unless this is process 1. */
export async function prepareFirstProcess(complain: (line: string) => void): Promise<void> {
  if (process.pid !== 1) return;
  endBySignals();
  await reapOrphans(complain);
}

/** Makes unhandled signals end the process, as they do for every other process. */
function endBySignals(): void {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}

async function reapOrphans(complain: (line: string) => void): Promise<void> {
  const waitPid = (await loadCLibrary())?.call<WaitPid>('int waitpid(int, void *, int)');
  if (waitPid === undefined) return complain('rollcall: cannot reap zombie processes: use an init (docker run --init)');
  let suspects: ReadonlySet<string> = new Set();
  let willLook = false;
  const look = (): void => {
    willLook = false;
    const zombies = zombieChildren();
    // Node has waited for its own children before the second reading. If we took the exit code of
    // one of them, its `exit` event would never be emitted.
    for (const zombie of zombies) if (suspects.has(zombie)) waitPid(Number.parseInt(zombie, 10), null, withoutWaiting);
    suspects = new Set(zombies.filter((zombie) => !suspects.has(zombie)));
    if (suspects.size > 0) lookSoon();
  };
  const lookSoon = (): void => {
    if (!willLook) setTimeout(look, lookAfterMs).unref();
    willLook = true;
  };
  process.on('SIGCHLD', lookSoon);
  lookSoon();
}

/** Zombie children as `PID:START`, which also distinguishes two processes that had the same PID. */
function zombieChildren(): string[] {
  return processTable()
    .filter(({ isZombie, parent }) => isZombie && parent === 1)
    .map(({ pid, start }) => `${pid}:${start}`);
}
