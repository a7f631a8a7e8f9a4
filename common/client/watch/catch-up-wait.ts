// Decides when a mirror whose watch was confirmed at a later revision has caught up, and when it
// should read its keys again instead. An event or the server's progress proves that it has. If the
// server's progress is of no use, a read shows whether the keys are still as the mirror has them.

import { type Backoff, createBackoff } from '../../runtime/backoff.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import type { Random } from '../../runtime/random.ts';
import { RangeRequest } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { type OutgoingCall, outgoingCall } from '../outgoing-call.ts';
import type { KeyRange } from '../prefix-range.ts';

/** The watch may deliver nothing for one to two times this long, so that a fleet spreads its reads. */
const patienceMs = 5_000;
const comparePauses = { minMs: 250, maxMs: 4_000 } as const;

export interface CatchUpWaitOptions {
  readonly service: Pick<Service, 'range'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly range: KeyRange;
  readonly metadata: ReadonlyMap<string, string>;
  /** The revision of the confirmation; Infinity if it had none. */
  readonly target: number;
  /** How far the mirror is, and how many keys it has there. */
  readonly position: () => { readonly revision: number; readonly keyCount: number };
  /** One of these two is called, once. */
  readonly onCaughtUp: () => void;
  readonly onOverdue: () => void;
}

export class CatchUpWait {
  readonly #options: CatchUpWaitOptions;
  readonly #backoff: Backoff;
  #target: number;
  #deadline: Timer | undefined;
  #pause: Timer | undefined;
  #call: OutgoingCall | undefined;
  #isClosed = false;

  constructor(options: CatchUpWaitOptions) {
    this.#options = options;
    this.#target = options.target;
    this.#backoff = createBackoff({ ...comparePauses, random: options.random });
    this.#armDeadline();
  }

  /** The mirror's revision has increased. */
  advanced(): void {
    if (this.#isClosed) return;
    if (this.#options.position().revision >= this.#target) this.#end(this.#options.onCaughtUp);
    else this.#armDeadline();
  }

  /**
   * Reads until the keys are unchanged. If none is newer than the mirror, none was put, and if their
   * number is the same as well, none was deleted. The count ignores filter and limit.
   */
  async compare(): Promise<void> {
    const { metadata, onCaughtUp, position, range, service } = this.#options;
    const { keyCount, revision } = position();
    const request = RangeRequest.create({ ...range, keysOnly: true, limit: 1, minModRevision: revision + 1 });
    this.#call = outgoingCall({ metadata, timeoutMs: patienceMs });
    try {
      const { count, header, kvs } = await service.range(request, this.#call);
      this.#target = Math.min(this.#target, header?.revision ?? this.#target);
      if ((kvs.length === 0 && count === keyCount) || position().revision >= this.#target) this.#end(onCaughtUp);
    } catch {
      // If reads go on failing, the load after the deadline reports why.
    }
    this.compareAfter(this.#backoff.nextMs());
  }

  /** Gives the server's progress this long before it reads. */
  compareAfter(pauseMs: number): void {
    if (!this.#isClosed) this.#pause = this.#options.clock.after(pauseMs, () => void this.compare());
  }

  close(): void {
    this.#isClosed = true;
    this.#deadline?.cancel();
    this.#pause?.cancel();
    this.#call?.cancel();
  }

  #armDeadline(): void {
    const { clock, onOverdue, random } = this.#options;
    this.#deadline?.cancel();
    this.#deadline = clock.after(patienceMs * (1 + random.next()), () => this.#end(onOverdue));
  }

  #end(report: () => void): void {
    if (this.#isClosed) return;
    this.close();
    report();
  }
}
