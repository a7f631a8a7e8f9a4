// Terms of one copy between which no other copy has led. A copy that is too slow to renew its lease
// succeeds itself, so its work lasts for the reign, and only its writes wait for the next term.

export class Reign {
  /** The revision of its latest election. */
  latest: number;
  /** `SyncKeys.reads` at its beginning. */
  readonly reads: number;
  isOver = false;
  #isInOffice = true;
  #waiting: (() => void)[] = [];

  constructor(revision: number, reads: number) {
    this.reads = reads;
    this.latest = revision;
  }

  get isInOffice(): boolean {
    return this.#isInOffice && !this.isOver;
  }

  /** Resolves with the revision of the election as soon as there is a term. Rejects when the reign is over. */
  async term(): Promise<number> {
    while (!this.#isInOffice && !this.isOver) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (this.isOver) throw new Error('this copy is no longer the leader');
    return this.latest;
  }

  suspend(): void {
    this.#isInOffice = false;
  }

  resume(revision: number): void {
    [this.latest, this.#isInOffice] = [revision, true];
    this.#wake();
  }

  end(): void {
    this.isOver = true;
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
