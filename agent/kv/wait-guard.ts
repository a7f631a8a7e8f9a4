// Ends the waits for keys and sessions when the host cannot confirm its view. The holder of a lock
// learns of its loss only through such a wait. DESIGN.md has the times, and why they are safe.

import type { ViewAge } from '../../common/client/watch/view-age.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { WatchBehindError } from './kv-changes.ts';
import { isOutage, patienceMs, type StoreContact } from './store-contact.ts';

/**
 * How old the view of a wait may get before it is confirmed. The host's keepalives show often enough that
 * the view of plain keys is current, so those waits cost the cluster nothing.
 */
const confirmAfterMs = { locked: 1_000, plain: 7_000 } as const;
const retryMs = 250;

export interface GuardedWait {
  /** Its client knows of a lock or a session. */
  readonly isLocked: boolean;
  /** With an error if the host is cut off. Without one, the wait must read again. */
  readonly end: (error?: unknown) => void;
}

export interface WaitGuardOptions {
  readonly clock: Clock;
  readonly age: ViewAge;
  readonly contact: Pick<StoreContact, 'isCutOff'>;
}

export class WaitGuard {
  readonly #options: WaitGuardOptions;
  /** With the times at which they read their answers, the oldest first. */
  readonly #locked = new Map<GuardedWait, number>();
  readonly #plain = new Map<GuardedWait, number>();
  /** Runs until a confirmation may be due, or until the next attempt. */
  #timer: Timer | undefined;
  #isConfirming = false;

  constructor(options: WaitGuardOptions) {
    this.#options = options;
  }

  /** Call this when the wait has read its answer, and the result when it is over. */
  add(wait: GuardedWait): () => void {
    const waits = wait.isLocked ? this.#locked : this.#plain;
    waits.set(wait, this.#options.clock.monotonicMs());
    if (waits.size === 1) this.#plan();
    return () => {
      waits.delete(wait);
      if (this.#locked.size + this.#plain.size === 0) this.#plan();
    };
  }

  /** Repeats a read or a renewal until the host is cut off, because some give up a lock at the first error. */
  async patiently<T>(read: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { clock, contact } = this.#options;
    const untilMs = clock.monotonicMs() + patienceMs;
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!isOutage(error) || contact.isCutOff || signal.aborted || clock.monotonicMs() >= untilMs) throw error;
      }
      await sleep(clock, retryMs, signal);
    }
  }

  #plan(pauseMs = 0): void {
    if (this.#isConfirming) return;
    const { clock } = this.#options;
    const leftMs = (): number => Math.min(this.#dueMs(true), this.#dueMs(false)) - clock.monotonicMs();
    this.#timer?.cancel();
    this.#timer = Number.isFinite(leftMs())
      ? clock.after(Math.max(pauseMs, leftMs()), () => (leftMs() > 0 ? this.#plan() : void this.#confirm()))
      : undefined;
  }

  /** A lock relies only on confirmations, because a member that answers keepalives may still be stuck. */
  #dueMs(isLocked: boolean): number {
    const { age } = this.#options;
    const [oldestMs = Number.POSITIVE_INFINITY] = (isLocked ? this.#locked : this.#plain).values();
    return isLocked
      ? Math.max(oldestMs, age.confirmedAtMs) + confirmAfterMs.locked
      : Math.max(oldestMs, age.currentAtMs) + confirmAfterMs.plain;
  }

  async #confirm(): Promise<void> {
    const { age, clock, contact } = this.#options;
    this.#isConfirming = true;
    try {
      await age.confirm();
    } catch (error) {
      const isBehind = error instanceof WatchBehindError;
      const isDue = (isLocked: boolean): boolean => isBehind && this.#dueMs(isLocked) <= clock.monotonicMs();
      for (const waits of [this.#locked, this.#plain]) {
        if (!contact.isCutOff && !isDue(waits === this.#locked)) continue;
        for (const wait of [...waits.keys()]) wait.end(isBehind ? undefined : error);
        waits.clear();
      }
    }
    this.#isConfirming = false;
    this.#plan(retryMs);
  }
}
