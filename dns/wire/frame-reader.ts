// Splits a TCP stream into DNS messages: two octets of length, then the message (RFC 1035 section
// 4.2.2). It holds at most one incomplete message, in a buffer of exactly its length, so a slow
// sender causes no more memory use than it announced, and no repeated copying.

export class FrameReader {
  /** The length of the current frame, which is read first. */
  #length = 0;
  #prefixOctets = 0;
  #message: Buffer | undefined;
  #filled = 0;

  /** Whether a message has started and is incomplete. */
  get isPartial(): boolean {
    return this.#prefixOctets > 0;
  }

  /**
   * Processes the next octets of the stream and passes on each completed message, which is valid
   * only during the call. Stops early if `onMessage` returns false. Returns the number of octets
   * processed.
   */
  push(chunk: Buffer, onMessage: (message: Buffer) => boolean): number {
    let at = 0;
    while (at < chunk.length) {
      if (this.#prefixOctets < 2) {
        this.#length = (this.#length << 8) | chunk[at++]!;
        this.#prefixOctets++;
        if (this.#prefixOctets < 2 || this.#length > 0) continue;
      }
      const end = at + this.#length - this.#filled;
      if (end <= chunk.length) {
        const rest = chunk.subarray(at, end);
        const message = this.#message === undefined ? rest : this.#append(rest);
        at = end;
        this.#reset();
        if (!onMessage(message)) return at;
        continue;
      }
      this.#message ??= Buffer.allocUnsafe(this.#length);
      this.#append(chunk.subarray(at));
      return chunk.length;
    }
    return at;
  }

  #append(octets: Buffer): Buffer {
    const message = this.#message!;
    octets.copy(message, this.#filled);
    this.#filled += octets.length;
    return message;
  }

  #reset(): void {
    this.#length = 0;
    this.#prefixOctets = 0;
    this.#message = undefined;
    this.#filled = 0;
  }
}
