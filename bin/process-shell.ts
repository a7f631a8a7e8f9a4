// The process around a command: environment, standard streams, signals and exit codes. 0 means
// success, 1 failure, 2 wrong usage or configuration. A second signal exits immediately with 128
// plus its number, the convention of shells.

import { writeFileSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { printableText } from '../common/printable-text.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { maskUrls } from '../common/runtime/mask-urls.ts';
import { StartError, type StopSignal, UsageError } from '../common/runtime/role.ts';

export interface ProcessShell {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Writes to stdout; returns 0, the exit code of a command that only prints. */
  print(text: string): 0;
  /** Calls the listener for each SIGTERM and SIGINT. */
  onStopSignal(listener: (signal: StopSignal) => void): void;
  onReloadSignal(listener: () => void): void;
  /** Exits immediately. */
  exit(code: number): void;
}

export const processShell: ProcessShell = {
  env: process.env,
  print(text) {
    process.stdout.write(text);
    return 0;
  },
  onStopSignal(listener) {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => listener(signal));
  },
  onReloadSignal(listener) {
    process.on('SIGHUP', listener);
  },
  exit(code) {
    process.exit(code);
  },
};

/**
 * Sets the name that `ps`, `top` and `ss` show on Linux (proc(5)), where Node.js has `MainThread`.
 * `process.title` would replace the command line as well.
 */
export function nameProcess(name: string): void {
  // Without /proc, nobody can read the name either.
  if (process.platform === 'linux') attempt(() => writeFileSync('/proc/self/comm', name));
}

export function signalExitCode(signal: StopSignal): number {
  return 128 + constants.signals[signal];
}

/**
 * The message on stderr and the exit code for a thrown error. Unexpected errors include a stack
 * trace.
 */
export function failureOf(error: unknown, command: string): { readonly text: string; readonly exitCode: number } {
  if (error instanceof UsageError) {
    return { text: `${command}: ${error.message} (see "${command} --help")`, exitCode: 2 };
  }
  if (error instanceof StartError) return { text: `${command}: ${error.message}`, exitCode: 1 };
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { text: `${command}: unexpected error: ${text}`, exitCode: 1 };
}

/** Writes to stderr without buffering, because the process is about to exit. */
export function complain(text: string): void {
  // If stderr is closed, the exit code still reports the failure.
  attempt(() => writeSync(2, `${printableText(maskUrls(text))}\n`));
}

/**
 * Ends the process on uncaught errors: continuing in an unknown state is worse. A closed stdout is
 * not an error: it ends a command that prints (`rollcall get … | head`), but not one that serves,
 * whose log is then read by nobody.
 */
export function installFatalHandlers(command: string, { serves }: { readonly serves: boolean }): void {
  const die = (error: unknown): void => {
    complain(failureOf(error, command).text);
    process.exit(1);
  };
  process.on('uncaughtException', die);
  process.on('unhandledRejection', die);
  process.stderr.on('error', () => {});
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (serves) return;
    if (error.code === 'EPIPE') process.exit(0);
    die(error);
  });
}
