// Follows one of Consul's lists with blocking queries, and retries by itself.

import type { ConsulAnswer, ConsulApi } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';

/** A change of the token's rights wakes no query, and is noticed after this time. */
const waitMs = 20_000;
const pauseMsMin = 5;
/** The pause after an answer grows with its size, so that a busy catalog does not keep Consul's leader busy. */
const charsPerPauseMs = 20_000;
export const retryPauses = { minMs: 200, maxMs: 5_000 } as const;

export interface WatchedListOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly path: string;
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
  readonly #task: Task;
  /** The index of the last answer; 0 if changes may have been missed. */
  #index = 0;

  constructor(options: WatchedListOptions) {
    this.#options = options;
    const name = `read ${options.path} of Consul`;
    this.#task = new Task(options, { name, retry: retryPauses, isReported: () => true, run: () => this.#read() });
    void this.#task.runNow();
  }

  close(): void {
    void this.#task.stop();
  }

  /** Resolves with the pause before the next query. */
  async #read(): Promise<number> {
    const { api, clock, onAnswer, path } = this.#options;
    const [index, { signal }] = [this.#index, this.#task];
    const askedMs = clock.monotonicMs();
    try {
      const answer = await api.request({ path, signal, after: index === 0 ? undefined : { index, waitMs } });
      signal.throwIfAborted();
      onAnswer(answer, answer.index !== index);
      this.isLoaded = true;
      this.#setTrouble(undefined, index === 0);
      // A restore ends the wait with the old answer. The index is lower then, so the next query must not wait.
      const isCutShort = answer.index === index && clock.monotonicMs() < askedMs + waitMs;
      this.#index = isCutShort ? 0 : Math.max(1, answer.index);
      return Math.max(pauseMsMin, answer.chars / charsPerPauseMs);
    } catch (error) {
      this.#index = 0;
      if (!signal.aborted) this.#setTrouble(`cannot read ${path} of Consul: ${messageOf(error)}`, false);
      throw error;
    }
  }

  #setTrouble(trouble: string | undefined, isFirst: boolean): void {
    const hasChanged = isFirst || trouble !== this.trouble;
    this.trouble = trouble;
    if (hasChanged) this.#options.onState();
  }
}
