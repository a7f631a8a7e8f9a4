// The callers that programs have declared through the agent's API (api/program-callers.ts). A declaration lasts while
// its program keeps asking. Those of the last process count until their programs have had time to ask again.

import { withDeadline } from '../common/runtime/at-most.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import type { HostIntentions } from '../network/intentions/host-intentions.ts';
import type { LocalFacts } from '../network/intentions/knowledge.ts';
import type { Sender } from '../network/intentions/plan.ts';
import type { DeclaredCaller } from '../registry/records/intentions/guard-records.ts';
import type { CallerGuard } from './api/program-callers.ts';

const returnMs = 20_000;
const planMsMax = 1_500;

export class DeclaredCallers implements CallerGuard {
  readonly #intentions: HostIntentions;
  readonly #clock: Clock;
  readonly #declared = new Set<DeclaredCaller>();
  #returning: Timer | undefined;

  constructor(intentions: HostIntentions, clock: Clock) {
    this.#intentions = intentions;
    this.#clock = clock;
    this.#returning = clock.after(returnMs, () => {
      this.#returning = undefined;
      intentions.changed();
    });
  }

  get facts(): NonNullable<LocalFacts['programs']> {
    return { callers: [...this.#declared], isComplete: this.#returning === undefined };
  }

  /** Resolves when the gate and the kernel know of it, so that the first call is not refused. */
  async declare(name: string, sender: Sender): Promise<() => void> {
    const [users, containers] = typeof sender === 'number' ? [[sender], []] : [[], [sender]];
    const [caller, { gate }] = [{ name, isWhole: false, users, containers }, this.#intentions];
    this.#declared.add(caller);
    this.#intentions.changed();
    if (gate.allows(name)) await withDeadline(this.#clock, planMsMax, this.#intentions.applyNow(), () => {});
    return () => {
      this.#declared.delete(caller);
      this.#intentions.changed();
    };
  }

  refusalOf(caller: string, sender: Sender, service: string): string | undefined {
    return this.#intentions.gate.refusalOfCaller(caller, sender, service);
  }

  onChange(listener: () => void): () => void {
    return this.#intentions.gate.onChange(listener);
  }

  close(): void {
    this.#returning?.cancel();
  }
}
