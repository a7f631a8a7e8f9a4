// Decides when a host plans without the cluster (rule 7 of DESIGN.md). The registry learns only after many
// seconds that the cluster has fallen silent. The reads for a plan show it sooner. Pure.

const readPatienceMs = 500;

/** Times are of the monotonic clock. */
export class Outage {
  #isOn = false;
  #overdueAtMs = Number.POSITIVE_INFINITY;

  /** A read has failed or is overdue, which is more than a start that is still loading. */
  get isOn(): boolean {
    return this.#isOn;
  }

  /** When `update` may begin an outage although no read has failed. */
  get dueAtMs(): number {
    return this.#isOn ? Number.POSITIVE_INFINITY : this.#overdueAtMs;
  }

  /** Returns whether the outage has begun or ended. */
  update(hasFailed: boolean, nowMs: number): boolean {
    const before = this.#isOn;
    this.#isOn = hasFailed || nowMs >= this.#overdueAtMs;
    return this.#isOn !== before;
  }

  /** Call it for each plan. The reads of a host that is still loading the registry are not late. */
  notePlan({ isInSync, isReading }: { readonly isInSync: boolean; readonly isReading: boolean }, nowMs: number): void {
    const isWaiting = isReading && (isInSync || this.#isOn);
    this.#overdueAtMs = isWaiting ? Math.min(this.#overdueAtMs, nowMs + readPatienceMs) : Number.POSITIVE_INFINITY;
  }
}
