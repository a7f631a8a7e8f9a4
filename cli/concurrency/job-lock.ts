// A lock as the verb `lock` uses it, whichever kind it is: etcd's (etcd-lock.ts) or Consul's (consul-lock.ts).

import { formatDuration } from '../../common/runtime/units.ts';
import { ExitError, exitCodes } from '../exit-error.ts';

export interface LockWish {
  readonly name: string;
  readonly ttlSeconds: number;
  /** How long to wait for another holder. It may be 0, or infinite. */
  readonly waitMs: number;
}

/** A lock that has been acquired. */
export interface JobLock {
  /** The variables for the command. */
  readonly variables: Readonly<Record<string, string>>;
  /** One of them, whose value is unique. It identifies the processes of the command. */
  readonly mark: { readonly name: string; readonly value: string };
  /** Resolves when another client may have the lock. */
  readonly lost: Promise<void>;
  /** The same at this moment: after this process was stopped, it is right before any timer has fired. */
  isLost(): boolean;
  /** Prints the key, and resolves at the first SIGINT or SIGTERM. Rejects if the lock is lost before. */
  holdUntilInterrupt(): Promise<void>;
  /** Resolves with whether the lock was still held. */
  unlock(): Promise<boolean>;
  /** Like `unlock`, but nobody gets the lock for this time. That needs no running process. It may be retried. */
  unlockAfter(ms: number): Promise<boolean>;
  /** Never rejects. */
  close(): Promise<void>;
}

export function heldByOther({ name, waitMs }: LockWish): ExitError {
  const after = waitMs === 0 ? '' : ` after ${formatDuration(waitMs)}`;
  return new ExitError(exitCodes.lockHeld, `the lock ${name} is${after && ' still'} held by somebody else${after}`);
}
