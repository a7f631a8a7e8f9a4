// What operators do with the processes of Kubernetes and Consul: they change them there, and drain them here.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { drainedKey, withoutTwins } from '../../../registry/records/drains/drained-instances.ts';
import type { Site } from './machine.ts';
import type { DrainOperator } from './operator.ts';
import { movingNode, type SourcedProcess } from './sources.ts';
import type { SyncInvariants } from './sync-invariants.ts';

export interface SourceWorkloadParts {
  readonly site: Site;
  readonly syncs: SyncInvariants;
  readonly operator: DrainOperator;
  readonly schedule: Random;
}

export class SourceWorkload {
  readonly #parts: SourceWorkloadParts;
  #isStopped = false;

  constructor(parts: SourceWorkloadParts) {
    this.#parts = parts;
    this.#next([1_000, 2_500, 6_000][parts.schedule.below(3)]!);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async undoDrains(): Promise<void> {
    for (const process of this.#parts.syncs.sources.processes) await this.#undo(process);
  }

  #next(everyMs: number): void {
    const { schedule, site, syncs } = this.#parts;
    site.timeline.after(2 * schedule.next() * everyMs, () => {
      if (this.#isStopped) return;
      const random = seededRandom(schedule.below(2 ** 31));
      const present = syncs.sources.processes.filter(({ inSource, isPod }) => inSource || !isPod);
      // The host that moves has most to offer.
      const process =
        present[random.below(present.length + 2)] ?? present.find(({ name }) => name.startsWith(movingNode))!;
      const isDrained = Number.isFinite(process.drained.dueMs);
      if (random.below(isDrained ? 8 : 2) > 0) syncs.sources.change(process, random);
      else void (isDrained ? this.#undo(process) : this.#drain(process, random));
      syncs.update();
      this.#next(everyMs);
    });
  }

  async #drain(process: SourcedProcess, random: Random): Promise<void> {
    const { operator, site, syncs } = this.#parts;
    const [instance, another] = withoutTwins(syncs.sources.stored(process));
    // The drain of a record whose deregistration is on its way ends with that.
    if (instance === undefined || another !== undefined || !(process.inSource || process.inRollcall)) return;
    const node = process.isPod || random.below(6) > 0 ? undefined : { name: process.name.split('/')[0]! };
    site.journal.note(`CHANGE drain ${node?.name ?? process}`);
    process.wasOrdered = true;
    process.drainsUnderWay++;
    const revision = await operator.drain([instance], node);
    process.drainsUnderWay--;
    const inConsul = revision === undefined ? undefined : await operator.askBridges([instance]);
    // The command fails if the process has got another key before its mark was set.
    const isKnown = ({ node, service, slot }: typeof instance): boolean =>
      node !== instance.node || site.core.store.keys.has(drainedKey(service, slot));
    const stored = syncs.sources.stored(process);
    if (
      inConsul === undefined ||
      stored.length === 0 ||
      !stored.every(isKnown) ||
      syncs.sources.marksOf(process).length === 0
    )
      return;
    site.journal.note(`the drain of ${process} is confirmed; in Consul, it is ${inConsul}`);
    syncs.confirmed(process, revision!);
    if (inConsul === 'out' && Number.isFinite(process.drained.dueMs)) syncs.checkOutOfConsul(instance);
  }

  #undo(process: SourcedProcess): Promise<void> {
    const { operator, site, syncs } = this.#parts;
    site.journal.note(`CHANGE undo the drain of ${process}`);
    for (const namesake of syncs.sources.processes.filter(({ name }) => name === process.name)) syncs.undone(namesake);
    return operator.undo(
      syncs.sources.marksOf(process),
      process.isPod ? undefined : { name: process.name.split('/')[0]! },
    );
  }
}
