// The latest failures to reach instances of a service, with their causes, for /proxy/status. The
// oldest ones are dropped.

export interface Failure {
  /** Wall-clock time. */
  readonly atMs: number;
  /** The id of the instance. */
  readonly instance: string;
  /** `host:port`, as it was tried. */
  readonly address: string;
  readonly cause: string;
}

const failuresMax = 20;
/** Causes are messages of the system or of an instance, so their length is not ours to decide. */
const causeCharsMax = 200;

export class RecentFailures {
  readonly #failures: Failure[] = [];

  add(failure: Failure): void {
    if (this.#failures.length === failuresMax) this.#failures.shift();
    this.#failures.push({ ...failure, cause: failure.cause.slice(0, causeCharsMax) });
  }

  /** The newest first. */
  list(): Failure[] {
    return [...this.#failures].reverse();
  }
}
