// What a role must close, in the opposite order of opening: when it stops, or its start fails.

export class Closers {
  readonly #closers: (() => unknown)[] = [];

  add(close: () => unknown): void {
    this.#closers.push(close);
  }

  /** Returns the same part. */
  own<Part extends { close(): unknown } | undefined>(part: Part): Part {
    this.add(() => part?.close());
    return part;
  }

  /** Waits for each before it calls the next. */
  async close(): Promise<void> {
    for (let close = this.#closers.pop(); close !== undefined; close = this.#closers.pop()) await close();
  }
}
