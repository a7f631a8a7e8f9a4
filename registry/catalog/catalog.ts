// The registry of one datacenter in memory. A feed gives it a snapshot of each key layout, and then
// changes. This file sends each key to the part that owns it; stored-entries.ts has the instances
// and nodes with their indexes. It has no sockets or clocks, and does not know whether it is current
// or complete: follow/datacenter.ts knows that, and the resolver decides what clients get.

import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { DrainMarks } from '../records/drains/drain-marks.ts';
import type { Instance } from '../records/instances/instance.ts';
import { instanceKey, type KeyLayout, type Reading } from '../records/layouts/key-layout.ts';
import { dnsLabel, serviceOctetsMax } from '../records/names/dns-label.ts';
import { everyService } from '../records/routing/routing-keys.ts';
import { readCopiedNode } from '../records/sync/copied-nodes.ts';
import type { Occupant } from './address-index.ts';
import { CatalogChanges } from './catalog-changes.ts';
import type { Departures } from './departures.ts';
import { FailedHosts } from './failed-hosts.ts';
import type { HostNames } from './host-names.ts';
import type { FullStore } from './may-be-held.ts';
import { OwnChecks } from './own-checks.ts';
import { RoutingTable } from './routing-table.ts';
import type { InstanceEntry, Versioned } from './selection.ts';
import type { ServiceEntry } from './service-entry.ts';
import { SilentInstances } from './silent-instances.ts';
import { type CatalogEntry, type RecordedNode, StoredEntries, type UnreadableEntry } from './stored-entries.ts';

export interface CatalogOptions {
  /** Called once for every unreadable value, and again only after a new write. */
  readonly onUnreadable?: (entry: UnreadableEntry) => void;
  /** Turns a stored instance or node into what clients here see of it. */
  readonly translate?: ((reading: Reading) => Reading) | undefined;
}

export class Catalog implements Versioned {
  /** When its parts changed last, and who waits for that. */
  readonly changes = new CatalogChanges();
  readonly layouts: readonly KeyLayout[];
  readonly routing: RoutingTable;
  readonly drains: DrainMarks;
  readonly failed: FailedHosts;
  /** Undefined if instances are dropped as soon as their leases expire. */
  readonly silent: SilentInstances | undefined;
  readonly #ownChecks = new OwnChecks();
  readonly #entries: StoredEntries;
  /** Our own layout, which has the keys of the parts above. */
  readonly #own: KeyLayout | undefined;
  readonly #translate: (reading: Reading) => Reading;
  /** The latest revision of each layout that has been loaded. */
  readonly #loaded = new Map<KeyLayout, number>();
  readonly #prepared = new WeakMap<KeyValue, Reading>();

