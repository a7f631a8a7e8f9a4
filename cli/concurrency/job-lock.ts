// A lock as the verb `lock` uses it, whichever kind it is: etcd's (etcd-lock.ts) or Consul's (consul-lock.ts).

import { formatDuration } from '../../common/runtime/units.ts';
import { ExitError, exitCodes } from '../exit-error.ts';

export interface LockWish {
  readonly name: string;
  readonly ttlSeconds: number;
  /** How long to wait for another holder. It may be 0, or infinite. */
  readonly waitMs: number;
  /** For how long after it was acquired nobody else gets the lock, whatever becomes of this process. */
  readonly holdMs: number;
  /** How long the job may take to stop. */
  readonly graceMs: number;
}

/** A lock that has been acquired. */
export interface JobLock {
  /** The variables for the command. */
  readonly variables: Readonly<Record<string, string>>;
  /** One of them, whose value is unique. It identifies the processes of the command. */
  readonly mark: { readonly name: string; readonly value: string };
  /** Until then, in `session.uptimeMs`, nobody else can have the lock. It moves with each renewal, and at a loss. */
  safeUntilMs(): number;
  /** Sets the listener for changes of `safeUntilMs`. */
  onChange(listener: () => void): void;
  /** Prints the key, and resolves at the first SIGINT or SIGTERM. Rejects if the lock is lost before. */
  holdUntilInterrupt(): Promise<void>;
  /** Releases the lock, or leaves it to the rest of its hold. Resolves with whether it was still held. It may be retried. */
  unlock(): Promise<boolean>;
  /** Never rejects. */
  close(): Promise<void>;
}

export function heldByOther({ name, waitMs }: LockWish): ExitError {
  const after = waitMs === 0 ? '' : ` after ${formatDuration(waitMs)}`;
  return new ExitError(exitCodes.lockHeld, `the lock ${name} is${after && ' still'} held by somebody else${after}`);
}
