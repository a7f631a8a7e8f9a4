// Runs passes one after another for as long as one is wanted, and again after a pause if one fails.
// What a pass does is registrar.ts's business.

import { isDenied } from '../../common/client/is-denied.ts';
import type { Logger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { WrittenChanges } from './written-changes.ts';

const retryPauses = { minMs: 200, maxMs: 10_000 } as const;

export interface PassLoopOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** A pass that is wanted earlier waits until this is true and `want` is called again. */
  readonly isReady: () => boolean;
  /** Changes that come during a pass belong to the next one. */
  readonly pass: () => Promise<void>;
  readonly onFailure: () => void;
  /** Replaces the log line if the cluster refuses this user. */
  readonly onRefused?: (() => void) | undefined;
  readonly written: WrittenChanges;
}

export class PassLoop {
  readonly #options: PassLoopOptions;
  readonly #backoff: Backoff;
  /** A pass is needed but has not started. */
  #wanted = false;
  /** A loop is scheduled for the end of this turn. */
  #kicked = false;
  #running = false;
  #stopped = false;
  #retry: Timer | undefined;
  /** The last problem has been logged, and its end has not. */
  #failing = false;
  #refusal: string | undefined;
  readonly #idleListeners = new Set<() => void>();

  constructor(options: PassLoopOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ ...retryPauses, random: options.random });
  }

  want(): void {
    this.#wanted = true;
    this.#options.written.asked();
    if (this.#kicked || this.#running || this.#stopped) return;
    this.#kicked = true;
    this.#options.clock.atTurnEnd(() => {
      this.#kicked = false;
      void this.#loop();
    });
  }

  /** The next failure is followed by the shortest pause. */
  resetPauses(): void {
    this.#backoff.reset();
  }

  /** Resolves when a pass has succeeded and no other is wanted. */
  idle(): Promise<void> {
    if (this.#isIdle()) return Promise.resolve();
    return new Promise((resolve) => this.#idleListeners.add(resolve));
  }

  /** Logs only the first of several problems in a row. */
  trouble(message: string, error: unknown): void {
    const { log, onRefused } = this.#options;
    const isRefusal = isDenied(error) || (error instanceof Error && isDenied(error.cause));
    this.#refusal = isRefusal ? messageOf(error) : undefined;
    if (isRefusal && onRefused !== undefined) onRefused();
    else if (!this.#failing) log.warn(message, { error: messageOf(error) });
    this.#failing = true;
  }

  /** The present problem, if it is that the cluster refuses this user. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** The pass in progress continues. */
  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
  }

  #isIdle(): boolean {
    return !this.#wanted && !this.#running && this.#retry === undefined && this.#options.isReady();
  }

  async #loop(): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    const { isReady, pass, written } = this.#options;
    while (this.#wanted && isReady() && !this.#stopped) {
      this.#wanted = false;
      this.#retry?.cancel();
      this.#retry = undefined;
      const finish = written.begin();
      const failure = await pass().catch((error: unknown) => error);
      finish(failure === undefined);
      if (failure === undefined) this.#succeeded();
      else this.#failed(failure);
    }
    this.#running = false;
    if (!this.#isIdle()) return;
    for (const listener of this.#idleListeners) listener();
    this.#idleListeners.clear();
  }

  #succeeded(): void {
    this.#backoff.reset();
    if (this.#failing) this.#options.log.info('registration is working again');
    this.#failing = false;
    this.#refusal = undefined;
  }

  #failed(failure: unknown): void {
    const { clock, onFailure } = this.#options;
    this.trouble('registration failed; retrying', failure);
    onFailure();
    if (this.#stopped) return;
    this.#retry = clock.after(this.#backoff.nextMs(), () => {
      this.#retry = undefined;
      this.want();
    });
  }
}
