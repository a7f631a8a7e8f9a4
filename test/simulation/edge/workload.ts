// What operators and services do all the time: they change files, call the API, start and stop
// containers, crash, recover, drain instances and nodes, and undo that.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import type { SimHost } from './host.ts';
import type { EdgeInvariants } from './invariants.ts';
import type { Site } from './machine.ts';
import { none, type Offer, type Source } from './offer.ts';
import { DrainOperator } from './operator.ts';
import { SourceWorkload } from './source-workload.ts';
import type { Subject } from './subject.ts';

export type ChangeKind = 'removal' | 'definition' | 'maintenance' | 'crash' | 'drain' | 'lasting drain';

/** Kinds of changes, each as often as it is to be drawn. */
const usualChanges = Object.entries({ removal: 3, definition: 4, maintenance: 1, crash: 1, drain: 3 }).flatMap(
  ([kind, weight]) => Array<ChangeKind>(weight).fill(kind as ChangeKind),
);

export interface WorkloadParts {
  readonly site: Site;
  readonly hosts: readonly SimHost[];
  readonly invariants: EdgeInvariants;
  /** Draws the time and host of each change, and nothing that depends on the state of the run. */
  readonly schedule: Random;
  /** The kinds of changes, and the mean time between them; undefined lets the seed choose. */
  readonly changes: readonly ChangeKind[] | undefined;
  readonly everyMs: number | undefined;
}

export class Workload {
  readonly #parts: WorkloadParts;
  readonly #operator: DrainOperator;
  readonly #sources: readonly Source[];
  readonly #ofSources: SourceWorkload | undefined;
  #isStopped = false;

  constructor(parts: WorkloadParts) {
    this.#parts = parts;
    const { schedule } = parts;
    this.#operator = new DrainOperator('operator', parts.site);
    this.#operator.start();
    this.#sources = pick<Source[]>(schedule, [
      ['api'],
      ['api', 'api', 'file', 'container'],
      ['api', 'file', 'container'],
    ]);
    for (const host of parts.hosts) for (const offer of host.offers) this.#define(host, offer, false, schedule);
    this.#next(parts.everyMs ?? pick(schedule, [1_000, 3_000, 8_000]));
    const { syncs } = parts.invariants;
    if (syncs !== undefined)
      this.#ofSources = new SourceWorkload({
        ...parts,
        syncs,
        operator: this.#operator,
        schedule: seededRandom(schedule.below(2 ** 31)),
      });
  }

  stop(): void {
    this.#isStopped = true;
    this.#ofSources?.stop();
  }

  async undoDrains(): Promise<void> {
    for (const host of this.#parts.hosts) await this.#undo(this.#subjectsOf(host), host);
    await this.#ofSources?.undoDrains();
  }

  /** Makes one change. */
  change(host: SimHost, random: Random): void {
    const { changes = usualChanges, invariants, site } = this.#parts;
    // A process that starts, stops or is paused would read its sources at an unknown time.
    if (host.process !== undefined && !host.isServing) return;
    const offer = pick(random, host.offers);
    const kind = pick(random, changes);
    if (kind === 'removal' || kind === 'definition') this.#define(host, offer, kind === 'removal', random);
    else if (kind === 'maintenance') {
      const isOn = offer.maintenance === 'never' || offer.maintenance === 'no';
      site.journal.note(`CHANGE ${host.name} ${offer.id}: maintenance ${isOn}`);
      void host.setMaintenance(offer, isOn);
    } else if (kind === 'crash') {
      offer.isCrashed = !offer.isCrashed;
      site.journal.note(`CHANGE ${host.name} ${offer.id} ${offer.isCrashed ? 'crashes' : 'recovers'}`);
    } else if (kind === 'lasting drain') this.#drainFirstHost();
    else this.#changeDrain(host, offer, random);
    invariants.update();
  }

  #next(everyMs: number): void {
    const { hosts, schedule, site } = this.#parts;
    site.timeline.after(2 * schedule.next() * everyMs, () => {
      if (this.#isStopped) return;
      this.change(pick(schedule, hosts), seededRandom(schedule.below(2 ** 31)));
      this.#next(everyMs);
    });
  }

  #define(host: SimHost, offer: Offer, removes: boolean, random: Random): void {
    const { journal, timeline } = this.#parts.site;
    if (offer.isBusy) return;
    const source = pick(random, this.#sources);
    const port = removes ? none : pick(random, offer.portsOf(source));
    journal.note(`CHANGE ${host.name} ${offer.id}: ${source} ${port}`);
    offer.changedMs = timeline.nowMs;
    // A removal may end a drain while the instance is not registered, and also the drains of its former ports.
    if (removes) this.#parts.invariants.drains.undone(this.#subjectsOf(host).filter((it) => it.offer === offer));
    if (source === 'file') host.setFile(offer, port);
    else if (source === 'container') host.setContainer(offer, port);
    else void host.register(offer, port);
  }

  #changeDrain(host: SimHost, offer: Offer, random: Random): void {
    const { core } = this.#parts.site;
    const all = this.#subjectsOf(host);
    const has = (key: string): boolean => core.store.keys.has(key);
    const registered = all.filter(({ keys }) => has(keys.instance) || has(keys.held));
    const own = registered.filter((subject) => subject.offer === offer);
    if (has(all[0]!.keys.nodeMark)) void this.#undo(all, host);
    else if (random.below(5) === 0) void this.#drain(registered, host);
    else if (own.some(({ keys }) => has(keys.mark))) void this.#undo(own);
    else if (own.length > 0) void this.#drain(own);
  }

  #drainFirstHost(): void {
    const { hosts, site } = this.#parts;
    const { keys } = this.#subjectsOf(hosts[0]!)[0]!;
    if (!site.core.store.keys.has(keys.nodeMark)) void this.#drain([], hosts[0]);
  }

  async #drain(instances: readonly Subject[], node?: SimHost): Promise<void> {
    const { invariants, site } = this.#parts;
    site.journal.note(`CHANGE drain ${node?.name ?? instances}`);
    invariants.drains.begun(instances, node);
    const revision = await this.#operator.drain(instances, node);
    if (revision === undefined) return;
    site.journal.note(`the drain of ${node?.name ?? instances} is confirmed`);
    invariants.drains.confirmed(revision, instances, node);
    invariants.look();
    if (invariants.syncs === undefined || (await this.#operator.askBridges(instances)) !== 'out') return;
    for (const { drained, host, keys, port } of instances) {
      const isInForce = Number.isFinite(drained.dueMs) && site.core.store.keys.get(keys.mark)?.modRevision === revision;
      if (isInForce) invariants.syncs.checkOutOfConsul({ address: host.address, port });
    }
  }

  #undo(instances: readonly Subject[], node?: SimHost): Promise<void> {
    const { invariants, site } = this.#parts;
    site.journal.note(`CHANGE undo the drain of ${node?.name ?? instances}`);
    invariants.drains.undone(instances, node);
    return this.#operator.undo(instances, node);
  }

  #subjectsOf(host: SimHost): readonly Subject[] {
    return this.#parts.invariants.subjects.filter((subject) => subject.host === host);
  }
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}
