// Checks what the clients of each reader get, at every change and four times a second. This file
// decides when a fact about an instance (subject.ts) becomes due: a deadline counts from the last
// disturbance of the parts that it needs. hold-model.ts and drain-model.ts say what else may end it.

import { Catalog } from '../../../registry/catalog/catalog.ts';
import type { RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import type { ExcuseName } from '../excuse-counts.ts';
import { Breach, demand } from '../journal.ts';
import type { AclInvariants } from './acl-invariants.ts';
import { type Known, stateOf, textOf } from './answer.ts';
import { DrainModel } from './drain-model.ts';
import { errorExcuses, gapExcuses, staleExcuses } from './excuses.ts';
import { HoldModel } from './hold-model.ts';
import type { SimHost } from './host.ts';
import { HostInvariants } from './host-invariants.ts';
import type { Machine, Site } from './machine.ts';
import type { SimReader } from './reader.ts';
import { checkTtlMs, keeperMs, leaseTtlMs, readMs, reportMs, rules, settleMs, spreadMs } from './rules.ts';
import type { Sources } from './sources.ts';
import { Subject } from './subject.ts';
import { SyncInvariants } from './sync-invariants.ts';
import { TrafficInvariants } from './traffic-invariants.ts';
import { TrafficModel } from './traffic-model.ts';
import { lookMs, Trouble } from './trouble.ts';

/** Without its agent: the lease, and the time that a keeper takes. */
const expiryMs = leaseTtlMs + keeperMs;

export interface Checked {
  readonly hosts: readonly SimHost[];
  readonly readers: readonly SimReader[];
  /** All candidates for the keeper. */
  readonly machines: readonly Machine[];
  readonly sources: Sources | undefined;
  readonly acls: AclInvariants;
}

export class EdgeInvariants {
  readonly subjects: readonly Subject[];
  readonly drains: DrainModel;
  readonly acls: AclInvariants;
  readonly syncs: SyncInvariants | undefined;
  readonly #holds: HoldModel;
  readonly #rules: TrafficModel;
  readonly #traffic = new Map<SimReader, TrafficInvariants>();
  readonly #site: Site;
  readonly #hosts: readonly HostInvariants[];
  readonly #readers: readonly SimReader[];
  readonly #machines: readonly Machine[];
  /** The subjects that have ever been defined, by service. */
  readonly #used = new Map<string, Subject[]>();
  /** There is no keeper, its machine is disturbed, or only its key is left. */
  readonly #keeperTrouble: Trouble;
  /** The keeper may have missed a compaction. */
  readonly #keeperLag: Trouble;
  /** There is a keeper. */
  readonly #term: Trouble;
  /** A reader cannot know which instances will be held. */
  readonly #doubt: Trouble;

  constructor(site: Site, { acls, hosts, readers, machines, sources }: Checked) {
    this.acls = acls;
    this.subjects = hosts.flatMap((host) =>
      host.offers.flatMap((offer) => offer.ports.map((port) => new Subject(host, offer, port))),
    );
    this.drains = new DrainModel(site.core.store, site.timeline);
    this.syncs = sources && new SyncInvariants(site, sources);
    this.#rules = new TrafficModel(site.core.store, site.timeline);
    if (site.hasRules)
      for (const each of readers) this.#traffic.set(each, new TrafficInvariants(site, each, this.#rules));
    this.#holds = new HoldModel(site, this.subjects, this.#rules);
    this.#site = site;
    this.#hosts = hosts.map((host) => new HostInvariants(site, host, this.subjects));
    this.#readers = readers;
    this.#machines = machines;
    for (const { service } of this.subjects) this.#used.set(service, []);
    this.#keeperTrouble = new Trouble(site.timeline);
    this.#keeperLag = new Trouble(site.timeline);
    this.#term = new Trouble(site.timeline);
    this.#doubt = new Trouble(site.timeline);
  }

  /** The machine whose process has the keeper's key. */
  get keeper(): Machine | undefined {
    const holder = this.#site.core.store.keeper?.replace('agent on ', '');
    return this.#machines.find(({ name }) => name === holder);
  }

  /** Takes note of a revision of the store. */
  see(changes: readonly RegistryChange[]): void {
    for (const change of changes) {
      const key = (change.after ?? change.before)!.key.toString();
      const subject = this.subjects.find(({ keys }) => keys.instance === key);
      if (subject === undefined) for (const host of this.#hosts) host.see(change);
      else this.#holds.see(subject, change);
      if (subject !== undefined && change.cause === 'deregistered') this.drains.deregistered(subject, change);
      if (subject !== undefined && change.cause === 'registered') this.drains.registered(subject, this.subjects);
    }
    this.syncs?.see(changes);
    this.update();
  }

  /** Takes note of what the hosts and their clients have done. */
  update(): void {
    const { core, timeline } = this.#site;
    const { nowMs } = timeline;
    for (const { host } of this.#hosts) {
      host.silence.set(!host.isInContact, nowMs);
      host.absence.set(!host.isServing, nowMs);
      if (host.link.isPaused || host.overload !== undefined) host.linkTrouble.note();
    }
    this.#rules.update();
    this.#holds.update();
    if (this.#holds.hasUndecided) this.#doubt.note();
    for (const subject of this.subjects) {
      const { host, offer, port } = subject;
      if (!offer.used.has(port)) continue;
      const used = this.#used.get(subject.service)!;
      if (!used.includes(subject)) used.push(subject);
      const possible = offer.possible(host.isBlind);
      const isCertain = possible.size === 1 && possible.has(port);
      const isWanted = !host.hasLeft && (offer.maintenance === 'never' || offer.maintenance === 'no');
      const isListening = host.isListening(port);
      subject.live.set(isCertain && isWanted && isListening && !this.drains.isOrdered(subject), nowMs);
      // After an absence of a TTL since the last report, the next agent waits for a new one.
      if (nowMs - host.absence.sinceMs > checkTtlMs - reportMs - lookMs && offer.hasTtl(port))
        subject.live.excuse('missedReport');
      subject.gone.set(!possible.has(port), nowMs);
      // A registration starts the TTL of its check again.
      if (subject.dead.sinceMs < offer.registeredMs) subject.dead.set(false, nowMs);
      subject.dead.set(!isListening, nowMs);
      subject.inMaintenance.set(isCertain && offer.maintenance === 'yes', nowMs);
      if (this.#holds.isUndecided(subject)) subject.undecidedMs = nowMs;
      const isHeld = core.store.keys.has(subject.keys.held) || this.#holds.isUndecided(subject);
      subject.unlisted.set(!isHeld && !this.#holds.isPassing(subject), nowMs);
    }
  }

  look(): void {
    const { core, timeline } = this.#site;
    if (!core.isWhole) core.trouble.note();
    for (const machine of this.#machines) if (!machine.isWhole) machine.trouble.note();
    this.#checkKeeper();
    const isKeeperSettled = this.#keeperTrouble.calmMs > keeperMs && core.trouble.calmMs > settleMs;
    for (const host of this.#hosts) host.check(isKeeperSettled);
    this.update();
    this.syncs?.look(isKeeperSettled);
    for (const subjects of this.#used.values()) for (const each of subjects) this.#makeDue(each, isKeeperSettled);
    for (const reader of this.#readers) {
      if (this.#isSettled(reader)) reader.syncedMs = timeline.nowMs;
      this.checkReader(reader, true);
      this.acls.check(reader, this.#isSettled(reader));
      this.#traffic.get(reader)?.check(this.#isSettled(reader));
    }
  }

  /** The history is about to be compacted up to the present. */
  compacted(): void {
    // A keeper that is away cannot learn afterwards whether an instance has expired or left, and must catch up first.
    if (this.#site.core.trouble.calmMs <= settleMs) this.#keeperLag.note();
    for (const model of [this.#holds, this.drains, ...this.#hosts]) model.compacted();
  }

  /** The registry is that of an earlier time, until the agents have corrected it. */
  restored(): void {
    this.#site.core.trouble.note();
    for (const { live, gone, dead, inMaintenance, unlisted } of this.subjects) {
      for (const fact of [live, gone, dead, inMaintenance]) fact.excuse('restored');
      unlisted.set(false, 0);
    }
    for (const model of [this.#holds, ...this.#hosts]) model.restored();
    this.drains.restored(this.subjects);
    this.syncs?.restored();
  }

  /** The next agent of this machine starts its checks from scratch. */
  checksForgotten(machine: Machine): void {
    for (const { host, live } of this.subjects) if (host === machine) live.excuse('checksForgotten');
  }

  expectRecovery(host: SimHost): void {
    this.#hosts.find((each) => each.host === host)!.expectRecovery();
  }

  #isSettled({ trouble }: Machine): boolean {
    return Math.min(trouble.calmMs, this.#site.core.trouble.calmMs) > settleMs;
  }

  #checkKeeper(): void {
    const { keeper } = this;
    if (keeper?.isWhole !== true || !keeper.isKeeper) this.#keeperTrouble.note();
    if (this.#site.core.store.keeper !== undefined) this.#term.note();
    const candidate = this.#readers.find((reader) => this.#isSettled(reader));
    demand(
      candidate === undefined || this.#term.calmMs < keeperMs,
      () => `${rules.keeper}: ${candidate!.name} has not taken over`,
    );
  }

  #makeDue(subject: Subject, isKeeperSettled: boolean): void {
    const { core, timeline } = this.#site;
    const { nowMs } = timeline;
    const { host, keys, live, gone, dead, inMaintenance, unlisted } = subject;
    if (core.trouble.calmMs <= settleMs) return;
    const needsKeeper =
      core.store.keys.has(keys.held) || core.store.keys.has(keys.mark) || this.#holds.isUndecided(subject);
    if (needsKeeper && !isKeeperSettled) subject.stalledMs = nowMs;
    if (nowMs - subject.stalledMs <= readMs) return;
    if (this.#isSettled(host)) {
      for (const fact of [live, gone, dead, inMaintenance]) if (nowMs - fact.sinceMs > spreadMs) fact.makeDue(nowMs);
    }
    // Whatever happens to its agent: it leaves with the lease, and having left, it stays away.
    const hasExpired = nowMs - Math.max(dead.sinceMs, host.silence.sinceMs) > expiryMs;
    const mayArrive = host.linkTrouble.calmMs <= readMs && core.store.keys.has(keys.node);
    const hasLeft = !mayArrive && nowMs - dead.sinceMs > spreadMs && nowMs - unlisted.sinceMs > readMs;
    if (hasLeft || (hasExpired && core.trouble.calmMs > expiryMs)) dead.makeDue(nowMs);
  }

  /** `isAtRest`: no change is being delivered. */
  checkReader(reader: SimReader, isAtRest = false): void {
    if (!reader.isServing) return;
    for (const [service, subjects] of this.#used) {
      const clients = reader.clientsOf(service);
      const answer = clients.ask();
      if (isAtRest) clients.check(answer);
      const isExcused = this.#site.journal.excuses.note(
        errorExcuses,
        answer.kind === 'error' && this.#whyUnable(reader),
      );
      if (answer.kind === 'error')
        demand(isExcused, () => `${rules.answers}: ${reader.name} says of ${service}: ${answer.why}`);
      else if (answer.kind !== 'pending') for (const subject of subjects) this.#checkAnswer(reader, subject, answer);
    }
    this.syncs?.checkReader(reader, isAtRest);
    const filtered = reader.clientsWithToken().ask();
    if (isAtRest) reader.clientsWithToken().check(filtered);
  }

  #whyUnable(reader: SimReader): ExcuseName<typeof errorExcuses> | undefined {
    const unsyncedMs = this.#site.timeline.nowMs - Math.max(reader.startedMs, reader.syncedMs) + readMs;
    // Without the cluster, there is the saved copy. That of a part may lack the service.
    const mayLackCopy = reader.follow === 'used' || !reader.hasStarted || !reader.disk.isFaultless;
    if (mayLackCopy && !this.#isSettled(reader)) return 'noCopy';
    if (Math.min(this.#doubt.calmMs, this.#keeperTrouble.calmMs) <= unsyncedMs) return 'undecided';
    return this.#keeperLag.calmMs <= unsyncedMs ? 'keeperBehind' : undefined;
  }

  #checkAnswer(reader: SimReader, subject: Subject, answer: Known): void {
    const { syncedMs } = reader;
    const instance = answer.listed.find(({ slot }) => slot === subject.slot);
    const isReturned = answer.returned.includes(subject.slot);
    const { excuses } = this.#site.journal;
    const { dead, gone, inMaintenance, live } = subject;
    const isExcused = excuses.note(gapExcuses, !isReturned && this.#whyMissing(reader, subject, answer));
    const whyListed = instance && gone.excuseFor(syncedMs);
    const whyReturned = isReturned && (dead.excuseFor(syncedMs) ?? inMaintenance.excuseFor(syncedMs));
    excuses.note(staleExcuses, whyListed ?? whyReturned);
    let rule: string | undefined;
    if (instance !== undefined && gone.dueMs <= syncedMs) rule = rules.gone;
    else if (!isReturned) rule = live.dueMs <= syncedMs && !isExcused ? rules.live : undefined;
    else if (dead.dueMs <= syncedMs) rule = rules.dead;
    else if (inMaintenance.dueMs <= syncedMs) rule = `${rules.kept}, nor is a maintenance`;
    else if (this.drains.dueMs(subject) <= syncedMs) rule = rules.drain;
    if (rule !== undefined)
      throw new Breach(`${rule}: ${subject} is ${stateOf(instance)} in ${reader.name}: ${textOf(answer)}`);
  }

  #whyMissing(reader: SimReader, subject: Subject, answer: Known): ExcuseName<typeof gapExcuses> | undefined {
    const { live, service, slot, undecidedMs } = subject;
    if (live.dueMs > reader.syncedMs) return live.excuseFor(reader.syncedMs);
    if (this.drains.mayBeAhead(subject, reader.catalog.revision)) return 'markAhead';
    // A process that starts before the keeper's decision cannot know the instance. It may return the
    // others of the service, but must not say that there is none.
    const isUnknown = reader.syncedMs <= undecidedMs + lookMs && !reader.clientsOf(service).returned.has(slot);
    return isUnknown && answer.kind !== 'absent' ? 'undecided' : undefined;
  }

  /** Each reader has what a new one would read. */
  async checkAgreement(): Promise<void> {
    const layout = rollcallLayout();
    const fresh = new Catalog([layout]);
    fresh.load(layout, await this.#site.core.registry(), this.#site.core.revision);
    this.syncs?.checkAgreement();
    const wanted = linesOf(fresh);
    for (const reader of this.#readers) {
      const has = linesOf(reader.catalog);
      const differing = [...has, ...wanted].filter((line) => has.includes(line) !== wanted.includes(line));
      demand(differing.length === 0, () => `${rules.agree}: ${reader.name} and the store differ in ${differing}`);
    }
  }
}

function linesOf(catalog: Catalog): readonly string[] {
  const members = [...catalog.services()].flatMap((service) => [...service.whole().members()]);
  return [...members.map(({ instance }) => instance), ...catalog.nodes()].map((it) => JSON.stringify(it));
}
