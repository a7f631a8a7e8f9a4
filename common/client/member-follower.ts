// Reads the cluster's member list again and again, because etcd's API has no watch for it. The
// owner decides how long each pause is.

import type { Clock, Timer } from '../runtime/clock.ts';
import type { MaybePromise } from '../wire/api/call.ts';
import { MemberListRequest, type MemberListResponse } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { outgoingCall } from './outgoing-call.ts';

const timeoutMs = 5_000;

/** Both callbacks return the pause before the next read, in ms. Neither is called after `close`. */
export interface MemberFollowerOptions {
  readonly service: Pick<Service, 'memberList'>;
  readonly clock: Clock;
  /** Otherwise any member answers, also without a leader, but its list may be old. */
  readonly linearizable: boolean;
  readonly onList: (response: MemberListResponse) => MaybePromise<number>;
  /** The read has failed, or `onList` has. */
  readonly onFailure: (error: unknown) => number;
}

export class MemberFollower {
  readonly #options: MemberFollowerOptions;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #isReading = false;
  #isClosed = false;

  constructor(options: MemberFollowerOptions) {
    this.#options = options;
  }

  /** Starts reading and returns at once. */
  start(): void {
    void this.#read();
  }

  /** Schedules a read, unless an earlier one is already scheduled. */
  readIn(delayMs: number): void {
    const { clock } = this.#options;
    const dueMs = clock.monotonicMs() + delayMs;
    if (this.#isClosed || this.#isReading || this.#dueMs <= dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = clock.after(delayMs, () => void this.#read());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #read(): Promise<void> {
    const { linearizable, onFailure, onList, service } = this.#options;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#isReading = true;
    let pauseMs = 0;
    try {
      const response = await service.memberList(
        MemberListRequest.create({ linearizable }),
        outgoingCall({ timeoutMs }),
      );
      if (!this.#isClosed) pauseMs = await onList(response);
    } catch (error) {
      if (!this.#isClosed) pauseMs = onFailure(error);
    }
    this.#isReading = false;
    this.readIn(pauseMs);
  }
}
