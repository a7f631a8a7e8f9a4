// A limit for held bytes, with the current amount. A budget may be part of a larger one, which must
// have room too. As in fair-share.ts, a part gets more only while it holds less than what is left of
// the whole, so the largest part is refused first.

export class ByteBudget {
  readonly bytesMax: number;
  used = 0;
  readonly #whole: ByteBudget | undefined;

  constructor(bytesMax: number, whole?: ByteBudget) {
    this.bytesMax = bytesMax;
    this.#whole = whole;
  }

  /** Returns false if there is no room; then nothing has been taken. */
  take(bytes: number): boolean {
    if (this.used + bytes > this.bytesMax) return false;
    if (this.#whole !== undefined && this.used > this.#whole.bytesMax - this.#whole.used - bytes) return false;
    this.force(bytes);
    return true;
  }

  /** Takes the bytes even if there is no room. */
  force(bytes: number): void {
    this.used += bytes;
    this.#whole?.force(bytes);
  }

  give(bytes: number): void {
    this.used -= bytes;
    this.#whole?.give(bytes);
  }

  get isExceeded(): boolean {
    return this.used > this.bytesMax;
  }
}
