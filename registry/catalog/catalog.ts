// The registry in memory: services with their instances, nodes, and the entries that could not be
// read. One mirror per key layout feeds it (a snapshot, then changes), and it answers lookups by
// DNS label without a request to the cluster. It has no sockets, clocks or policy: instance.ts
// decides which instances may be returned, the caller how answers look.

import type { Event, KeyValue } from '../../common/api/generated/messages.ts';
import { dnsLabel, serviceOctetsMax } from '../model/dns-label.ts';
import { DrainedInstances } from '../model/drained-instances.ts';
import { defaultPrefix, type KeyLayout, type Reading } from '../model/key-layout.ts';
import { formatNode, type Node, nodeNameOf } from '../model/node.ts';
import { AddressIndex, type Occupant } from './address-index.ts';
import { CatalogChanges } from './catalog-changes.ts';
import { hasSameDefinition } from './catalog-parts.ts';
import { HostNames } from './host-names.ts';
import { NodeIndex } from './node-index.ts';
import { RoutingTable } from './routing-table.ts';
import type { Member, Revisions, Versioned } from './selection.ts';
import { ServiceEntry } from './service-entry.ts';
import { SilentInstances } from './silent-instances.ts';

/** An entry in the store that is not valid. It is reported to operators but not used in answers. */
export interface UnreadableEntry {
  readonly key: string;
  readonly problem: string;
  readonly modRevision: number;
}

export interface RecordedNode extends Node, Revisions {}

/** An instance or a node as the catalog has it, so that another process can restore it. */
export interface CatalogEntry extends Revisions {
  /** In latin1. */
  readonly key: string;
  readonly reading: Extract<Reading, { readonly kind: 'instance' | 'node' }>;
}

/**
 * What the catalog must have for an answer. `service` is a name or a label; `exists` says that the
 * asker knows that; `isGuess` that a name which the keeper has not listed is not worth a read.
 */
export type Need =
  | 'everything'
  | 'nodes'
  | 'routing'
  | { readonly service: string; readonly exists?: boolean; readonly isGuess?: boolean };

/** The entry in the catalog for a stored key. */
type Held =
  | { readonly layout: KeyLayout; readonly kind: 'instance'; readonly entry: ServiceEntry; readonly member: Member }
  | { readonly layout: KeyLayout; readonly kind: 'node'; readonly node: RecordedNode }
  | { readonly layout: KeyLayout; readonly kind: 'problem' };

const deleteEvent = 1;

export class Catalog implements Versioned {
  /** When its parts changed last, and who waits for that. */
  readonly changes = new CatalogChanges();
  /** Undefined if no layout holds instances whose leases expired. */
  readonly silent: SilentInstances | undefined;
  readonly #holding: KeyLayout | undefined;
  /** Undefined without our own layout. */
  readonly drains: DrainedInstances | undefined;
  readonly routing: RoutingTable;
  /** All host names that instances and nodes have as their address. */
  readonly hostNames = new HostNames();
  readonly #layouts: readonly KeyLayout[];
  readonly #onUnreadable: (entry: UnreadableEntry) => void;
  /** The latest revision of each layout that has been loaded. */
  readonly #loaded = new Map<KeyLayout, number>();
  /** By key. Keys are bytes, so the map uses their latin1 form, which is exact; texts use UTF-8. */
  readonly #held = new Map<string, Held>();
  readonly #services = new Map<string, ServiceEntry>();
  readonly #nodes = new NodeIndex<RecordedNode>();
  readonly #unreadable = new Map<string, UnreadableEntry>();
  #addresses: AddressIndex | undefined;
  readonly #prepared = new WeakMap<KeyValue, Reading>();
  /** Set during `needsOf`. */
  #needs: Need[] | undefined;

