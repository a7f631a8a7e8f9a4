// Adapter: finds the processes that a command has started, by an environment variable that the
// command received and passed on. Unlike the process tree, this also finds processes whose parent
// has ended. Unlike a separate process group, it leaves the command on the user's terminal. Works
// on Linux only; on other systems nothing is found.

import { readFileSync } from 'node:fs';
import { attempt } from '../runtime/attempt.ts';
import { processIds } from './processes.ts';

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
  const mark = Buffer.from(value === undefined ? `\0${name}=` : `\0${name}=${value}\0`);
  const found: MarkedProcess[] = [];
  for (const pid of processIds()) {
    try {
      const environment = Buffer.concat([Buffer.of(0), readFileSync(`/proc/${pid}/environ`)]);
      if (environment.includes(mark)) found.push({ pid, environment: environment.toString().split('\0') });
    } catch {
      // The process has ended, or belongs to another user.
    }
  }
  return found;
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
