// Runs changes of the same key one at a time, so that each of them succeeds in the end. Changes of
// other keys do not wait for them.

export class KeyTurns {
  /** The end of the last change that has asked for each key. These promises never reject. */
  readonly #last = new Map<string, Promise<unknown>>();

  async run<T>(keys: readonly string[], change: () => Promise<T>): Promise<T> {
    const outcome = Promise.all(keys.map((key) => this.#last.get(key))).then(change);
    // The caller gets the error; the next change begins anyway.
    const ended = outcome.catch(() => {});
    for (const key of keys) this.#last.set(key, ended);
    await ended;
    for (const key of keys) if (this.#last.get(key) === ended) this.#last.delete(key);
    return outcome;
  }
}
