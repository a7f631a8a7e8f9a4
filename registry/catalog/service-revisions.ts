// The store revision that touched each service last, for services that are not in the catalog:
// clients that wait for a change of `web` must notice that its last instance was removed. Memory is
// bounded: the revisions of services that have been gone longest are merged into one lower limit,
// so a service may seem to have changed later than it did, but never earlier.

/** How many services that are gone have a revision of their own. */
const goneMaxDefault = 10_000;

export class ServiceRevisions {
  /** By label; the longest gone come first. */
  readonly #gone = new Map<string, number>();
  readonly #goneMax: number;
  /** No other service that is absent was touched later. */
  #floor = 0;

  constructor(goneMax: number = goneMaxDefault) {
    this.#goneMax = goneMax;
  }

  /** The revision of a service that is not in the catalog. */
  ofAbsent(label: string): number {
    return Math.max(this.#gone.get(label) ?? 0, this.#floor);
  }

  /** The service has lost its last instance, at this revision. */
  left(label: string, revision: number): void {
    this.#gone.delete(label);
    this.#gone.set(label, revision);
    if (this.#gone.size <= this.#goneMax) return;
    const [[oldest, oldestRevision] = ['', 0]] = this.#gone;
    this.#gone.delete(oldest);
    this.#floor = Math.max(this.#floor, oldestRevision);
  }

  /**
   * The whole store was read at this revision. A service may have come and gone before that without
   * being seen.
   */
  loaded(revision: number): void {
    this.#floor = Math.max(this.#floor, revision);
  }

  /** The store was wiped or restored, and its revisions have started again. */
  restarted(revision: number): void {
    this.#gone.clear();
    this.#floor = revision;
  }
}
