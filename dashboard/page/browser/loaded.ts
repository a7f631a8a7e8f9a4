// Data that a view asks for by itself, such as the details of a service. What is known stays until
// the next answer has arrived, so that nothing flickers.

import { type Signal, signal } from '@preact/signals';
import { askJson, Declined, problemText, Refused } from './server.ts';

/** The server answers null while it is still reading. */
const askAgainMs = 500;

/** Without `data` and `problem`, it is loading. With both, `data` is stale. */
export interface Loaded<T> {
  /** The question to which `data` belongs. */
  readonly path: string;
  readonly data: T | undefined;
  readonly problem: string;
  /** The person may not see it, so there is no `data`. */
  readonly isRefused?: boolean;
}

export class Loader<T> {
  readonly state: Signal<Loaded<T>> = signal({ path: '', data: undefined, problem: '' });
  #request: AbortController | undefined;
  #wanted = '';
  #isAgain = false;

  /** An empty path asks for nothing. Asking the same again brings the latest state. It reads no signal, so an effect may call it. */
  load(path: string): void {
    if (path === this.#wanted && this.#request !== undefined) {
      // One request at a time: a service that changes often must not start many.
      this.#isAgain = true;
      return;
    }
    this.#request?.abort();
    this.#request = undefined;
    this.#wanted = path;
    if (path === '') this.state.value = { path, data: undefined, problem: '' };
    else void this.#ask(path);
  }

  reload(): void {
    this.load(this.#wanted);
  }

  async #ask(path: string): Promise<void> {
    const own = new AbortController();
    this.#request = own;
    this.#isAgain = false;
    let next: Loaded<T>;
    try {
      let data = await askJson<T | null>(path, own.signal);
      while (data === null) {
        await new Promise((resolve) => setTimeout(resolve, askAgainMs));
        data = await askJson<T | null>(path, own.signal);
      }
      next = { path, data, problem: '' };
    } catch (error) {
      const [isRefused, before] = [error instanceof Refused, this.state.peek()];
      // An answer such as "not registered" replaces what was known.
      const isKept = before.path === path && !isRefused && !(error instanceof Declined);
      next = { path, data: isKept ? before.data : undefined, problem: problemText(error), isRefused };
    }
    if (own.signal.aborted) return;
    this.#request = undefined;
    this.state.value = next;
    if (this.#isAgain) void this.#ask(path);
  }
}
