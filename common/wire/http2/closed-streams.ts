// Remembers how the latest streams ended. If we reset a stream, frames for it may still arrive and
// are ignored; if the peer ended it, further frames are an error (RFC 9113 section 5.1). Closing a
// stream only writes here; only error paths read.

/** Number of streams to remember, once we have reset one. */
const rememberedStreamsMax = 1024;
/**
 * Until then, this only decides which error a faulty peer gets. V8 keeps so small an array in its own heap.
 */
const rememberedStreamsMin = 16;

export class ClosedStreams {
  /** Each element is id * 2, plus 1 if we reset the stream. */
  #ring = new Uint32Array(rememberedStreamsMin);
  #next = 0;
  /**
   * Largest id of a reset stream that is no longer remembered: up to this id, the answer is
   * unknown.
   */
  #forgottenReset = 0;

  add(id: number, resetByUs: boolean): void {
    if (resetByUs && this.#ring.length < rememberedStreamsMax) this.#grow();
    const forgotten = this.#ring[this.#next]!;
    if ((forgotten & 1) === 1 && forgotten >>> 1 > this.#forgottenReset) this.#forgottenReset = forgotten >>> 1;
    this.#ring[this.#next] = id * 2 + (resetByUs ? 1 : 0);
    this.#next = (this.#next + 1) % this.#ring.length;
  }

  #grow(): void {
    const ring = new Uint32Array(rememberedStreamsMax);
    ring.set(this.#ring);
    this.#next = this.#ring.length;
    this.#ring = ring;
  }

  /**
   * Whether frames may have been in transit when we reset the stream. If unknown, returns true,
   * which only ignores them.
   */
  mayBeLate(id: number): boolean {
    if (this.#ring.includes(id * 2 + 1)) return true;
    return id <= this.#forgottenReset && !this.#ring.includes(id * 2);
  }

  /**
   * Whether the peer ended or reset the stream; false if it was never used, or is no longer
   * remembered.
   */
  wasEnded(id: number): boolean {
    return this.#ring.includes(id * 2);
  }
}
