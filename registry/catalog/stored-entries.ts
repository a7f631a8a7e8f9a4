// The instances, nodes and unreadable values of a catalog by their keys, with the indexes through
// which they are found: by service, by node name and by address. It tells `CatalogChanges` which
// answers each change concerns. Keys are bytes, so they are in latin1 here, which is exact.

import type { DrainTarget } from '../records/drains/drain-marks.ts';
import { processOf } from '../records/drains/drained-instances.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { KeyLayout, Reading } from '../records/layouts/key-layout.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import { formatNode, type Node, nodeNameOf, shownNodeOf } from '../records/nodes/node.ts';
import { AddressIndex, type Occupant } from './address-index.ts';
import type { CatalogChanges } from './catalog-changes.ts';
import { hasSameDefinition } from './catalog-parts.ts';
import { Departures } from './departures.ts';
import { HostNames } from './host-names.ts';
import { NodeIndex } from './node-index.ts';
import type { InstanceEntry, Revisions } from './selection.ts';
import { ServiceEntry } from './service-entry.ts';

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

interface StoredInstance {
  readonly layout: KeyLayout;
  readonly kind: 'instance';
  readonly service: ServiceEntry;
  /** The instance as clients see it. */
  readonly member: InstanceEntry;
  /** The instance before `amend`. */
  readonly registered: Instance;
}

type StoredEntry =
  | StoredInstance
  | { readonly layout: KeyLayout; readonly kind: 'node'; readonly node: RecordedNode }
  | { readonly layout: KeyLayout; readonly kind: 'problem' };

export interface StoredEntriesOptions {
  readonly changes: CatalogChanges;
  readonly onUnreadable: (entry: UnreadableEntry) => void;
  /** Applies what overrides the record of an instance, such as a drain. */
  readonly amend: (key: string, registered: Instance) => Instance;
  /** The record of an instance has come or gone. Returns what `amend` may now treat differently. */
  readonly onRecord: (registered: Instance, by: 1 | -1) => DrainTarget | undefined;
  /** A node with this name has come or gone. */
  readonly onNode: (name: string, revision: number) => void;
}

/** With a `label`, all instances of that service. */
type Amended = DrainTarget | { readonly label: string };

interface Put {
  readonly layout: KeyLayout;
  readonly key: string;
  readonly reading: Reading;
  readonly revisions: Revisions;
  /** It is no new write, but was read at this revision. So it may be what is known already. */
  readonly readAt?: number;
}

export class StoredEntries {
  /** By label. */
  readonly services = new Map<string, ServiceEntry>();
  readonly nodes = new NodeIndex<RecordedNode>();
  readonly unreadable = new Map<string, UnreadableEntry>();
  /** The instances and nodes that have a check which does not pass. Nearly all pass, and most clients look for these. */
  readonly ailing = new Set<Occupant>();
  readonly hostNames = new HostNames();
  readonly departures = new Departures();
  readonly changes: CatalogChanges;
  readonly #options: StoredEntriesOptions;
  readonly #entries = new Map<string, StoredEntry>();
  /** Made at the first reverse lookup. */
  #addresses: AddressIndex | undefined;
  /** The keys of instances by their node in lower case. Made when first needed: DNS and proxy rarely do. */
  #byNode: Map<string, Set<string>> | undefined;
  /** The number of instances that are copies of Consul's. */
  #imports = 0;

  constructor(options: StoredEntriesOptions) {
    this.#options = options;
    this.changes = options.changes;
  }

  registered(key: string): Instance | undefined {
    const entry = this.#entries.get(key);
    return entry?.kind === 'instance' ? entry.registered : undefined;
  }

  serviceOf(key: string): ServiceEntry | undefined {
    const entry = this.#entries.get(key);
    return entry?.kind === 'instance' ? entry.service : undefined;
  }