  /** `onUnreadable` is called once for every unreadable value, and again only after a new write. */
  constructor(layouts: readonly KeyLayout[], onUnreadable: (entry: UnreadableEntry) => void = () => {}) {
    this.#layouts = layouts;
    this.#onUnreadable = onUnreadable;
    const own = layouts.find(({ holdsExpired }) => holdsExpired !== undefined);
    if (own !== undefined) this.drains = new DrainedInstances(own.prefix);
    this.routing = new RoutingTable(own?.prefix ?? defaultPrefix);
    this.#holding = layouts.find(({ holdsExpired }) => holdsExpired);
    if (this.#holding !== undefined) this.silent = new SilentInstances(this.#holding.prefix);
  }

  get layouts(): readonly KeyLayout[] {
    return this.#layouts;
  }

  /** Increases with every change in the catalog. */
  get version(): number {
    return this.changes.version;
  }

  /** The latest store revision seen. */
  get revision(): number {
    return this.changes.revision;
  }

  /** Whether every layout has been loaded. Before that, a missing entry means nothing. */
  get complete(): boolean {
    return this.#loaded.size === this.#layouts.length;
  }

  /** Runs `read`, and returns what its lookups have needed, in their order. */
  needsOf<T>(read: () => T): { readonly result: T; readonly needs: readonly Need[] } {
    const needs: Need[] = [];
    this.#needs = needs;
    try {
      return { result: read(), needs };
    } finally {
      this.#needs = undefined;
    }
  }

  /** Looks up a service by its DNS label, or by its own name if that is a label of 63 octets. */
  service(label: string): ServiceEntry | undefined {
    this.#needs?.push({ service: label });
    return this.#services.get(label.length > serviceOctetsMax ? dnsLabel(label, serviceOctetsMax) : label);
  }

  services(): Iterable<ServiceEntry> {
    this.#needs?.push('everything');
    return this.#services.values();
  }

  /** The greatest store revision that touched this service, deletions included. */
  serviceRevision(label: string): number {
    return this.#services.get(label)?.revision ?? this.changes.ofAbsentService(label);
  }

  /** The same, but for the health of its instances. */
  definitionRevision(label: string): number {
    return this.#services.get(label)?.definitionRevision ?? this.changes.ofAbsentService(label);
  }

  /** Looks up a node by its name, in any case. */
  node(name: string): RecordedNode | undefined {
    this.#needs?.push('nodes');
    return this.#nodes.named(name);
  }

  /** Looks up a node by its DNS label, or by its own name if that has dots. */
  nodeNamed(name: string): RecordedNode | undefined {
    this.#needs?.push('nodes');
    return this.#nodes.inDns(name);
  }

  /** Whether the names of any nodes end with `.name`. */
  hasNodeBelow(name: string): boolean {
    this.#needs?.push('nodes');
    return this.#nodes.hasBelow(name);
  }

  nodes(): Iterable<RecordedNode> {
    this.#needs?.push('nodes');
    return this.#nodes.all();
  }

  /** The nodes and instances at an IP address, given as 4 or 16 octets. */
  at(address: Buffer): Iterable<Occupant> {
    this.#needs?.push('everything');
    if (this.#addresses === undefined) {
      this.#addresses = new AddressIndex();
      for (const held of this.#held.values()) if (held.kind !== 'problem') this.#addresses.add(held);
    }
    return this.#addresses.at(address);
  }

  unreadable(): Iterable<UnreadableEntry> {
    return this.#unreadable.values();
  }

  get unreadableCount(): number {
    return this.#unreadable.size;
  }

  /** Parses values ahead of `load`, to shorten it. */
  prepare(layout: KeyLayout, keyValues: readonly KeyValue[]): void {
    for (const kv of keyValues) this.#prepared.set(kv, layout.read(kv.key.toString(), kv.value));
  }

  /** Replaces all entries of `layout` with the contents of the store at `revision`. */
  load(layout: KeyLayout, stored: readonly KeyValue[], revision: number): void {
    for (const _ of this.loadInSteps(layout, stored, revision));
  }

  /**
   * The same, with a step for each key. Between steps, each entry is the old or the new one, and
   * none that stays is missing. Nothing else may change the catalog meanwhile.
   */
  *loadInSteps(layout: KeyLayout, stored: readonly KeyValue[], revision: number): Generator<void> {
    const silent = layout === this.#holding ? this.silent : undefined;
    const [keyValues, own, present] = [[] as KeyValue[], [] as KeyValue[], new Set<string>()];
    for (const keyValue of stored) {
      (silent?.isOurs(keyValue.key) || this.drains?.isMark(keyValue.key) ? own : keyValues).push(keyValue);
      present.add(keyValue.key.toString('latin1'));
      yield;
    }
    if (layout.holdsExpired !== undefined) this.drains?.clear();
    if (layout.holdsExpired !== undefined) this.routing.retain(present, revision);
    const last = silent?.contents(own, present) ?? own;
    // Marks come first as well, or a drained instance would be returned between two steps.
    for (const mark of last)
      if (this.drains?.isMark(mark.key)) this.drains.change(mark.key, mark.value, () => undefined);
    for (const keyValue of keyValues.concat(last)) {
      this.#put(layout, keyValue);
      yield;
    }
    for (const { key } of last) present.add(key.toString('latin1'));
    for (const [key, held] of this.#held) {
      if (held.layout === layout && !present.has(key)) this.#remove(key, held, revision);
      yield;
    }
    this.#filled(layout, revision, revision < (this.#loaded.get(layout) ?? 0));
  }

  /** Instances and nodes as they are at this moment; later changes do not affect the result. */
  entries(): Iterable<CatalogEntry> {
    return entriesOf([...this.#held]);
  }

  /** Fills the layouts that have not been loaded with the entries of an earlier process. */
  restore(entries: readonly CatalogEntry[], revision: number): void {
    for (const layout of this.#layouts.filter((each) => !this.#loaded.has(each))) {
      const prefix = Buffer.from(layout.prefix).toString('latin1');
      for (const { key, reading, createRevision, modRevision } of entries) {
        if (!key.startsWith(prefix)) continue;
        if (reading.kind === 'instance') this.silent?.restore(key, reading.instance.hold);
        this.#store(layout, { key: Buffer.from(key, 'latin1'), createRevision, modRevision }, reading);
      }
      this.#filled(layout, revision, false);
    }
  }

  /** All entries of the layout have been replaced. */
  #filled(layout: KeyLayout, revision: number, hasRestarted: boolean): void {
    for (const entry of hasRestarted ? this.#services.values() : []) {
      entry.revision = revision;
      entry.definitionRevision = revision;
    }
    this.#loaded.set(layout, revision);
    this.changes.loaded(revision, hasRestarted);
  }

  /** Applies changes in order. */
  apply(layout: KeyLayout, events: readonly Event[], revision: number): void {
    this.#apply(layout, layout === this.#holding ? this.silent!.changes(events) : events, revision);
  }

  /** One service has been added as it was at `revision`. Its earlier deletions were not seen. */
  wasRead(label: string, revision: number): void {
    const entry = this.#services.get(label);
    if (entry === undefined) {
      this.changes.serviceLeft(label, revision);
    } else {
      this.#touch(entry, revision);
      this.#define(entry, revision);
    }
    this.changes.applied(revision);
  }

  /** Drops the instances whose leases expired and about which nobody has decided. */
  dropUndecided(): void {
    if (this.#holding !== undefined) this.#apply(this.#holding, this.silent!.giveUp(), this.revision);
  }

  #apply(layout: KeyLayout, events: readonly Event[], revision: number): void {
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      if (type === deleteEvent) this.#delete(layout, kv);
      else this.#put(layout, kv);
    }
    this.#loaded.set(layout, revision);
    this.changes.applied(revision);
  }

  #touch(entry: ServiceEntry, revision: number): void {
    entry.revision = Math.max(entry.revision, revision);
    this.changes.touchService(entry.label, revision);
  }

  #define(entry: ServiceEntry, revision: number): void {
    entry.definitionRevision = Math.max(entry.definitionRevision, revision);
    this.changes.touchPart('definitions', revision);
  }

