// Requests that wait until their answer changes (Consul's blocking queries), grouped by what they
// wait for. Each uses a connection and a timer, so clients share a limit, and they end when their
// client disconnects.

import type { Clock } from '../../common/runtime/clock.ts';
import type { DescriptorAccount } from '../../common/runtime/limits/descriptor-pool.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitSize } from '../../common/runtime/limits/held-requests.ts';
import type { Random } from '../../common/runtime/random.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import { Refusal } from '../refusal.ts';

/** Fewer if the API has few connections (../listen.ts). */
export const pollsMax = 5000;
/** Consul's limits. */
export const pollWait = { defaultMs: 300_000, maxMs: 600_000 } as const;
/** How long a client waits at most if it may have missed a change. */
export const unsureWaitMs = 1000;
/**
 * The wait is extended by up to this fraction, so that clients that started together do not return
 * together.
 */
const jitterPart = 1 / 16;

export interface LongPoll {
  /** The id of the service that it waits for. */
  readonly key: string;
  /** Called only if the request really waits. */
  readonly holder: () => Holder;
  readonly waitMs: number;
  /** The wait is not extended. */
  readonly isPunctual?: boolean;
  /** Whether the client already has the current answer. */
  readonly isKnown: () => boolean;
  readonly signal: AbortSignal;
  /**
   * Reports that the client has ended its side, which is all that shows of a program that has exited. It may
   * also still read, so its wait ends as if the time were over.
   */
  readonly onClientEnd?: (listener: () => void) => void;
}

/** The part of `LongPolls` that routes use. */
export type CatalogPolls = Pick<LongPolls, 'wait' | 'changed'>;

export class LongPolls {
  readonly limit: FairShare;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #descriptors: DescriptorAccount | undefined;
  /** By key: what makes each poll look at its answer. */
  readonly #polls = new Map<string, Set<() => void>>();
  #isClosed = false;
  #hasSuccessor = false;

  constructor(clock: Clock, random: Random, size: LimitSize = { max: pollsMax }, descriptors?: DescriptorAccount) {
    this.#descriptors = descriptors;
    this.limit = new FairShare({ name: 'waits', ...size });
    this.#clock = clock;
    this.#random = random;
  }

  keys(): readonly string[] {
    return [...this.#polls.keys()];
  }

  /**
   * Ends all waits. With a successor, clients that ask again reach the next agent, so the waits end
   * as if their time were over. Otherwise they end with an error, after which clients keep what
   * they know. After a normal answer, fabio reads the details next, cannot, and drops its routes.
   */
  close({ hasSuccessor }: { readonly hasSuccessor: boolean }): void {
    this.#isClosed = true;
    this.#hasSuccessor = hasSuccessor;
    this.allChanged();
  }

  /**
   * Resolves when the answer has changed, the wait is over, or the client has disconnected. Rejects
   * with a Refusal if there are too many polls, or if the agent ends without a successor.
   */
  async wait(poll: LongPoll): Promise<void> {
    if (!this.#isClosed) await this.#untilOver(poll);
    if (!this.#isClosed || this.#hasSuccessor || !poll.isKnown() || poll.signal.aborted) return;
    // After a 500, and no other status, Consul's Go client asks again before it gives up a lock.
    throw new Refusal(500, 'the agent is stopping');
  }

  async #untilOver(poll: LongPoll): Promise<void> {
    if (!poll.isKnown() || poll.signal.aborted) return;
    const holder = poll.holder();
    if (this.limit.admits(holder) && this.#descriptors?.admits(holder) === false) {
      const reason = 'other clients of this process use the rest of its open files';
      throw new Refusal(429, `${this.limit.used} requests are already waiting for changes, and ${reason}`);
    }
    const release = this.limit.take(holder);
    if (release === undefined) throw new Refusal(429, `${this.limit.max} requests are already waiting for changes`);
    const unclaim = this.#descriptors?.claim(holder);
    let hasEnded = false;
    await waitUntil(this.#clock, {
      isMet: () => this.#isClosed || hasEnded || !poll.isKnown(),
      changes: (look) => {
        poll.onClientEnd?.(() => {
          hasEnded = true;
          look();
        });
        return this.#add(poll.key, look);
      },
      timeoutMs: Math.min(poll.waitMs, pollWait.maxMs) * (poll.isPunctual ? 1 : 1 + this.#random.next() * jitterPart),
      signal: poll.signal,
    }).finally(() => {
      release();
      unclaim?.();
    });
  }

  /**
   * The subject of these polls has changed, though possibly not in a way that affects their answer.
   */
  changed(key: string): void {
    for (const look of this.#polls.get(key) ?? []) look();
  }

  /** Something has changed that any answer may depend on. */
  allChanged(): void {
    for (const key of this.keys()) this.changed(key);
  }

  /** Notifies a poll, until the result is called. */
  #add(key: string, look: () => void): () => void {
    const polls = this.#polls.get(key) ?? new Set();
    this.#polls.set(key, polls.add(look));
    return () => {
      polls.delete(look);
      if (polls.size === 0) this.#polls.delete(key);
    };
  }
}