  /** Clients see instances with their nodes, so from now on a node that comes or goes changes its services. */
  showsNodes(): void {
    if (this.#byNode !== undefined) return;
    this.#byNode = new Map();
    for (const [key, entry] of this.#entries) this.#place(key, undefined, entry);
  }

  /** Whether the service has an instance, or a key that cannot be read. */
  hasKeyOf(label: string): boolean {
    if (this.services.has(label)) return true;
    return [...this.unreadable.values()].some(({ key }) =>
      key.split('/').slice(1, -1).map(labelOfService).includes(label),
    );
  }

  at(address: Buffer): Iterable<Occupant> {
    if (this.#addresses === undefined) {
      this.#addresses = new AddressIndex();
      for (const entry of this.#entries.values()) if (entry.kind !== 'problem') this.#addresses.add(entry);
    }
    return this.#addresses.at(address);
  }

  /** The instances and nodes of this moment. `amend` takes the place of that in the options. */
  snapshot(amend: StoredEntriesOptions['amend']): Iterable<CatalogEntry> {
    return catalogEntries([...this.#entries], amend);
  }

  put({ layout, key, reading, revisions, readAt }: Put): void {
    const [isReload, revision] = [readAt !== undefined, readAt ?? revisions.modRevision];
    const before = this.#entries.get(key);
    if (before !== undefined && !isSamePlace(before, reading)) this.delete(key, revision);
    const replaced = this.#entries.get(key);
    if (reading.kind === 'other') return;
    let next: StoredEntry;
    if (reading.kind === 'instance') {
      const old = replaced?.kind === 'instance' ? replaced.member : undefined;
      const service = this.#serviceFor(reading.instance.service);
      const member = service.put(old, this.#options.amend(key, reading.instance), revisions);
      if (old !== undefined) this.departures.add(service, old, member);
      next = { layout, kind: 'instance', service, member, registered: reading.instance };
      if (!isReload || old === undefined || !isSameInstance(old, member)) this.#instanceChanged(next, old, revision);
    } else if (reading.kind === 'node') {
      const { createRevision, modRevision } = revisions;
      next = { layout, kind: 'node', node: { ...reading.node, createRevision, modRevision } };
      this.#nodeChanged(next.node, replaced?.kind === 'node' ? replaced.node : undefined);
    } else {
      next = { layout, kind: 'problem' };
      this.#report(key, reading.problem, revisions.modRevision);
    }
    this.#count(next, 1);
    if (replaced !== undefined) this.#count(replaced, -1);
    this.#place(key, replaced, next);
    this.#entries.set(key, next);
    this.#recordChanged(replaced, next, revision);
  }

  delete(key: string, revision: number): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#count(entry, -1);
    this.#place(key, entry, undefined);
    if (entry.kind === 'instance') {
      const { service, member } = entry;
      service.delete(member);
      this.departures.add(service, member);
      this.#instanceChanged(entry, undefined, revision);
      this.#recordChanged(entry, undefined, revision);
      if (service.size > 0) return;
      this.services.delete(service.label);
      this.changes.serviceLeft(service.label, service.revision);
    } else if (entry.kind === 'node') {
      this.changes.touchPart('nodes', revision);
      this.changes.touchNode(entry.node.name, revision);
      this.#nodeCameOrWent(entry.node.name, revision);
    } else {
      this.unreadable.delete(key);
    }
  }

  /** Deletes the keys of the layout that do not stay, with a step for each key. */
  *retain(
    layout: KeyLayout,
    revision: number,
    stays: (key: string, member?: InstanceEntry) => boolean,
  ): Generator<void> {
    for (const [key, entry] of this.#entries) {
      const member = entry.kind === 'instance' ? entry.member : undefined;
      if (entry.layout === layout && !stays(key, member)) this.delete(key, revision);
      yield;
    }
  }

  /** The records of the instances on a node, whose name may be in any case. */
  instancesOn(node: string): readonly Instance[] {
    return this.#keysOn(node).map((key) => this.registered(key)!);
  }

  /** The same as clients see them. */
  membersOn(node: string): readonly InstanceEntry[] {
    return this.#keysOn(node).map((key) => (this.#entries.get(key) as StoredInstance).member);
  }

  /** What overrides these instances has changed. */
  amendAgain(target: Amended, revision: number): void {
    for (const key of this.#keysOf(target)) {
      const entry = this.#entries.get(key);
      if (entry?.kind !== 'instance') continue;
      const reading = { kind: 'instance', instance: entry.registered } as const;
      this.put({ layout: entry.layout, key, reading, revisions: entry.member, readAt: revision });
    }
  }

  /** Something that clients see with this service has changed. It need not have instances. */
  touchService(label: string, revision: number): void {
    const service = this.services.get(label);
    if (service === undefined) {
      this.changes.touchAbsentService(label, revision);
    } else {
      this.changes.touchService(service, revision);
      this.changes.touchDefinition(service, revision);
    }
  }

  /** The store was wiped or restored, and counts from a lower revision. */
  restartIndexes(revision: number): void {
    for (const service of this.services.values()) service.revision = service.definitionRevision = revision;
  }

  /** `old`: what it replaces; undefined if it has come or gone. */
  #instanceChanged({ service, member }: StoredInstance, old: InstanceEntry | undefined, revision: number): void {
    const { changes } = this;
    changes.touchService(service, revision);
    changes.touchPart('instances', revision);
    for (const { instance } of old === undefined ? [member] : [member, old]) {
      changes.touchNode(shownNodeOf(instance), revision);
    }
    if (old !== undefined && hasSameDefinition(old.instance, member.instance)) return;
    changes.touchDefinition(service, revision);
    changes.touchPart('definitions', revision);
  }

  #nodeChanged(node: RecordedNode, old: RecordedNode | undefined): void {
    const { name, modRevision } = node;
    if (old !== undefined && formatNode(old) === formatNode(node)) return;
    this.changes.touchPart('nodes', modRevision);
    this.changes.touchNode(name, modRevision);
    if (old === undefined) this.#nodeCameOrWent(name, modRevision);
    else if (placeOf(old) !== placeOf(node)) this.#touchServicesOn(name, modRevision);
  }

  #nodeCameOrWent(name: string, revision: number): void {
    this.#options.onNode(name, revision);
    if (this.#byNode !== undefined) this.#touchServicesOn(name, revision);
  }

  #touchServicesOn(node: string, revision: number): void {
    for (const key of this.#keysOn(node))
      this.touchService((this.#entries.get(key) as StoredInstance).service.label, revision);
  }

  #recordChanged(before: StoredEntry | undefined, after: StoredEntry | undefined, revision: number): void {
    const [from, to] = [before, after].map((entry) => (entry?.kind === 'instance' ? entry.registered : undefined));
    if (from === to) return;
    const { onRecord } = this.#options;
    const [added, removed] = [to && onRecord(to, 1), from && onRecord(from, -1)];
    for (const target of [added, removed]) if (target !== undefined) this.amendAgain(target, revision);
  }

  #keysOf(target: Amended): readonly string[] {
    if ('label' in target) {
      const service = this.services.get(target.label);
      return service === undefined ? [] : [...this.#entries.keys()].filter((key) => this.serviceOf(key) === service);
    }
    if ('key' in target) return [target.key];
    if ('node' in target) return this.#keysOn(target.node);
    const node = target.process.split('/')[0]!;
    // Only the bridge to Consul makes twins.
    if (isSyncNode(node) || (this.#imports === 0 && !target.isOfImport)) return [];
    return this.#keysOn(node).filter((key) => processOf(this.registered(key)!) === target.process);
  }

  #keysOn(node: string): readonly string[] {
    this.showsNodes();
    return [...(this.#byNode!.get(node.toLowerCase()) ?? [])];
  }

  #place(key: string, before: StoredEntry | undefined, after: StoredEntry | undefined): void {
    const byNode = this.#byNode;
    if (byNode === undefined) return;
    for (const nameOf of [nodeNameOf, shownNodeOf]) {
      const [from, to] = [before, after].map((entry) =>
        entry?.kind === 'instance' ? nameOf(entry.registered).toLowerCase() : undefined,
      );
      if (from === to) continue;
      if (from !== undefined && byNode.get(from)?.delete(key) && byNode.get(from)!.size === 0) byNode.delete(from);
      if (to !== undefined) byNode.set(to, (byNode.get(to) ?? new Set<string>()).add(key));
    }
  }

  #serviceFor(name: string): ServiceEntry {
    const label = labelOfService(name);
    let service = this.services.get(label);
    if (service === undefined) {
      service = new ServiceEntry(label, name);
      service.revision = service.definitionRevision = this.changes.ofAbsentService(label);
      this.services.set(label, service);
    }
    return service;
  }

  #report(key: string, problem: string, modRevision: number): void {
    const known = this.unreadable.get(key);
    const entry = { key: Buffer.from(key, 'latin1').toString(), problem, modRevision };
    this.unreadable.set(key, entry);
    if (known?.modRevision !== modRevision) this.#options.onUnreadable(entry);
  }

  #count(entry: StoredEntry, by: 1 | -1): void {
    if (entry.kind === 'problem') return;
    if (by === 1) this.#addresses?.add(entry);
    else this.#addresses?.remove(entry);
    if (by === -1) this.ailing.delete(entry);
    else if (isAiling(entry.kind === 'node' ? entry.node : entry.member.instance)) this.ailing.add(entry);
    this.hostNames.count(entry.kind === 'node' ? entry.node.address : entry.member.instance.address, by);
    if (entry.kind === 'instance' && entry.registered.sourceNode !== undefined) this.#imports += by;
    if (entry.kind !== 'node') return;
    if (by === 1) this.nodes.add(entry.node);
    else this.nodes.remove(entry.node);
  }
}

function isAiling({ checks = [], status = 'passing' }: Partial<Pick<Instance, 'checks' | 'status'>>): boolean {
  return status !== 'passing' || checks.some((check) => check.status !== 'passing');
}

function* catalogEntries(
  all: readonly (readonly [string, StoredEntry])[],
  amend: StoredEntriesOptions['amend'],
): Generator<CatalogEntry> {
  for (const [key, entry] of all) {
    if (entry.kind === 'problem') continue;
    const { createRevision, modRevision } = entry.kind === 'node' ? entry.node : entry.member;
    const reading: CatalogEntry['reading'] =
      entry.kind === 'node'
        ? { kind: 'node', node: entry.node }
        : { kind: 'instance', instance: amend(key, entry.registered) };
    yield { key, createRevision, modRevision, reading };
  }
}

/** Whether the reading replaces the entry in the same index. */
function isSamePlace(before: StoredEntry, reading: Reading): boolean {
  if (before.kind !== 'instance' || reading.kind !== 'instance') return before.kind === reading.kind;
  const { service } = reading.instance;
  return service === before.registered.service || labelOfService(service) === before.service.label;
}

/** The record has the same revision, so only what is applied to it can differ. */
function isSameInstance(old: InstanceEntry, { instance, modRevision }: InstanceEntry): boolean {
  const { address, hold, isNodeDrained, isTwinInMaintenance, port, since, status, tags } = old.instance;
  return (
    old.modRevision === modRevision &&
    status === instance.status &&
    (instance.tagChecks === undefined || `${tags}` === `${instance.tags}`) &&
    since === instance.since &&
    isNodeDrained === instance.isNodeDrained &&
    isTwinInMaintenance === instance.isTwinInMaintenance &&
    address === instance.address &&
    port === instance.port &&
    hold?.sinceMs === instance.hold?.sinceMs
  );
}

/** What the instances of a node show of it: everything but its checks. */
function placeOf({ name, address, meta, external, wanAddress }: Node): string {
  return JSON.stringify([name, address, meta, external, wanAddress]);
}