  constructor(layouts: readonly KeyLayout[], { onUnreadable = () => {}, translate }: CatalogOptions = {}) {
    this.layouts = layouts;
    this.#own = layouts.find(({ holdsExpired }) => holdsExpired !== undefined);
    this.#translate = translate ?? ((reading) => reading);
    const prefix = this.#own?.prefix ?? defaultPrefix;
    this.routing = new RoutingTable(prefix);
    this.drains = new DrainMarks(prefix);
    this.silent = this.#own?.holdsExpired ? new SilentInstances(prefix) : undefined;
    this.#entries = new StoredEntries({
      changes: this.changes,
      onUnreadable,
      amend: (key, instance) =>
        this.routing.intentions.applyTo(this.drains.applyTo(key, this.#ownChecks.applyTo(key, instance))),
      onRecord: (instance, by) => this.drains.see(instance, by),
      onNode: (name, revision) => this.failed.nodeChanged(name, revision),
    });
    this.failed = new FailedHosts({ prefix, entries: this.#entries, translate: this.#translate });
  }

  /** Increases with every change in the catalog. */
  get version(): number {
    return this.changes.version;
  }

  /** The latest store revision seen. */
  get revision(): number {
    return this.changes.revision;
  }

  /** Whether every layout has been loaded. */
  get complete(): boolean {
    return this.#loaded.size === this.layouts.length;
  }

  /** All host names that instances and nodes have as their address. */
  get hostNames(): HostNames {
    return this.#entries.hostNames;
  }

  get departures(): Departures {
    return this.#entries.departures;
  }

  get unreadableCount(): number {
    return this.#entries.unreadable.size;
  }

  hasLoaded(layout: KeyLayout): boolean {
    return this.#loaded.has(layout);
  }

  /** Looks up a service by its DNS label, or by its own name if that is a label of 63 octets. */
  service(label: string): ServiceEntry | undefined {
    return this.#entries.services.get(label.length > serviceOctetsMax ? dnsLabel(label, serviceOctetsMax) : label);
  }

  services(): Iterable<ServiceEntry> {
    return this.#entries.services.values();
  }

  *instances(): Generator<Instance> {
    for (const entry of this.services()) for (const { instance } of entry.whole().members()) yield instance;
  }

  /** One of `instances`, as it would be if its node were not drained. */
  withoutNodeDrain(instance: Instance): Instance {
    if (!instance.isNodeDrained) return instance;
    const key = Buffer.from(instanceKey(instance.service, instance.slot, this.#own?.prefix)).toString('latin1');
    const registered = this.#entries.registered(key);
    return registered === undefined
      ? instance
      : this.routing.intentions.applyTo(this.drains.applyOwnTo(key, registered));
  }

  /** The records of the instances that Consul's clients see on this node. */
  instancesOn(node: string): readonly Instance[] {
    return this.#entries.instancesOn(node);
  }

  /** The instances that run on this node, or that Consul's clients see there. Its name may be in any case. */
  membersOn(node: string): readonly InstanceEntry[] {
    return this.#entries.membersOn(node);
  }

  /** The instances and nodes that have a check which does not pass. */
  ailing(): Iterable<Occupant> {
    return this.#entries.ailing;
  }

  /** The index of the latest change of this service, deletions included. */
  serviceRevision(label: string): number {
    return this.service(label)?.revision ?? this.changes.ofAbsentService(label);
  }

  /** Like `serviceRevision`, except that changes of health do not count. */
  definitionRevision(label: string): number {
    return this.service(label)?.definitionRevision ?? this.changes.ofAbsentService(label);
  }

  /** Looks up a node by its name, in any case. */
  node(name: string): RecordedNode | undefined {
    this.#entries.showsNodes();
    return this.#entries.nodes.named(name);
  }

  /** Looks up a node by its DNS label, or by its own name if that has dots. */
  nodeNamed(name: string): RecordedNode | undefined {
    return this.#entries.nodes.inDns(name);
  }

  /** Whether the names of any nodes end with `.name`. */
  hasNodeBelow(name: string): boolean {
    return this.#entries.nodes.hasBelow(name);
  }

  nodes(): Iterable<RecordedNode> {
    return this.#entries.nodes.all();
  }

  /** The nodes and instances at an IP address, given as 4 or 16 octets. */
  at(address: Buffer): Iterable<Occupant> {
    return this.#entries.at(address);
  }

  unreadable(): Iterable<UnreadableEntry> {
    return this.#entries.unreadable.values();
  }

  /** Instances and nodes as they are at this moment; later changes do not affect the result. */
  entries(): Iterable<CatalogEntry> {
    return this.#entries.snapshot((key, instance) => this.drains.applyTo(key, instance));
  }

  // Called by the feed.

  /** Parses values ahead of `load`, to shorten it. */
  prepare(layout: KeyLayout, keyValues: readonly KeyValue[]): void {
    for (const kv of keyValues) this.#prepared.set(kv, read(layout, kv));
  }

  /** Replaces all entries of `layout` with the contents of the store at `revision`. */
  load(layout: KeyLayout, stored: readonly KeyValue[], revision: number): void {
    for (const _ of this.loadInSteps(layout, stored, revision));
  }

  /**
   * Like `load`, with a step for each key. Between steps, each entry is the old or the new one, and
   * none that stays is missing. Nothing else may change the catalog meanwhile.
   */
  *loadInSteps(layout: KeyLayout, stored: readonly KeyValue[], revision: number): Generator<void> {
    const silent = layout === this.#own ? this.silent : undefined;
    const [plain, marks, keepers, present] = [[] as KeyValue[], [] as KeyValue[], [] as KeyValue[], new Set<string>()];
    for (const kv of stored) {
      (this.drains.owns(kv.key) ? marks : silent?.isOurs(kv.key) ? keepers : plain).push(kv);
      present.add(kv.key.toString('latin1'));
      yield;
    }
    if (layout === this.#own) {
      // Marks come first, or a drained instance would be returned between two steps.
      for (const target of this.drains.replace(marks)) this.#entries.amendAgain(target, revision);
      this.routing.retain(present);
      this.#followRouting(revision);
      this.failed.retain(present, revision);
    }
    const rest = silent?.contents(keepers, present, revision) ?? [];
    for (const { key } of rest) present.add(key.toString('latin1'));
    for (const kv of plain.concat(rest)) {
      this.#put(layout, kv, revision);
      yield;
    }
    // After a wipe or a restore, the keeper knows nothing of what is missing.
    const survives = revision < (this.#loaded.get(layout) ?? 0) ? undefined : silent?.survivors(keepers, revision);
    yield* this.#entries.retain(
      layout,
      revision,
      (key, member) => present.has(key) || (member !== undefined && survives?.(key, member) === true),
    );
    this.#filled(layout, revision);
  }

  /** Fills a layout with the entries that an earlier process has saved. */
  restore(layout: KeyLayout, entries: readonly CatalogEntry[], revision: number): void {
    const prefix = Buffer.from(layout.prefix).toString('latin1');
    for (const { key, reading, ...revisions } of entries) {
      if (!key.startsWith(prefix)) continue;
      if (reading.kind === 'instance') this.silent?.restore(key, reading.instance.hold);
      this.#entries.put({ layout, key, reading: this.#translate(reading), revisions, readAt: revision });
    }
    this.#filled(layout, revision);
  }

  /** Forgets a layout of another system, whose entries are too old. */
  unload(layout: KeyLayout): void {
    for (const _ of this.#entries.retain(layout, this.revision, () => false));
    this.#loaded.delete(layout);
    this.changes.loaded(this.revision, false);
  }

  /** Applies changes in order. */
  apply(layout: KeyLayout, events: readonly Event[], revision: number): void {
    this.#apply(layout, (layout === this.#own ? this.silent?.changes(events) : undefined) ?? events);
    this.#loaded.set(layout, revision);
    this.#applied(revision);
  }

  /**
   * One service is now complete, as it was at `revision`; its earlier deletions were not seen.
   * Without a label, any number of services are.
   */
  wasRead(label: string | undefined, revision: number): void {
    // A client that waits for an absent service has had the right answer.
    if (label !== undefined && this.service(label) !== undefined) this.#entries.touchService(label, revision);
    else this.changes.wake(label);
    this.#applied(revision);
  }

  /** The keeper has had this much more time. Returns how many instances are dropped without it. */
  waitedForKeeper(ms: number, isCandidate: boolean, store?: FullStore): number {
    const deletions = this.silent?.waited(ms, isCandidate, store && { store, entries: this.#entries }) ?? [];
    if (deletions.length > 0) this.#apply(this.#own!, deletions);
    if (deletions.length > 0 || this.silent?.hasEndedWait) this.#applied(this.revision);
    return deletions.length;
  }

  /** `key` is in latin1. */
  hasInstance(key: string): boolean {
    return this.#entries.registered(key) !== undefined;
  }

  /** Whether `overrule` has changed the instance with this key. */
  isOverruled(key: string): boolean {
    return this.#ownChecks.has(key);
  }

  /** See own-checks.ts. `known`: undefined if the agent no longer has the instance. */
  overrule(instances: Iterable<readonly [key: string, known: Instance | undefined]>): void {
    let hasChanged = false;
    for (const [key, known] of instances) {
      const registered = this.#entries.registered(key);
      if (registered === undefined || !this.#ownChecks.set(key, { known, registered })) continue;
      this.#entries.amendAgain({ key }, this.revision);
      hasChanged = true;
    }
    if (hasChanged) this.#applied(this.revision);
  }

  #apply(layout: KeyLayout, events: readonly Event[]): void {
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      if (this.drains.owns(kv.key)) {
        const targets = this.drains.change(kv, type === EventEventType.PUT);
        for (const target of targets) this.#entries.amendAgain(target, kv.modRevision);
        // A drained node need not have instances.
        if (targets.some((target) => 'node' in target)) this.changes.touchPart('nodes', kv.modRevision);
      } else if (type === EventEventType.PUT) {
        this.#put(layout, kv);
      } else {
        this.#delete(kv);
      }
    }
  }

  /** `readAt`: the revision of the snapshot that has this key. Deletions before it were not seen. */
  #put(layout: KeyLayout, kv: KeyValue, readAt?: number): void {
    if (this.failed.owns(kv.key)) {
      this.failed.put(kv);
      return;
    }
    const key = kv.key.toString('latin1');
    const stored = this.routing.owns(kv.key) ? this.routing.put(kv) : (this.#prepared.get(kv) ?? read(layout, kv));
    const reading = this.#withHold(key, this.#translate(stored));
    this.#entries.put({ layout, key, reading, revisions: kv, ...(readAt !== undefined && { readAt }) });
    this.#followRouting(readAt ?? kv.modRevision);
  }

  #withHold(key: string, reading: Reading): Reading {
    if (reading.kind !== 'instance') return reading;
    const hold = this.silent?.holdOf(key);
    return hold === undefined ? reading : { kind: 'instance', instance: { ...reading.instance, hold } };
  }

  #delete({ key: octets, modRevision }: KeyValue): void {
    const key = octets.toString('latin1');
    if (this.failed.owns(octets)) this.failed.delete(key, modRevision);
    if (this.routing.owns(octets)) this.routing.delete(octets.toString());
    this.#ownChecks.forget(key);
    this.#entries.delete(key, modRevision);
    this.#followRouting(modRevision);
  }

  #followRouting(revision: number): void {
    const { changedAliases, intentions, rules } = this.routing;
    const { changedZeros } = rules;
    if (intentions.switched.size + changedAliases.size + changedZeros.size === 0) return;
    for (const label of intentions.switched) this.#entries.amendAgain({ label }, revision);
    // Clients that wait for a change of these names get another service now, or other instances.
    const divided = changedZeros.has(everyService) ? this.#entries.services.keys() : changedZeros;
    for (const label of [...changedAliases, ...divided]) this.#entries.touchService(label, revision);
    if (changedAliases.size + changedZeros.size > 0) this.routing.answersRevision = revision;
    for (const labels of [intentions.switched, changedAliases, changedZeros]) labels.clear();
  }

  /** All entries of the layout have been replaced. */
  #filled(layout: KeyLayout, revision: number): void {
    const hasRestarted = revision < (this.#loaded.get(layout) ?? 0);
    if (hasRestarted) this.#entries.restartIndexes(revision);
    this.#loaded.set(layout, revision);
    this.#ownChecks.retain((key) => this.hasInstance(key));
    this.silent?.settle((label) => this.#entries.hasKeyOf(label), hasRestarted);
    this.changes.loaded(revision, hasRestarted);
  }

  #applied(revision: number): void {
    if (this.silent?.settle((label) => this.#entries.hasKeyOf(label))) this.changes.wake();
    this.changes.applied(revision);
  }
}

function read(layout: KeyLayout, { key, value }: KeyValue): Reading {
  const text = key.toString();
  return readCopiedNode(text, value) ?? layout.read(text, value);
}
