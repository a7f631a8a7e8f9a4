// Admits large responses, in turns among their callers, according to the bytes that they hold while
// they are read and encoded. Otherwise a thousand requests for all keys, of 35 bytes each, would
// progress together, and all their results would be in memory at the same time. Responses that fit
// into one turn are not counted here, so none of them waits for a large one.

import { FairQueue } from '../../runtime/tasks/fair-queue.ts';
import type { MaybePromise } from './call.ts';

/**
 * Limit for the bytes of all large responses. The oldest may exceed it; otherwise a larger response
 * would never end.
 */
export const largeAnswersBytesMax: number = 32 * 1024 * 1024;
/** Every response counts as at least this much, because its final size is unknown. */
export const largeAnswerBytesMin: number = 4 * 1024 * 1024;

export class LargeAnswers {
  readonly #bytesMax: number;
  readonly #bytesMin: number;
  readonly #entering = new FairQueue<LargeAnswer>();
  /** Oldest first; some of them may be waiting for room to grow. */
  readonly #admitted = new Set<LargeAnswer>();
  #bytes = 0;

  constructor(bytesMax: number = largeAnswersBytesMax, bytesMin: number = largeAnswerBytesMin) {
    this.#bytesMax = bytesMax;
    this.#bytesMin = bytesMin;
  }

  /** The bytes that are currently counted. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Called by `LargeAnswer`. */
  grow(answer: LargeAnswer, bytes: number): MaybePromise<void> {
    answer.heldBytes += bytes;
    if (!this.#admitted.has(answer)) {
      if (this.#entering.length === 0 && this.#mayEnter()) {
        this.#admit(answer);
        return undefined;
      }
      this.#entering.push(answer.owner, answer);
      return answer.wait();
    }
    this.#count(answer);
    return this.#mayGrow(answer) ? undefined : answer.wait();
  }

  /** Called by `LargeAnswer`. */
  leave(answer: LargeAnswer): void {
    if (!this.#admitted.delete(answer)) return;
    this.#bytes -= answer.countedBytes;
    for (const other of this.#admitted) if (this.#mayGrow(other)) other.goOn();
    while (this.#entering.length > 0 && this.#mayEnter()) {
      const next = this.#entering.shift()!;
      if (next.isOver) continue;
      this.#admit(next);
      next.goOn();
    }
  }

  #admit(answer: LargeAnswer): void {
    this.#admitted.add(answer);
    this.#count(answer);
  }

  #count(answer: LargeAnswer): void {
    const more = Math.max(this.#bytesMin, answer.heldBytes) - answer.countedBytes;
    answer.countedBytes += more;
    this.#bytes += more;
  }

  #mayEnter(): boolean {
    return this.#admitted.size === 0 || this.#bytes + this.#bytesMin <= this.#bytesMax;
  }

  #mayGrow(answer: LargeAnswer): boolean {
    if (this.#bytes <= this.#bytesMax) return true;
    const [oldest] = this.#admitted;
    return answer === oldest;
  }
}

export class LargeAnswer {
  /**
   * The bytes that it really holds, and the bytes that are counted, which are at least the minimum.
   */
  heldBytes = 0;
  countedBytes = 0;
  isOver = false;
  /** See caller-path.ts. */
  readonly owner: readonly string[];
  readonly #answers: LargeAnswers;
  #resume: (() => void) | undefined;

  constructor(answers: LargeAnswers, owner: readonly string[] = []) {
    this.owner = owner;
    this.#answers = answers;
  }

  /**
   * Requests room for `bytes` more or, at the first call, admission. A waiting caller also
   * continues when the call is over.
   */
  take(bytes: number): MaybePromise<void> {
    return this.isOver ? undefined : this.#answers.grow(this, bytes);
  }

  /** The response has been encoded, or is no longer needed. */
  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#answers.leave(this);
    this.goOn();
  }

  /** Called by `LargeAnswers`. */
  wait(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  /** Called by `LargeAnswers`. */
  goOn(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
  }
}
