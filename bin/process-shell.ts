// The process around a command: environment, standard streams, signals and exit codes. 0 means
// success, 1 failure, 2 wrong usage or configuration. A second signal exits immediately with 128
// plus its number, the convention of shells.

import { writeFileSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { nameThisProcess } from '../common/linux/processes.ts';
import { printableText } from '../common/printable-text.ts';
import { attempt } from '../common/runtime/attempt.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { maskUrls } from '../common/runtime/mask-urls.ts';
import type { Random } from '../common/runtime/random.ts';
import { StartError, type StopSignal, UsageError } from '../common/runtime/role.ts';

export interface RunContext {
  readonly shell: ProcessShell;
  readonly clock: Clock;
  readonly random: Random;
}

export interface ProcessShell {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Writes to stdout; returns the exit code of a command that only prints. */
  print(text: string): number;
  /** Calls the listener for each SIGTERM and SIGINT. */
  onStopSignal(listener: (signal: StopSignal) => void): void;
  onReloadSignal(listener: () => void): void;
  /** Exits immediately. */
  exit(code: number): void;
}

let isOutputCut = false;
let endsWithReader = true;
let onOutputError = (_error: Error): void => {};

export const processShell: ProcessShell = {
  env: process.env,
  print(text) {
    writeOutput(text);
    return isOutputCut ? 1 : 0;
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
  nameThisProcess(name);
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
 * Ends the process on uncaught errors: continuing in an unknown state is worse. Output that cannot be
 * written whole is a failure, unless the reader has left (`rollcall get … | head`). Both end a
 * command that prints, but not one that serves, whose log is then read by nobody. See also `outliveReader`.
 */
export function installFatalHandlers(command: string, { serves }: { readonly serves: boolean }): void {
  const die = (error: unknown): void => {
    complain(failureOf(error, command).text);
    process.exit(1);
  };
  process.on('uncaughtException', die);
  process.on('unhandledRejection', die);
  process.stderr.on('error', () => {});
  const fail = ({ code, message }: NodeJS.ErrnoException): void => {
    if (code !== 'EPIPE' && !isOutputCut) complain(`${command}: cannot write the output: ${message}`);
    isOutputCut ||= code !== 'EPIPE';
    if (!serves && (isOutputCut || endsWithReader)) process.exit(isOutputCut ? 1 : undefined);
  };
  process.stdout.on('error', fail);
  onOutputError = fail;
}

/** Lets the command finish its work, and keep its exit code, when the reader of its output has left. */
export function outliveReader(): void {
  endsWithReader = false;
}

/** Writes to stdout. For a file, Node.js ignores a short write, which is how a disk reports that it has just filled up. */
export function writeOutput(chunk: string | Uint8Array): void {
  if ((process.stdout as Writable) instanceof Socket) return void process.stdout.write(chunk);
  try {
    writeFileSync(1, chunk);
  } catch (error) {
    onOutputError(error as Error);
  }
}
