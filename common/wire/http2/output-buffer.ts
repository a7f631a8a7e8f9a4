// Bytes to be written to the socket. Frames are written directly into chunks; everything from one
// event-loop turn is sent together. A chunk is used again only if the socket says that no write
// still reads it: new chunks for thousands of connections would cause a full collection every few seconds.

const chunkBytesMin = 2 * 1024;
const chunkBytesMax = 64 * 1024;
/** A turn with less output gives up a large chunk, which thousands of idle connections would keep. */
const quietBytes = 256;

/** Larger payloads are passed to the socket as they are instead of being copied. */
export const copyBytesMax = 8 * 1024;

const noChunk = Buffer.alloc(0);

export class OutputBuffer {
  /** The chunk in which `reserve` has made room. Valid until the next call of any method. */
  chunk: Buffer = noChunk;
  /** Bytes written but not taken yet. */
  bytes = 0;
  /** Whether nothing that was taken is needed any more. */
  isWritten = (): boolean => false;
  #start = 0;
  #end = 0;
  #chunkBytes = chunkBytesMin / 2;
  readonly #full: Buffer[] = [];

  /**
   * Makes room for exactly `length` bytes (at most chunkBytesMax) and returns their offset in
   * `chunk`.
   */
  reserve(length: number): number {
    if (this.bytes === 0 && this.isWritten()) this.#start = this.#end = 0;
    if (this.#end + length > this.chunk.length) this.#nextChunk(length);
    const offset = this.#end;
    this.#end += length;
    this.bytes += length;
    return offset;
  }

  /** Appends bytes that must not be modified afterwards. */
  append(source: Buffer): void {
    if (source.length > copyBytesMax) {
      this.#closeRun();
      this.#full.push(source);
      this.bytes += source.length;
      return;
    }
    const offset = this.reserve(source.length);
    const chunk = this.chunk;
    // Header blocks have only a few bytes: for those, a loop is faster than a native copy.
    if (source.length < 32) for (let index = 0; index < source.length; index++) chunk[offset + index] = source[index]!;
    else chunk.set(source, offset);
  }

  /** Returns the pending bytes as a list of buffers, and removes them; empty if there are none. */
  take(): Buffer[] {
    this.#closeRun();
    if (this.bytes > 0 && this.bytes < quietBytes) this.#shrink();
    this.bytes = 0;
    return this.#full.splice(0);
  }

  #shrink(): void {
    this.#chunkBytes = chunkBytesMin / 2;
    if (this.chunk.length <= chunkBytesMin) return;
    this.chunk = noChunk;
    this.#start = 0;
    this.#end = 0;
  }

  #closeRun(): void {
    if (this.#end === this.#start) return;
    this.#full.push(this.chunk.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }

  #nextChunk(length: number): void {
    this.#closeRun();
    this.#chunkBytes = Math.min(this.#chunkBytes * 2, chunkBytesMax);
    this.chunk = Buffer.allocUnsafeSlow(Math.max(length, this.#chunkBytes));
    this.#start = 0;
    this.#end = 0;
  }
}
