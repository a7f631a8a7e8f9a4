// How a verb fails: a message for stderr and etcdctl's exit code (etcdctl/README.md, "Exit codes"),
// because scripts depend on it.

import { isDenied } from '../common/client/is-denied.ts';
import { messageOf } from '../common/runtime/error-text.ts';

export const exitCodes = {
  error: 1,
  badConnection: 2,
  /** Standard input is invalid. */
  invalidInput: 3,
  /** A valid flag with an unsupported value. */
  badFeature: 4,
  interrupted: 5,
  io: 6,
  /** Nothing was found wrong, but not everything could be checked (EX_UNAVAILABLE of sysexits.h). */
  unverified: 69,
  /** `lock` gave up waiting for another holder, and did not run its command. */
  lockHeld: 73,
  /** `lock NAME -- COMMAND` lost the lock while the command ran (EX_TEMPFAIL of sysexits.h). */
  lockLost: 75,
  badArgs: 128,
} as const;

export class ExitError extends Error {
  override readonly name = 'ExitError';
  readonly exitCode: number;

  constructor(exitCode: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.exitCode = exitCode;
  }
}

/** The cluster of another datacenter has failed, so the settings of this command are not the cause. */
export class RemoteError extends ExitError {}

/** With --detailed-exit-code, 2 means differences, so no error has that code, not even a mistyped command. */
export function failureCode(argv: readonly string[], exitCode: number): number {
  return argv.some((word) => /^--?detailed-exit-code(?:$|=[^0fF])/.test(word)) ? exitCodes.error : exitCode;
}

export function failure(message: string): ExitError {
  return new ExitError(exitCodes.error, message);
}

export function badArgs(message: string): ExitError {
  return new ExitError(exitCodes.badArgs, message);
}

/** Awaits a call and turns its error into an ExitError with this code. */
export async function orExit<T>(call: Promise<T> | T, exitCode: number = exitCodes.error, prefix = ''): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ExitError) throw error;
    const message = messageOf(error);
    throw new ExitError(exitCode, prefix === '' ? message : `${prefix} (${message})`, { cause: error });
  }
}

/** Undefined if the cluster does not allow this user the work, which has gone through `orExit`. */
export function ifAllowed<T>(work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: Error) => (isDenied(error.cause) ? undefined : Promise.reject(error)));
}

/** Nothing at the address can read the registry for commands. */
export class NoAgent extends ExitError {
  constructor(message: string, options?: ErrorOptions) {
    super(exitCodes.error, message, options);
  }
}
