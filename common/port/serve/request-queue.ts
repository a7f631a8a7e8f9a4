// Queues the plain HTTP requests of one connection, that is, all except gRPC calls. Each turn of
// the event loop starts a few of them, and none whose client has disconnected. A client can put ten
// thousand requests into one packet, and each may take a millisecond while all other clients wait.
// gRPC calls are cheap enough to start on arrival; expensive reads have limits of their own.

import type { Clock } from '../../runtime/clock.ts';
import { Fifo } from '../../runtime/fifo.ts';
import type { SharedTurns } from '../../runtime/tasks/shared-turns.ts';

/** How many requests of one connection a turn may start. */
export const startsPerTurnMax = 8;
/**
 * How many requests of all connections a turn starts at least. Puts that start in the same turn go
 * to the log together.
 */
export const startsPerTurnMin = 64;

export interface WaitingRequest {
  /** The client has disconnected or cancelled the request. */
  readonly isGone: boolean;
  start(): void;
}

export interface RequestQueueOptions {
  readonly clock: Clock;
  /** Shared by all connections. */
  readonly turns: SharedTurns;
  /**
   * How many requests may be started and unanswered. Default: no limit. If set, the caller reports
   * each response with `answered`.
   */
  readonly unansweredMax?: number;
}

export class RequestQueue {
  readonly #options: RequestQueueOptions;
  readonly #waiting = new Fifo<WaitingRequest>();
  /** Requests started in this turn. */
  #started = 0;
  #unanswered = 0;
  #isScheduled = false;

  constructor(options: RequestQueueOptions) {
    this.#options = options;
  }

  get length(): number {
    return this.#waiting.length;
  }

  add(request: WaitingRequest): void {
    this.#waiting.push(request);
    if (this.#mayStart()) {
      this.#isScheduled = true;
      this.#options.turns.run(this.#startSome);
    }
  }

  /** One of the started requests has been answered, or its client has gone. */
  answered(): void {
    this.#unanswered--;
    this.#startLater();
  }

  #mayStart(): boolean {
    const { unansweredMax = Number.POSITIVE_INFINITY } = this.#options;
    return !this.#isScheduled && this.#started < startsPerTurnMax && this.#unanswered < unansweredMax;
  }

  #startLater(): void {
    if (this.#waiting.length === 0 || !this.#mayStart()) return;
    this.#isScheduled = true;
    this.#options.turns.runLater(this.#startSome);
  }

  readonly #startSome = (): void => {
    this.#isScheduled = false;
    while (this.#mayStart()) {
      const request = this.#waiting.shift();
      if (request === undefined) return;
      if (request.isGone) continue;
      if (this.#started++ === 0) this.#options.clock.atTurnEnd(this.#endTurn);
      this.#unanswered++;
      request.start();
    }
  };

  readonly #endTurn = (): void => {
    this.#started = 0;
    this.#startLater();
  };
}
