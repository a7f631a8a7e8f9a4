// A first-in, first-out queue whose cost does not depend on its length. Array.shift moves the
// remaining items each time, and push(...items) puts every item on the stack, which overflows when
// a long log is replayed.

export class Fifo<T> {
  #items: T[] = [];
  /**
   * Taken items that are still at the front of the array. They are removed once they make up half
   * of it.
   */
  #taken = 0;

  get length(): number {
    return this.#items.length - this.#taken;
  }

  get first(): T | undefined {
    return this.#items[this.#taken];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  pushAll(items: readonly T[]): void {
    for (const item of items) this.#items.push(item);
  }

  some(test: (item: T) => boolean): boolean {
    return this.#items.some((item, at) => at >= this.#taken && test(item));
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined;
    const item = this.#items[this.#taken++];
    if (this.#taken * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#taken);
      this.#taken = 0;
    }
    return item;
  }
}
