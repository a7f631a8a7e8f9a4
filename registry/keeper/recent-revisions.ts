// Remembers which revision the keeper had seen at which time, to the second. So it can tell what
// was registered long before an agent went silent, without trusting the clock of any other host.

const samplesMax = 600;

export class RecentRevisions {
  /** The last revision of each second in which there was one, oldest first. */
  readonly #samples: { readonly second: number; readonly revision: number }[] = [];

  /** Times are those of a monotonic clock. */
  add(atMs: number, revision: number): void {
    const second = Math.ceil(atMs / 1000);
    if (this.#samples.at(-1)?.second === second) this.#samples.pop();
    this.#samples.push({ second, revision });
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }

  /** The latest revision that is known to be no younger than `atMs`; 0 if none is. */
  at(atMs: number): number {
    return this.#samples.findLast(({ second }) => second * 1000 <= atMs)?.revision ?? 0;
  }
}
