// The topics that a catalog has completely, by their keys (subscriptions.ts). It outlasts the feed
// that has read them, and is saved with the catalog. Pure.

import { keyOfTopic } from './subscriptions.ts';

export const wholeKey = keyOfTopic('everything');

export class Coverage {
  /** Increases when the set of services changes. */
  version = 0;
  #keys: ReadonlySet<string> = new Set();

  get isWhole(): boolean {
    return this.#keys.has(wholeKey);
  }

  /** The labels of the services, unless it is whole. */
  get labels(): readonly string[] {
    return [...this.#keys].filter((key) => !key.startsWith(':'));
  }

  has(key: string): boolean {
    return this.#keys.has(wholeKey) || this.#keys.has(key);
  }

  set(keys: Iterable<string>): void {
    const before = String([this.isWhole, this.labels]);
    this.#keys = new Set(keys);
    if (String([this.isWhole, this.labels]) !== before) this.version++;
  }

  /** A snapshot with these topics is being taken in. Meanwhile, only what both have is complete. */
  narrow(keys: readonly string[]): void {
    if (!keys.includes(wholeKey)) this.set(keys.filter((key) => this.has(key)));
  }
}
