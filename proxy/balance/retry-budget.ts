// Limits how often a service gets a request a second time, as a retry or as a hedge. If the whole
// service is in trouble, more requests would make that worse. Pure.

/** Each request allows this much of a repetition, and so does each second. */
const perRequest = 0.1;
const perSecond = 1;
const savedAtStart = 20;
/** Besides one for each open request, because these fail together when an instance dies. */
const savedMax = 100;

export class RetryBudget {
  #saved = savedAtStart;
  #earnedAtMs: number | undefined;

  /** Counts a new request. `open`: how many the service has at this moment. */
  earn(nowMs: number, open: number): void {
    const seconds = (nowMs - (this.#earnedAtMs ?? nowMs)) / 1000;
    this.#earnedAtMs = nowMs;
    this.#saved = Math.min(savedMax + open, this.#saved + perRequest + perSecond * seconds);
  }

  get isEmpty(): boolean {
    return this.#saved < 1;
  }

  spend(): void {
    this.#saved--;
  }
}
