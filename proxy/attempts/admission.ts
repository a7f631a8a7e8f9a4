// What the intentions say about the legs of one client's work. Where the gate can only guess the verdict
// of a receiver, a leg is *on trial*: it is dialed, and counts as denied if its SYN gets no answer.

import type { Clock } from '../../common/runtime/clock.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import type { Leg, Loss } from './leg.ts';
import type { AttemptsContext, Failure, Plan } from './work.ts';

type Gate = NonNullable<AttemptsContext['gate']>;

/** How long the program of a container may be ahead of its engine's report. */
const newcomerMs = 3_000;

export class Admission {
  readonly #gate: Gate;
  readonly #sender: Plan['sender'];
  #denial: Failure | undefined;
  /** One unanswered trial may be a dead machine. After two, the gate is believed. */
  #trialsLeft = 2;

  constructor(gate: Gate, sender: Plan['sender']) {
    this.#gate = gate;
    this.#sender = sender;
  }

  /** Why the latest leg that was denied may not be used. */
  get denial(): Failure | undefined {
    return this.#denial;
  }

  /** Call this for each leg before `denies`. */
  begin(leg: Leg): void {
    leg.isOnTrial = this.#trialsLeft > 0 && this.#gate.isGuess(leg, leg.attempt?.instance);
  }

  denies(leg: Leg): boolean {
    const instance = leg.attempt?.instance;
    leg.isOnTrial &&= this.#gate.isGuess(leg, instance);
    if (leg.isOnTrial) return false;
    const ofOurs = leg.isStandIn ? this.#gate.refusalOfStandIn(this.#sender, instance!.service) : undefined;
    const cause = ofOurs ?? this.#gate.refusalOf(this.#sender, leg, instance);
    if (cause !== undefined) this.#denial = { kind: 'denied', cause };
    return cause !== undefined;
  }

  /** Whether the client may get no instance of another datacenter for the service with this label. */
  deniesStandIn(label: string): boolean {
    return this.#gate.refusalOfStandIn(this.#sender, label) !== undefined;
  }

  /** Whether a denial explains the loss. A guard drops the SYN of a stranger, so any other loss is that of the instance. */
  explains(leg: Leg, loss: Loss): boolean {
    if (!leg.isOnTrial || leg.isConnected || loss !== 'timeout') return false;
    leg.isOnTrial = false;
    this.#trialsLeft--;
    return this.denies(leg);
  }

  /**
   * Withdraws the denial of what may be a new container, which would only lose a SYN by the plain name. Resolves
   * with whether its engine has reported it in time. Returns undefined if the failure is final.
   */
  reconsider(failure: Failure, clock: Clock): Promise<boolean> | undefined {
    const isMet = (): boolean => !this.#gate.isUnknown(this.#sender);
    if (failure !== this.#denial || isMet()) return undefined;
    this.#denial = undefined;
    return waitUntil(clock, { isMet, changes: this.#gate.onChange, timeoutMs: newcomerMs });
  }
}
