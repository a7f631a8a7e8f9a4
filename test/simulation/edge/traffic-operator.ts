// The operator who sets, changes, corrupts and removes traffic rules, and who has chosen the tags of
// the instances. traffic-model.ts learns from the store which writes took effect.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import type { Random } from '../../../common/runtime/random.ts';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../../common/wire/api/txn.ts';
import { type Life, Machine, type Site } from './machine.ts';
import { corruptValues, instanceTags, ruledNames, rulesKey, type Shares } from './traffic-model.ts';

const tagSets = [[], ['blue'], ['blue'], ['green'], ['green'], ['canary'], ['blue', 'green'], ['canary', 'blue']];
const percents = [[], [0], [5], [100], [100, 0], [0, 100], [0, 0], [50, 50], [0.25, 0, 99.75], [30, 0, 20, 0]];

export class TrafficOperator extends Machine {
  readonly #schedule: Random;
  #writes = 0;

  constructor(site: Site, schedule: Random) {
    super('traffic operator', site);
    this.#schedule = schedule;
  }

  drawTags(): readonly string[] {
    return this.#pick(tagSets);
  }

  protected async open(life: Life) {
    const service = this.connect(life);
    const everyMs = this.#pick([2_000, 6_000, 20_000]);
    const change = (name: string): void => {
      const value = this.#drawValue();
      this.site.journal.note(`CHANGE the rules of ${name}: ${value ?? 'none'}`);
      const success = [value === undefined ? remove(rulesKey(name)) : put(rulesKey(name), value)];
      // The command fails as well while the cluster is unavailable.
      Promise.resolve(service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: 2_000 }))).catch(() => {});
    };
    const changeLater = (): void => {
      life.clock.after(this.#schedule.below(2 * everyMs), () => {
        change(this.#pick(ruledNames));
        changeLater();
      });
    };
    for (const name of ruledNames) change(name);
    changeLater();
    return async () => {};
  }

  /** Undefined removes the rules. */
  #drawValue(): string | undefined {
    const kind = this.#schedule.below(10);
    if (kind === 0) return undefined;
    if (kind === 1) return this.#pick(corruptValues);
    return JSON.stringify({
      idleTimeoutMs: ++this.#writes,
      balance: this.#pick([undefined, 'round-robin', 'least', 'source', 'header:X-User']),
      slowStartMs: this.#pick([undefined, 0, 30_000]),
      split: kind === 2 ? undefined : this.#drawSplit(),
    });
  }

  #drawSplit(): Shares {
    const left = [...instanceTags, 'unused'];
    return this.#pick(percents).map((percent) => ({
      tag: left.splice(this.#schedule.below(left.length), 1)[0]!,
      percent,
    }));
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#schedule.below(choices.length)]!;
  }
}