  /** Clients see a node with its instances. All instances are searched, but nodes rarely move. */
  #touchServicesOn(name: string, revision: number): void {
    const isHere = ({ instance }: Member): boolean => nodeNameOf(instance).toLowerCase() === name.toLowerCase();
    for (const entry of this.#services.values()) {
      if (![...entry.whole().members()].some(isHere)) continue;
      this.#touch(entry, revision);
      entry.definitionRevision = Math.max(entry.definitionRevision, revision);
    }
  }

  #touchNode(held: Held | undefined, revision: number): void {
    if (held === undefined || held.kind === 'problem') return;
    this.changes.touchNode(() => (held.kind === 'node' ? held.node.name : nodeNameOf(held.member.instance)), revision);
  }

  #put(layout: KeyLayout, keyValue: KeyValue): void {
    const { key, value } = keyValue;
    if (this.drains?.isMark(key)) this.#mark(layout, keyValue, value);
    else if (this.routing.owns(key)) this.#store(layout, keyValue, this.routing.put(keyValue));
    else this.#store(layout, keyValue, this.#prepared.get(keyValue) ?? layout.read(key.toString(), value));
  }

  /** Somebody has drained an instance, or taken that back: then `value` is undefined. */
  #mark(layout: KeyLayout, { key, modRevision }: KeyValue, value: Buffer | undefined): void {
    const marked = this.drains?.change(key, value, (name) => {
      const held = this.#held.get(name);
      return held?.kind === 'instance' ? held.member.instance : undefined;
    });
    if (marked?.instance === undefined) return;
    const held = this.#held.get(marked.key.toString('latin1'));
    const createRevision = held?.kind === 'instance' ? held.member.createRevision : modRevision;
    const revisions = { key: marked.key, createRevision, modRevision };
    this.#store(layout, revisions, { kind: 'instance', instance: marked.instance });
  }

  #store(layout: KeyLayout, revisions: Pick<KeyValue, 'key'> & Revisions, stored: Reading): void {
    const { key: octets, modRevision } = revisions;
    const key = octets.toString('latin1');
    const registered = this.#withHold(key, stored);
    const reading = this.drains?.seen(key, registered) ?? registered;
    const before = this.#held.get(key);
    const next = this.#hold(layout, before, reading, revisions);
    if (next?.kind === 'instance') this.#touch(next.entry, modRevision);
    if (next?.kind === 'instance' && !isSameDefinition(before, next)) this.#define(next.entry, modRevision);
    if (next?.kind === 'node' && !isSameNode(before, next)) this.changes.touchPart('nodes', modRevision);
    if (next?.kind === 'node' && hasMoved(before, next)) this.#touchServicesOn(next.node.name, modRevision);
    this.#touchNode(before, modRevision);
    this.#touchNode(next, modRevision);
    if (before !== undefined && !isSamePlace(before, next)) this.#release(key, before, modRevision);
    if (next !== undefined) this.#count(next, 1);
    if (before !== undefined) this.#count(before, -1);
    if (next === undefined) this.#held.delete(key);
    else this.#held.set(key, next);
    if (reading.kind !== 'problem') return;
    const known = this.#unreadable.get(key);
    const entry = { key: octets.toString(), problem: reading.problem, modRevision };
    this.#unreadable.set(key, entry);
    if (known?.modRevision !== modRevision) this.#onUnreadable(entry);
  }

  #withHold(key: string, reading: Reading): Reading {
    const hold = reading.kind === 'instance' ? this.silent?.holdOf(key) : undefined;
    return hold === undefined || reading.kind !== 'instance'
      ? reading
      : { kind: 'instance', instance: { ...reading.instance, hold } };
  }

  #hold(layout: KeyLayout, before: Held | undefined, reading: Reading, revisions: Revisions): Held | undefined {
    switch (reading.kind) {
      case 'instance': {
        const entry = this.#entryFor(reading.instance.service);
        const replaced = before?.kind === 'instance' && before.entry === entry ? before.member : undefined;
        return { layout, kind: 'instance', entry, member: entry.put(replaced, reading.instance, revisions) };
      }
      case 'node': {
        const { createRevision, modRevision } = revisions;
        return { layout, kind: 'node', node: { ...reading.node, createRevision, modRevision } };
      }
      case 'problem':
        return { layout, kind: 'problem' };
      case 'other':
        return undefined;
    }
  }

  #entryFor(name: string): ServiceEntry {
    const label = dnsLabel(name, serviceOctetsMax);
    let entry = this.#services.get(label);
    if (entry === undefined) {
      entry = new ServiceEntry(label, name);
      // Until everything is loaded, a missing service means nothing.
      if (this.complete) entry.revision = entry.definitionRevision = this.changes.ofAbsentService(label);
      this.#services.set(label, entry);
    }
    return entry;
  }

  #delete(layout: KeyLayout, keyValue: KeyValue): void {
    const { key: octets, modRevision } = keyValue;
    if (this.drains?.isMark(octets)) {
      this.#mark(layout, keyValue, undefined);
      return;
    }
    if (this.routing.owns(octets)) this.routing.delete(octets.toString(), modRevision);
    const key = octets.toString('latin1');
    this.drains?.seen(key, undefined);
    const held = this.#held.get(key);
    if (held !== undefined) this.#remove(key, held, modRevision);
  }

  #remove(key: string, held: Held, revision: number): void {
    this.#touchNode(held, revision);
    this.#release(key, held, revision);
    this.#count(held, -1);
    this.#held.delete(key);
  }

  #count(held: Held, by: 1 | -1): void {
    if (held.kind === 'problem') return;
    if (by === 1) this.#addresses?.add(held);
    else this.#addresses?.remove(held);
    if (held.kind === 'node') {
      this.hostNames.count(held.node.address, by);
      if (by === 1) this.#nodes.add(held.node);
      else this.#nodes.remove(held.node);
      return;
    }
    this.hostNames.count(held.member.instance.address, by);
  }

  #release(key: string, held: Held, revision: number): void {
    if (held.kind === 'instance') {
      const { entry } = held;
      entry.delete(held.member);
      this.#touch(entry, revision);
      this.#define(entry, revision);
      if (entry.size > 0) return;
      this.#services.delete(entry.label);
      this.changes.serviceLeft(entry.label, entry.revision);
    } else if (held.kind === 'node') {
      this.changes.touchPart('nodes', revision);
    } else {
      this.#unreadable.delete(key);
    }
  }
}

