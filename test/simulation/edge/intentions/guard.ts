// A guard and its kernel. The kernel keeps its plan when the host or the guard ends, and gets the saved
// plan at a boot. Its verdicts are those of the product, which another test compares with a real kernel.

import type { GuardLink } from '../../../../network/intentions/guard-view.ts';
import {
  checkedPlan,
  digestOf,
  emptyPlan,
  filtersOf,
  type GuardStatus,
  type Plan,
  type Sender,
} from '../../../../network/intentions/plan.ts';
import { Verdicts } from '../../../../network/intentions/verdict.ts';
import type { Endpoint } from '../../../../registry/records/intentions/guard-records.ts';
import type { SimProcess } from '../../process.ts';
import type { Site } from '../machine.ts';

export const guardFaults = ['guard down', 'slow guard', 'lost answers of a guard', 'unsaved plans'] as const;
const delayMsMax = { usual: 15, slow: 2_000 } as const;

export class SimGuard {
  fault: (typeof guardFaults)[number] | undefined;
  boots = 0;
  plan: Plan | undefined;
  /** Called when the kernel has another plan. */
  onChange: () => void = () => {};
  readonly #site: Site;
  readonly #address: string;
  #saved: Plan | undefined;
  #verdicts = new Verdicts(emptyPlan, []);
  #digest = '';
  /** The guard serves its requests in order, also those of a host that has ended. */
  #busyUntilMs = 0;
  readonly #knocks = new Map<string, { door: number; sender: Sender; atMs: number }>();

  constructor(site: Site, address: string) {
    this.#site = site;
    this.#address = address;
  }

  get isSaved(): boolean {
    return this.#saved === this.plan;
  }

  passes(sender: Sender, place: Endpoint): boolean {
    const door = this.#verdicts.refusal(sender, place);
    if (door === undefined) return true;
    this.#knocks.set(`${door.id} ${sender}`, { door: door.id, sender, atMs: this.#site.timeline.nowMs });
    return !door.isEnforced;
  }

  reboot(): void {
    this.boots++;
    this.#knocks.clear();
    this.#load(this.#saved);
  }

  linkOf(host: SimProcess): GuardLink {
    return { ask: (plan) => this.#ask(host, plan), isOpen: () => false, close: () => {} };
  }

  async #ask(host: SimProcess, plan: Plan | undefined): Promise<GuardStatus | undefined> {
    const { random, timeline } = this.#site;
    const { boots, fault } = this;
    if (fault === 'guard down') return undefined;
    const delayMs = (): number => random.next() * delayMsMax[fault === 'slow guard' ? 'slow' : 'usual'];
    this.#busyUntilMs = Math.max(this.#busyUntilMs, timeline.nowMs) + delayMs();
    await new Promise<void>((resolve) => timeline.at(this.#busyUntilMs, resolve));
    const status = boots === this.boots && this.fault !== 'guard down' ? this.#serve(plan) : undefined;
    await new Promise<void>((resolve) => host.after(delayMs(), resolve));
    const isLost = fault === 'lost answers of a guard' && random.below(2) === 0;
    if (status === undefined || isLost) throw new Error('the guard has closed the connection');
    return status;
  }

  #serve(plan: Plan | undefined): GuardStatus {
    const { nowMs } = this.#site.timeline;
    if (plan !== undefined) this.#load(checkedPlan(JSON.parse(JSON.stringify(plan))));
    if (this.fault !== 'unsaved plans') this.#saved = this.plan;
    const knocks = Array.from(this.#knocks.values(), ({ atMs, ...knock }) => ({ ...knock, ageMs: nowMs - atMs }));
    this.#knocks.clear();
    const problem = this.isSaved ? undefined : 'cannot save its plan';
    return {
      digest: this.#digest,
      isOpen: false,
      sshPorts: [],
      filters: filtersOf(this.plan),
      problem,
      unclosed: [],
      knocks,
    };
  }

  #load(plan: Plan | undefined): void {
    this.plan = plan;
    this.#digest = plan === undefined ? '' : digestOf(plan);
    this.#verdicts = new Verdicts(plan ?? emptyPlan, [this.#address]);
    const doors = plan?.doors.map(({ isEnforced, places, ports, sources, users }) => {
      const where = [...places.map(({ address, port }) => `${address}:${port}`), ...ports];
      return `${isEnforced ? 'enforce' : 'log'} ${where} for [${sources}] [${users ?? 'all'}]`;
    });
    this.#site.journal.note(`the kernel of ${this.#address} has: ${doors?.join('; ')}`);
    this.onChange();
  }
}
