// Call statistics of one method. Counting is an addition to an existing number: there are no label
// lookups or allocations per call. The caller decides under which names the numbers are published.

import type { Clock } from '../../runtime/clock.ts';
import type { Status } from '../api/status.ts';

interface Count {
  value: number;
}

export interface MethodCounts {
  readonly started: Count;
  /** Indexed by status code. */
  readonly handled: readonly Count[];
  readonly messagesReceived: Count;
  readonly messagesSent: Count;
  /** Total message bytes, of all methods together. */
  readonly bytesReceived: Count;
  readonly bytesSent: Count;
  /** Call durations; undefined if they are not measured. */
  readonly seconds: { observe(seconds: number): void } | undefined;
}

/** The outcomes of all calls so far. */
export interface Outcomes {
  readonly succeeded: number;
  readonly failed: number;
}

export class MethodStats {
  readonly #counts: MethodCounts;
  readonly #clock: Clock;

  constructor(counts: MethodCounts, clock: Clock) {
    this.#counts = counts;
    this.#clock = clock;
  }

  /** Counts a new call. Returns its start time, for `end`. */
  begin(): number {
    this.#counts.started.value++;
    return this.#counts.seconds === undefined ? 0 : this.#clock.monotonicMs();
  }

  end(status: Status, beganMs: number): void {
    const { handled, seconds } = this.#counts;
    handled[status]!.value++;
    if (seconds !== undefined) seconds.observe((this.#clock.monotonicMs() - beganMs) / 1000);
  }

  outcomes(): Outcomes {
    const [ok, ...others] = this.#counts.handled;
    return { succeeded: ok!.value, failed: others.reduce((sum, { value }) => sum + value, 0) };
  }

  received(bytes: number): void {
    this.#counts.messagesReceived.value++;
    this.#counts.bytesReceived.value += bytes;
  }

  sent(bytes: number): void {
    this.#counts.messagesSent.value++;
    this.#counts.bytesSent.value += bytes;
  }
}

const statusCount = 17;

/** For servers without published statistics. */
export function unpublishedStats(clock: Clock): MethodStats {
  const count = (): Count => ({ value: 0 });
  return new MethodStats(
    {
      started: count(),
      handled: Array.from({ length: statusCount }, count),
      messagesReceived: count(),
      messagesSent: count(),
      bytesReceived: count(),
      bytesSent: count(),
      seconds: undefined,
    },
    clock,
  );
}
