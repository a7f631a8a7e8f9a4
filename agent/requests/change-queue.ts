// Runs this host's changes of one table in turn. Each compares the whole table, so of several at once, all but
// one would have to be repeated. Clients take turns, so a long row of changes delays only its own client.

import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { FairQueue } from '../../common/runtime/tasks/fair-queue.ts';
import { Refusal } from '../refusal.ts';
import { asked } from './kv-answers.ts';

const waitingMax = 1000;

export class ChangeQueue {
  readonly #share: FairShare;
  /** What lets each waiting change begin. */
  readonly #turns = new FairQueue<() => void>();
  #isRunning = false;

  /** `subject`: what is changed, for the name of the limit. */
  constructor(subject: string, limitList: LimitList | undefined) {
    this.#share = new FairShare({ name: `changes of ${subject}`, max: waitingMax });
    limitList?.add(this.#share);
  }

  /** Rejects with a Refusal if too many are waiting. Errors of the cluster become refusals too. */
  async run<T>(client: Holder, change: () => Promise<T>): Promise<T> {
    const release = this.#share.take(client);
    if (release === undefined) throw new Refusal(429, `${waitingMax} ${this.#share.name} are already waiting`);
    if (this.#isRunning) await new Promise<void>((begin) => this.#turns.push(client, begin));
    this.#isRunning = true;
    try {
      return await asked(change);
    } finally {
      release();
      const next = this.#turns.shift();
      this.#isRunning = next !== undefined;
      next?.();
    }
  }
}
