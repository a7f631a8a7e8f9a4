// Asks the cluster about names that the directory lacks: a service may be new, or there may be no
// keeper to list it. Random names must not become a read each, so probes have a budget.

import { TxnRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { heldPrefix } from '../model/held-record.ts';
import { servicePrefix } from '../model/key-layout.ts';
import { anyKeyBelow, hasKey } from '../model/service-names.ts';

const probesPerSecond = 5;
const burstMax = 100;
/** How long an answer that there is no such service counts. */
const absentMs = 1_000;
const timeoutMs = 3_000;

export interface NameProbesOptions {
  readonly service: Service;
  readonly prefix: string;
  readonly clock: Clock;
  /** A probe has ended. `exists` is undefined if it has failed. */
  readonly onAnswer: (name: string, exists: boolean | undefined) => void;
}

export class NameProbes {
  readonly #options: NameProbesOptions;
  readonly #asked = new Set<string>();
  /** Until when each name counts as absent; the oldest come first. */
  readonly #absent = new Map<string, number>();
  /** The budget is empty at this time, and grows from then on. */
  #emptyAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: NameProbesOptions) {
    this.#options = options;
  }

  /** Starts a probe, unless there is one or has just been one. */
  ask(name: string): 'absent' | 'asked' | 'no budget' {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [other, untilMs] of this.#absent) {
      if (untilMs > nowMs) break;
      this.#absent.delete(other);
    }
    if (this.#absent.has(name)) return 'absent';
    if (this.#asked.has(name)) return 'asked';
    const costMs = 1000 / probesPerSecond;
    const emptyAtMs = Math.max(this.#emptyAtMs, nowMs - burstMax * costMs) + costMs;
    if (emptyAtMs > nowMs) return 'no budget';
    this.#emptyAtMs = emptyAtMs;
    void this.#probe(name);
    return 'asked';
  }

  async #probe(name: string): Promise<void> {
    const { clock, onAnswer } = this.#options;
    this.#asked.add(name);
    const exists = await this.#exists(name).catch(() => undefined);
    this.#asked.delete(name);
    if (exists === false) this.#absent.set(name, clock.monotonicMs() + absentMs);
    onAnswer(name, exists);
  }

  async #exists(name: string): Promise<boolean> {
    const { prefix, service } = this.#options;
    const success = [servicePrefix(name, prefix), heldPrefix(name, prefix)].map(anyKeyBelow);
    const { responses } = await service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
    return responses.some(hasKey);
  }
}
