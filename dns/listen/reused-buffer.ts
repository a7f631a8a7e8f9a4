// One piece of memory for one message after another. Making a Buffer of the right length costs about
// as much as parsing a query, so the views of the usual lengths are kept once they have been used.

/** Queries, and responses that are not fragmented (DNS Flag Day 2020). */
const keptOctetsMax = 1232;

export class ReusedBuffer {
  readonly #memory: Buffer;
  readonly #views: (Buffer | undefined)[] = Array.from({ length: keptOctetsMax + 1 });

  constructor(memory: Buffer) {
    this.#memory = memory;
  }

  /** The first `octets` of the memory, with whatever they contain. */
  readonly take = (octets: number): Buffer => {
    if (octets > keptOctetsMax) return this.#memory.subarray(0, octets);
    this.#views[octets] ??= this.#memory.subarray(0, octets);
    return this.#views[octets];
  };
}
