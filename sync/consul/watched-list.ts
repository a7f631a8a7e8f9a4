// Follows one of Consul's lists with blocking queries, and retries by itself.

import type { ConsulAnswer, ConsulApi } from '../../common/consul/consul-api.ts';
import { createBackoff } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';

/** A change of the token's rights wakes no query, and is noticed after this time. */
const waitMs = 20_000;
const pauseMsMin = 5;
/** The pause after an answer grows with its size, so that a busy catalog does not keep Consul's leader busy. */
const charsPerPauseMs = 20_000;
export const retryPauses = { minMs: 200, maxMs: 5_000 } as const;

export interface WatchedListOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly path: string;
  readonly signal: AbortSignal;
  /** `isNew`: the index has changed, or changes may have been missed. If it throws, the read has failed. */
  readonly onAnswer: (answer: ConsulAnswer, isNew: boolean) => void;
  /** `isLoaded` or `trouble` may have changed. */
  readonly onState: () => void;
}

export class WatchedList {
  /** Why the last read has failed. */
  trouble: string | undefined;
  isLoaded = false;
  readonly #options: WatchedListOptions;

  constructor(options: WatchedListOptions) {
    this.#options = options;
    void this.#follow();
  }

  async #follow(): Promise<void> {
    const { api, clock, onAnswer, path, random, signal } = this.#options;
    const backoff = createBackoff({ ...retryPauses, random });
    let index = 0;
    while (!signal.aborted) {
      let pauseMs: number;
      try {
        const answer = await api.request({ path, signal, after: index === 0 ? undefined : { index, waitMs } });
        if (signal.aborted) return;
        onAnswer(answer, answer.index !== index);
        this.isLoaded = true;
        this.#setTrouble(undefined, index === 0);
        // After a restore, the index is lower, and the next query waits for one above that.
        index = Math.max(1, answer.index);
        pauseMs = Math.max(pauseMsMin, answer.chars / charsPerPauseMs);
        backoff.reset();
      } catch (error) {
        if (signal.aborted) return;
        this.#setTrouble(`cannot read ${path} of Consul: ${messageOf(error)}`, false);
        [index, pauseMs] = [0, backoff.nextMs()];
      }
      await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    }
  }

  #setTrouble(trouble: string | undefined, isFirst: boolean): void {
    const hasChanged = isFirst || trouble !== this.trouble;
    this.trouble = trouble;
    if (hasChanged) this.#options.onState();
  }
}
