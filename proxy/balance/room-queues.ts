// The clients that wait for a place under a limit on connections, in the order of their arrival. Only the
// first of a queue looks for a place, so a long queue costs no more time than a short one. Each client
// keeps its own deadline (attempts/next-step.ts), and its sockets count against attempts/socket-shares.ts.

import type { Clock, Timer } from '../../common/runtime/clock.ts';

/** A client that finds this many before it waits for long only if it has closed. */
export const patientClientsMax = 1024;
/** A place also comes free without a notice, when a rule changes or an instance fails. */
const pauseMs = { min: 1, max: 250 } as const;

/** Takes a place and begins the work, or returns false. */
type Waiter = () => boolean;

interface Queue {
  readonly waiters: Set<Waiter>;
  pauseMs: number;
  timer?: Timer;
}

export class RoomQueues {
  readonly #clock: Clock;
  /** By the name of the limit. None is empty. */
  readonly #queues = new Map<string, Queue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  isCrowded(limit: string): boolean {
    return (this.#queues.get(limit)?.waiters.size ?? 0) >= patientClientsMax;
  }

  /** Returns a function that leaves the queue. A waiter calls it before it begins its work. */
  add(limit: string, waiter: Waiter): () => void {
    const queue = this.#queues.get(limit) ?? { waiters: new Set(), pauseMs: pauseMs.max };
    if (queue.waiters.size === 0) this.#lookLater(limit, queue, pauseMs.min);
    this.#queues.set(limit, queue);
    queue.waiters.add(waiter);
    return () => {
      if (!queue.waiters.delete(waiter) || queue.waiters.size > 0) return;
      queue.timer?.cancel();
      this.#queues.delete(limit);
    };
  }

  /** Gives out the places that are free. A new client calls this first, so that it overtakes nobody. */
  serve(limit: string): void {
    for (const waiter of this.#queues.get(limit)?.waiters ?? []) if (!waiter()) return;
  }

  /** Work has ended. Its place is free now, or when its socket has closed. */
  vacated(limit: string): void {
    const queue = this.#queues.get(limit);
    if (queue !== undefined && queue.pauseMs > pauseMs.min) this.#lookLater(limit, queue, pauseMs.min);
  }

  #lookLater(limit: string, queue: Queue, ms: number): void {
    queue.timer?.cancel();
    queue.pauseMs = ms;
    queue.timer = this.#clock.after(ms, () => {
      this.#lookLater(limit, queue, Math.min(2 * ms, pauseMs.max));
      this.serve(limit);
    });
  }
}
