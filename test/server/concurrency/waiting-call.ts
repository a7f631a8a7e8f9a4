// A blocking call on a node: its outcome, if there is one yet, and a way to cancel it as its
// transport would.

import type { Call, MaybePromise } from '../../../common/wire/api/call.ts';

export class WaitingCall<T> {
  answer: T | undefined;
  error: Error | undefined;
  #cancelled = false;
  readonly #listeners: (() => void)[] = [];

  constructor(start: (call: Call) => MaybePromise<T>) {
    const isCancelled = (): boolean => this.#cancelled;
    const call: Call = {
      metadata: new Map(),
      timeoutMs: undefined,
      peer: 'test',
      get cancelled() {
        return isCancelled();
      },
      onCancel: (listener) => void this.#listeners.push(listener),
    };
    (async () => start(call))().then(
      (answer) => {
        this.answer = answer;
      },
      (error: Error) => {
        this.error = error;
      },
    );
  }

  /** `waiting`, `answered`, or the error's message. */
  get state(): string {
    if (this.answer !== undefined) return 'answered';
    return this.error?.message ?? 'waiting';
  }

  cancel(): void {
    this.#cancelled = true;
    for (const listener of this.#listeners) listener();
  }
}
