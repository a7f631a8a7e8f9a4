// What operators and services do all the time: they change files, call the API, start and stop
// containers, crash, recover, and drain.

import type { SimHost } from './host.ts';
import { type EdgeInvariants, instanceIn } from './invariants.ts';
import type { Site } from './machine.ts';
import { none, type Offer, type Source } from './offer.ts';
import { DrainOperator } from './operator.ts';
import type { SimReader } from './reader.ts';

export interface WorkloadParts {
  readonly site: Site;
  readonly hosts: readonly SimHost[];
  readonly readers: readonly SimReader[];
  readonly invariants: EdgeInvariants;
}

export class Workload {
  readonly #parts: WorkloadParts;
  readonly #operator: DrainOperator;
  readonly #sources: readonly Source[];
  #isStopped = false;

  constructor(parts: WorkloadParts) {
    this.#parts = parts;
    this.#operator = new DrainOperator('operator', parts.site);
    this.#operator.start();
    this.#sources = this.#pick<Source[]>([['api'], ['api', 'api', 'file', 'container'], ['api', 'file', 'container']]);
    for (const host of parts.hosts) for (const offer of host.offers) this.#define(host, offer, false);
    this.#next(this.#pick([1_000, 3_000, 8_000]));
  }

  stop(): void {
    this.#isStopped = true;
  }

  async undoDrains(): Promise<void> {
    await this.#operator.undoAll();
    for (const { offers } of this.#parts.hosts) for (const { drained } of offers) drained.clear();
  }

  /** Makes one change. */
  change(host: SimHost): void {
    const { invariants, site } = this.#parts;
    // A process that starts, stops or is paused would read its sources at an unknown time.
    if (host.process !== undefined && !host.isServing) return;
    const offer = this.#pick(host.offers);
    const kind = site.random.below(10);
    if (kind < 7) this.#define(host, offer, kind < 3);
    else if (kind === 7) {
      const isOn = offer.maintenance === 'never' || offer.maintenance === 'no';
      site.journal.note(`CHANGE ${host.name} ${offer.id}: maintenance ${isOn}`);
      void host.setMaintenance(offer, isOn);
    } else if (kind === 8) {
      offer.isCrashed = !offer.isCrashed;
      site.journal.note(`CHANGE ${host.name} ${offer.id} ${offer.isCrashed ? 'crashes' : 'recovers'}`);
    } else void this.#drain(host, offer);
    invariants.update();
  }

  #next(everyMs: number): void {
    const { hosts, site } = this.#parts;
    site.timeline.after(2 * site.random.next() * everyMs, () => {
      if (this.#isStopped) return;
      this.change(this.#pick(hosts));
      this.#next(everyMs);
    });
  }

  #define(host: SimHost, offer: Offer, removes: boolean): void {
    const { journal, timeline } = this.#parts.site;
    if (offer.isBusy) return;
    const source = this.#pick(this.#sources);
    const port = removes ? none : this.#pick(offer.portsOf(source));
    journal.note(`CHANGE ${host.name} ${offer.id}: ${source} ${port}`);
    offer.changedMs = timeline.nowMs;
    if (source === 'file') host.setFile(offer, port);
    else if (source === 'container') host.setContainer(offer, port);
    else void host.register(offer, port);
  }

  async #drain(host: SimHost, offer: Offer): Promise<void> {
    const { invariants, readers, site } = this.#parts;
    const [port = none] = offer.possible(false);
    const instance = instanceIn(this.#pick(readers).catalog, { host, offer, port });
    if (instance === undefined) return;
    site.journal.note(`CHANGE ${host.name} ${offer.id}: drain ${port}`);
    offer.drained.add(port);
    const fromMs = site.timeline.nowMs - 1_000;
    const isConfirmed = await this.#operator.drain(instance);
    // A drain is over when its instance is deregistered.
    const isUnchanged = offer.changedMs < fromMs && host.trouble.recentMs === 0;
    if (isConfirmed && isUnchanged) invariants.drained({ host, offer, port });
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#parts.site.random.below(choices.length)]!;
  }
}