function* entriesOf(all: readonly (readonly [string, Held])[]): Generator<CatalogEntry> {
  for (const [key, held] of all) {
    if (held.kind === 'problem') continue;
    const { createRevision, modRevision } = held.kind === 'node' ? held.node : held.member;
    const reading: CatalogEntry['reading'] =
      held.kind === 'node' ? { kind: 'node', node: held.node } : { kind: 'instance', instance: held.member.instance };
    yield { key, createRevision, modRevision, reading };
  }
}

function isSamePlace(before: Held, next: Held | undefined): boolean {
  if (next === undefined || before.kind !== next.kind) return false;
  return before.kind !== 'instance' || (next.kind === 'instance' && before.entry === next.entry);
}

function isSameDefinition(before: Held | undefined, next: Held & { readonly kind: 'instance' }): boolean {
  if (before?.kind !== 'instance' || before.entry !== next.entry) return false;
  return hasSameDefinition(before.member.instance, next.member.instance);
}

/** Whether the place of a known node has changed, and not only its checks. */
function hasMoved(before: Held | undefined, next: Held & { readonly kind: 'node' }): boolean {
  if (before?.kind !== 'node') return false;
  const [old, now] = [before.node, next.node].map(({ name, address, meta, external, wanAddress }) =>
    JSON.stringify([name, address, meta, external, wanAddress]),
  );
  return old !== now;
}

function isSameNode(before: Held | undefined, next: Held & { readonly kind: 'node' }): boolean {
  return before?.kind === 'node' && formatNode(before.node) === formatNode(next.node);
}
