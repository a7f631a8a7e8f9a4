// One service in the catalog: its instances, and the groups of them that have names of their own
// (by tag, transport, protocol, id and named port). Each kind of group is indexed on first use and
// then follows every change. Services whose names have the same DNS label share an entry, and
// `named` tells them apart.

import { givenNameOf, type Instance } from '../records/instances/instance.ts';
import { protocolOf } from '../records/instances/named-ports.ts';
import { portViews } from '../records/instances/port-views.ts';
import { dnsLabel, instanceLabel, namesBelow } from '../records/names/dns-label.ts';
import {
  emptySelection,
  Group,
  type InstanceEntry,
  instanceEntry,
  partOf,
  type Revisions,
  type Selection,
  type Versioned,
  versioned,
} from './selection.ts';

/** Transports that may occur in RFC 2782 names; every other protocol uses TCP. */
const transports = new Set(['tcp', 'udp', 'sctp', 'dccp']);

export function transportOf(instance: Instance): string {
  return transports.has(instance.protocol) ? instance.protocol : 'tcp';
}

/** Consul's formats have no protocol, so a tag names a transport too. */
export function transportsOf(instance: Instance): string[] {
  return [transportOf(instance), ...instance.tags.map((tag) => tag.toLowerCase()).filter((tag) => transports.has(tag))];
}

export class ServiceEntry implements Versioned {
  /** Lower-case DNS label; unique in the catalog. */
  readonly label: string;
  /** The name in its original spelling, for display. */
  readonly name: string;
  /** The index of its latest change; kept by `CatalogChanges`. */
  revision = 0;
  /** Like `revision`, except that changes of health do not count. */
  definitionRevision = 0;
  readonly #whole = new Group();
  #byTag: GroupIndex | undefined;
  #byTransport: GroupIndex | undefined;
  #bySpoken: GroupIndex | undefined;
  #byId: IdIndex | undefined;
  #byPort: ViewIndex | undefined;
  #byName: ViewIndex | undefined;
  /** The lower-case name of the service that the label leads to. Empty before the first instance. */
  #owner = '';
  /** Whether it has ever had instances of two services. */
  #isShared = false;

  constructor(label: string, name: string) {
    this.label = label;
    this.name = name;
  }

  get version(): number {
    return this.#whole.version;
  }

  get size(): number {
    return this.#whole.size;
  }

  /** Adds `instance`, replacing `before` if given. */
  put(before: InstanceEntry | undefined, instance: Instance, revisions: Revisions): InstanceEntry {
    const member = instanceEntry(instance, revisions, before?.mark);
    this.#replace(before, member);
    this.#note(nameOf(instance));
    return member;
  }

  delete(member: InstanceEntry): void {
    this.#replace(member, undefined);
  }

  /** Every instance of the service. */
  whole(): Selection {
    return this.#whole;
  }

  /**
   * The service that a client means by this lower-case name; undefined if it has no instance. The label leads to the
   * service with the best claim to it. It stays with that service while this entry exists, so clients never move to
   * another service because their own has lost its instances.
   */
  named(name: string): ServiceEntry | undefined {
    const isOwner = name === this.#owner || name === this.label || name === this.#owner.replaceAll('/', '-');
    if (!this.#isShared) return isOwner ? this : undefined;
    this.#byName ??= new ViewIndex(this, (instance) => [[nameOf(instance), instance]]);
    return this.#byName.get(isOwner ? this.#owner : name);
  }

  /** `name`: a tag as a single label (`v1-2`) or in its original form (`v1.2`). `.2` selects all tags that end so. */
  byTag(name: string): Selection {
    this.#byTag ??= new GroupIndex(this.#whole.members(), ({ tags }) => tags.flatMap((tag) => namesBelow(tag)));
    return this.#byTag.get(name);
  }

  /** `transport`: `tcp`, `udp`, `sctp` or `dccp`. */
  byTransport(transport: string): Selection {
    return this.#transports().get(transport);
  }

  /** Instances with this protocol or tag, each as a single label, and this transport. */
  bySpoken(label: string, transport: string): Selection {
    this.#bySpoken ??= new GroupIndex(this.#whole.members(), (instance) =>
      [instance.protocol, protocolOf(instance), ...instance.tags].flatMap((each) =>
        transportsOf(instance).map((transport) => `${dnsLabel(each)}.${transport}`),
      ),
    );
    return this.#bySpoken.get(`${label}.${transport}`);
  }

  /**
   * `label`: an `instanceLabel`, which names one instance and takes precedence, because SRV records
   * point to it; otherwise an id as a DNS label, which may have one instance on every node.
   */
  byId(label: string): Selection {
    this.#byId ??= new IdIndex(this.#whole.members());
    const index = this.#byId;
    const find = () => index.get(label) ?? index.get(`.${label}`);
    const found = find();
    if (found === undefined) return emptySelection;
    // After an SRV response, clients query each instance. Changes of other instances must not
    // invalidate these answers.
    const own = {
      get version() {
        if (find() !== found) return Number.NaN; // not equal to any version
        return found instanceof Group ? found.version : 0;
      },
    };
    return found instanceof Group ? versioned(found, own) : partOf(own, [found]);
  }

