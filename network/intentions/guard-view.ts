// What a host knows of its guard and its kernel: the guard's latest answer, and the plan that was applied last.
// host-intentions.ts decides which plan the guard may get.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { Confirmation, GuardReport } from '../../registry/records/intentions/guard-records.ts';
import type { Applied } from './host-memory.ts';
import { confirmationsOf } from './host-records.ts';
import type { DeniedPacket, GuardStatus, Plan } from './plan.ts';
import type { ReportedGuards } from './reported-guards.ts';

/** The connection to the guard. */
export interface GuardLink {
  /** Has the guard apply the plan, if there is one. Resolves with undefined if no guard runs. */
  ask(plan?: Plan): Promise<GuardStatus | undefined>;
  /** Whether an operator has opened the machine. It needs no guard. */
  isOpen(): boolean;
  close(): void;
}

export interface GuardViewOptions {
  readonly guard: GuardLink;
  readonly machine: { readonly kernelId: string };
  /** Gets the ports that the kernel guards. */
  readonly reported: ReportedGuards;
  /** Something has changed that the next plan depends on. */
  readonly onChange: () => void;
}

export class GuardView {
  state: GuardReport['guard'];
  /** Undefined unless the guard has answered the last request. */
  status: GuardStatus | undefined;
  problem: string | undefined;
  /** The plan that the knowledge is at least as new as. It may be that of an earlier boot. */
  applied: Applied | undefined;
  /** The filters of the guard's first answer, until the knowledge has taken them over. */
  formerFilters: GuardStatus['filters'];
  /** The intentions that the kernel enforces, and that the host has saved. */
  confirmed: readonly Confirmation[] = [];
  readonly #options: GuardViewOptions;

  constructor(options: GuardViewOptions, saved: Applied | undefined) {
    this.#options = options;
    this.#setApplied(saved);
    this.state = this.#stateWithout(saved);
  }

  get inKernel(): Applied | undefined {
    return this.applied?.kernelId === this.#options.machine.kernelId ? this.applied : undefined;
  }

  /** Whether the guard has the plan that this host has given it last. */
  get hasOwnPlan(): boolean {
    return this.status?.digest === (this.applied?.digest ?? '');
  }

  /** Never rejects. Resolves with the packets that the kernel has refused since the last request. */
  async ask(plan?: Plan): Promise<readonly DeniedPacket[]> {
    const essence = (): string => JSON.stringify([this.state, this.status?.sshPorts, this.status?.leads]);
    const before = essence();
    try {
      const status = await this.#options.guard.ask(plan);
      this.formerFilters ??= status?.filters;
      this.state = status === undefined ? this.#stateWithout(this.inKernel) : status.isOpen ? 'open' : 'running';
      [this.status, this.problem] = [status, status?.problem && `its guard ${status.problem}`];
    } catch (error) {
      this.state = this.#stateWithout(this.applied);
      [this.status, this.problem] = [undefined, `cannot use its guard: ${messageOf(error)}`];
    }
    if (essence() !== before) this.#options.onChange();
    return this.status?.knocks ?? [];
  }

  /** Gives the guard the plan, unless it has it. `result` is what is true then. */
  async apply(plan: Plan, result: Applied): Promise<readonly DeniedPacket[]> {
    const hasPlan = this.status?.digest === result.digest;
    // A confirmation must have all that the guard has seen until the intention arrived.
    const denials = hasPlan && result === this.applied ? [] : await this.ask(hasPlan ? undefined : plan);
    const digest = this.status?.digest;
    if (digest === result.digest) this.#setApplied(result);
    else if (digest === '') this.#setApplied(undefined);
    // A guard that rejects the plan may still have the one that it loaded at boot.
    else if (digest !== undefined && digest === this.applied?.digest)
      this.#setApplied({ ...this.applied, guarded: this.#options.reported.all, kernelId: result.kernelId });
    return denials;
  }

  /** Call this when the applied plan is saved. The guard cannot close the denied connections of `blocked`. */
  confirm(blocked: readonly (string | undefined)[]): void {
    this.confirmed = confirmationsOf(this.inKernel, this.confirmed, blocked);
  }

  /** The knowledge is current, and so has all filters. */
  forgetFormerFilters(): void {
    this.formerFilters &&= [];
  }

  /** The state without an answer. A guard loads its plan at boot, so that of an earlier boot counts unless no guard runs. */
  #stateWithout(presumed: Applied | undefined): GuardReport['guard'] {
    if (presumed === undefined) return 'none';
    return this.#options.guard.isOpen() ? 'open' : 'away';
  }

  #setApplied(applied: Applied | undefined): void {
    this.applied = applied;
    this.#options.reported.set(this.inKernel?.guarded ?? []);
  }
}
