// How far the registrar has carried out what it was asked for, so that a client of the agent reads
// its own writes: it registers a service and finds it in the next answer, as with Consul.

export class WrittenChanges {
  /** Numbers of changes: asked for, and in the cluster. */
  #asked = 0;
  #done = 0;
  #revision = 0;
  /** The last pass failed, or there is no lease: nobody should wait. */
  #isStalled = true;
  readonly #waiting = new Set<() => void>();

  /** The store revision of the latest change; 0 before the first. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether changes are on their way to the cluster. */
  get isPending(): boolean {
    return !this.#isStalled && this.#done < this.#asked;
  }

  asked(): void {
    this.#asked++;
  }

  at(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
  }

  /** A pass begins. Call the returned function at its end. */
  begin(): (succeeded: boolean) => void {
    const included = this.#asked;
    this.#isStalled = false;
    return (succeeded) => {
      if (succeeded) this.#done = included;
      this.#isStalled = !succeeded;
      this.#tell();
    };
  }

  stalled(): void {
    this.#isStalled = true;
    this.#tell();
  }

  /** Calls `listener` at the end of each pass, until the returned function is called. */
  onPass(listener: () => void): () => void {
    this.#waiting.add(listener);
    return () => this.#waiting.delete(listener);
  }

  /** Whether all changes up to this number are in the cluster, or will not get there soon. */
  includes(number: number): boolean {
    return this.#isStalled || this.#done >= number;
  }

  get latest(): number {
    return this.#asked;
  }

  #tell(): void {
    for (const listener of [...this.#waiting]) listener();
  }
}