  /**
   * The service as the clients of a named port see it: the instances that have this port, with its
   * number and protocol. Undefined if none has it. `label`: the DNS label of its name.
   */
  atPort(label: string): ServiceEntry | undefined {
    this.#byPort ??= new ViewIndex(this, (instance) =>
      instance.ports === undefined ? undefined : portViews(instance),
    );
    return this.#byPort.get(label);
  }

  #note(name: string): void {
    if (name === this.#owner) return;
    const isFirst = this.#owner === '';
    this.#isShared ||= !isFirst;
    if (!isFirst && claimOf(name, this.label) > claimOf(this.#owner, this.label)) return;
    this.#owner = name;
    // No answer that was cached for the former owner may be used again.
    if (!isFirst) for (const member of [...this.#whole.members()]) this.#replace(member, member);
  }

  #transports(): GroupIndex {
    this.#byTransport ??= new GroupIndex(this.#whole.members(), transportsOf);
    return this.#byTransport;
  }

  #replace(before: InstanceEntry | undefined, after: InstanceEntry | undefined): void {
    this.#whole.replace(before, after);
    this.#byTag?.replace(before, after);
    this.#byTransport?.replace(before, after);
    this.#bySpoken?.replace(before, after);
    this.#byId?.replace(before, after);
    this.#byPort?.replace(before, after);
    this.#byName?.replace(before, after);
  }
}

/** As in Consul, names that differ only in case are the same. */
function nameOf(instance: Instance): string {
  return givenNameOf(instance).toLowerCase();
}

/** Sorts the name that is spelled like the label first. All hosts agree on it, in whichever order they read the instances. */
function claimOf(name: string, label: string): string {
  if (name === label) return '0';
  return `${name.replaceAll('/', '-') === label ? 1 : 2}${name}`;
}

type ViewsOf = (instance: Instance) => Iterable<readonly [name: string, view: Instance]> | undefined;

/** An entry of its own for each port name or service name, so that all other groups work within that as well. */
class ViewIndex {
  readonly #service: ServiceEntry;
  readonly #viewsOf: ViewsOf;
  readonly #entries = new Map<string, ServiceEntry>();
  /** For each member that has views: its members in those entries, by their names. */
  readonly #views = new Map<InstanceEntry, Map<string, InstanceEntry>>();

  constructor(service: ServiceEntry, viewsOf: ViewsOf) {
    this.#service = service;
    this.#viewsOf = viewsOf;
    for (const member of service.whole().members()) this.replace(undefined, member);
  }

  get(label: string): ServiceEntry | undefined {
    return this.#entries.get(label);
  }

  replace(before: InstanceEntry | undefined, after: InstanceEntry | undefined): void {
    const left = before && this.#views.get(before);
    if (before !== undefined) this.#views.delete(before);
    const wanted = after && this.#viewsOf(after.instance);
    if (after !== undefined && wanted !== undefined) {
      const views = new Map<string, InstanceEntry>();
      for (const [label, view] of wanted) {
        const entry = this.#entries.getOrInsertComputed(
          label,
          () => new ServiceEntry(this.#service.label, this.#service.name),
        );
        views.set(label, entry.put(left?.get(label), view, after));
        left?.delete(label);
      }
      this.#views.set(after, views);
    }
    for (const [label, member] of left ?? []) {
      const entry = this.#entries.get(label)!;
      entry.delete(member);
      if (entry.size === 0) this.#entries.delete(label);
    }
  }
}

/**
 * Groups by name. A group that loses its last member is removed and gets a new version, so that
 * nothing cached from it is used.
 */
class GroupIndex {
  readonly #groups = new Map<string, Group>();
  readonly #namesOf: (instance: Instance) => readonly string[];

  constructor(members: Iterable<InstanceEntry>, namesOf: (instance: Instance) => readonly string[]) {
    this.#namesOf = namesOf;
    for (const member of members) this.replace(undefined, member);
  }

  get(name: string): Selection {
    return this.#groups.get(name) ?? emptySelection;
  }

  replace(before: InstanceEntry | undefined, after: InstanceEntry | undefined): void {
    const left = new Set(before === undefined ? [] : this.#namesOf(before.instance));
    for (const name of new Set(after === undefined ? [] : this.#namesOf(after.instance))) {
      const group = this.#groups.getOrInsertComputed(name, () => new Group());
      group.replace(left.delete(name) ? before : undefined, after);
    }
    for (const name of left) {
      const group = this.#groups.get(name);
      group?.replace(before, undefined);
      if (group?.size === 0) this.#groups.delete(name);
    }
  }
}

/**
 * Finds instances by their `instanceLabel`, and by their id as a label with a dot in front. There
 * are more of these names than instances, so a name with a single instance has no group. It gets
 * one with the second instance, and keeps it.
 */
class IdIndex {
  readonly #places = new Map<string, InstanceEntry | Group>();

  constructor(members: Iterable<InstanceEntry>) {
    for (const member of members) this.replace(undefined, member);
  }

  get(name: string): InstanceEntry | Group | undefined {
    return this.#places.get(name);
  }

  replace(before: InstanceEntry | undefined, after: InstanceEntry | undefined): void {
    if (before !== undefined) for (const name of idNames(before.instance)) this.#remove(name, before);
    if (after !== undefined) for (const name of idNames(after.instance)) this.#add(name, after);
  }

  #remove(name: string, member: InstanceEntry): void {
    const place = this.#places.get(name);
    if (place instanceof Group) place.replace(member, undefined);
    if (place === member || (place instanceof Group && place.size === 0)) this.#places.delete(name);
  }

  #add(name: string, member: InstanceEntry): void {
    const place = this.#places.get(name);
    if (place instanceof Group) {
      place.replace(undefined, member);
    } else if (place === undefined) {
      this.#places.set(name, member);
    } else {
      const group = new Group();
      group.replace(undefined, place);
      group.replace(undefined, member);
      this.#places.set(name, group);
    }
  }
}

function idNames(instance: Instance): readonly string[] {
  const own = instanceLabel(instance);
  const label = dnsLabel(instance.id);
  return own === label ? [own] : [own, `.${label}`];
}
