// Adapter: finds the processes that a command has started, by an environment variable that the
// command received and passed on. Unlike the process tree, this also finds processes whose parent
// has ended. Unlike a separate process group, it leaves the command on the user's terminal. Works
// on Linux only; on other systems nothing is found.

import { attempt } from '../runtime/attempt.ts';
import { environmentOf, processIds } from './processes.ts';

export interface Mark {
  readonly name: string;
  /** Any, if it is missing. */
  readonly value?: string;
}

export interface MarkedProcess {
  readonly pid: number;
  /** `NAME=VALUE` of each variable, as at its start. */
  readonly environment: readonly string[];
}

/** All processes that have the variable in their environment, except those of other users. */
export function markedProcesses({ name, value }: Mark): readonly MarkedProcess[] {
  const isMark = (entry: string): boolean =>
    value === undefined ? entry.startsWith(`${name}=`) : entry === `${name}=${value}`;
  return processIds().flatMap((pid) => {
    const environment = attempt(() => environmentOf(pid)) ?? [];
    return environment.some(isMark) ? { pid, environment } : [];
  });
}

/**
 * Sends the signal to every process that has the variable (0 sends none). Returns the number of
 * processes.
 */
export function signalMarked(mark: Mark, signal: NodeJS.Signals | 0): number {
  let signalled = 0;
  for (const { pid } of markedProcesses(mark)) {
    // The process may have ended.
    if (attempt(() => process.kill(pid, signal))) signalled++;
  }
  return signalled;
}
