// Data that a view asks for by itself, such as the details of a service. What is known stays until
// the answer to the next question has arrived, so that nothing flickers.

import { type Signal, signal } from '@preact/signals';
import { askJson, Refused } from './server.ts';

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

  /** An empty path asks for nothing. Asking the same again brings the latest state. */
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
    const before = this.state.value.path === path ? this.state.value.data : undefined;
    let next: Loaded<T>;
    try {
      next = { path, data: await askJson<T>(path, own.signal), problem: '' };
    } catch (error) {
      const [isRefused, problem] = [error instanceof Refused, error instanceof Error ? error.message : String(error)];
      next = { path, data: isRefused ? undefined : before, problem, isRefused };
    }
    if (own.signal.aborted) return;
    this.#request = undefined;
    this.state.value = next;
    if (this.#isAgain) void this.#ask(path);
  }
}
