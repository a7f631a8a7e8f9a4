// A set of instances that share a property, with totals that avoid looking at each instance. A
// service may have thousands of instances and change a hundred times a second, so the cost of a
// change must not depend on its size.

import { isIP } from 'node:net';
import { type Instance, isServing } from '../records/instances/instance.ts';
import { slotMark } from '../records/names/dns-label.ts';
import { secondAddress } from '../records/nodes/second-address.ts';
import type { Split } from '../records/routing/split.ts';

/**
 * Content that may change; equal versions mean equal content, so answers built from it can be
 * cached.
 */
export interface Versioned {
  readonly version: number;
}

/** The store revisions at which a key was created and last changed. */
export interface Revisions {
  readonly createRevision: number;
  readonly modRevision: number;
}

/** An instance with values that are computed once, because choosing among thousands needs them. */
export interface InstanceEntry extends Revisions {
  readonly instance: Instance;
  /** A 32-bit hash of its slot, equal on every node that reads the same registry. */
  readonly mark: number;
  /** The family of its address; 0 for a host name. */
  readonly family: 4 | 6 | 0;
}

/** `mark`: that of its slot, if the caller has it. */
export function instanceEntry(
  instance: Instance,
  { createRevision, modRevision }: Revisions,
  mark = slotMark(instance.slot),
): InstanceEntry {
  return { instance, mark, family: isIP(instance.address) as InstanceEntry['family'], createRevision, modRevision };
}

/** Instances that share a property. If it is empty, the corresponding name does not exist. */
export interface Selection extends Versioned {
  readonly size: number;
  members(): Iterable<InstanceEntry>;
  /** The instances that discovery may return, in any order. Valid until the next change. */
  readonly serving: readonly InstanceEntry[];
  /**
   * The `mark` of each instance in `serving`, contiguous in memory because choosing reads them all.
   * The array may be longer than the list.
   */
  readonly marks: Int32Array;
  readonly traits: Traits;
  /** How clients are divided among them, if not by weights alone. Only the resolver sets it. */
  readonly split?: Split | undefined;
}

/** Counts the serving instances with unusual properties. */
export class Traits {
  /** Numbers of instances by `InstanceEntry.family`. */
  readonly families = { 4: 0, 6: 0, 0: 0 };
  /** Instances with an address in each family. */
  dualStack = 0;
  withoutPort = 0;
  withTtl = 0;
  /** Instances with a warning, which serve only if a policy admits them. */
  warnings = 0;
  #priority: number | undefined;
  #otherPriorities = 0;

  /** Whether their priorities may differ. */
  get isTiered(): boolean {
    return this.#otherPriorities > 0;
  }

  count({ instance, family }: InstanceEntry, by: 1 | -1): void {
    this.#priority ??= instance.priority;
    this.families[family] += by;
    if (secondAddress(instance) !== undefined) this.dualStack += by;
    if (instance.port === 0) this.withoutPort += by;
    if (instance.ttlSeconds !== undefined) this.withTtl += by;
    if (instance.priority !== this.#priority) this.#otherPriorities += by;
  }
}

/**
 * The list of serving instances is updated change by change up to this many unread changes; after
 * that, it is rebuilt when needed.
 */
const unseenChangesMax = 64;

export class Group implements Selection {
  readonly traits = new Traits();
  readonly #members = new Set<InstanceEntry>();
  #serving: ServingList | undefined;
  #unseenChanges = 0;
  version = 0;

  get size(): number {
    return this.#members.size;
  }

  members(): Iterable<InstanceEntry> {
    return this.#members;
  }

  get serving(): readonly InstanceEntry[] {
    return this.#list().members;
  }

  get marks(): Int32Array {
    return this.#list().marks;
  }

  /** Removes `before` and adds `after`; either may be undefined. */
  replace(before: InstanceEntry | undefined, after: InstanceEntry | undefined): void {
    this.version++;
    if (++this.#unseenChanges > unseenChangesMax) this.#serving = undefined;
    if (before !== undefined) {
      this.#members.delete(before);
      if (before.instance.status === 'warning') this.traits.warnings--;
      if (isServing(before.instance)) {
        this.traits.count(before, -1);
        this.#serving?.remove(before);
      }
    }
    if (after !== undefined) {
      this.#members.add(after);
      if (after.instance.status === 'warning') this.traits.warnings++;
      if (isServing(after.instance)) {
        this.traits.count(after, 1);
        this.#serving?.add(after);
      }
    }
  }

  #list(): ServingList {
    this.#unseenChanges = 0;
    this.#serving ??= new ServingList([...this.#members].filter(({ instance }) => isServing(instance)));
    return this.#serving;
  }
}

export function marksOf(members: readonly InstanceEntry[]): Int32Array {
  const marks = new Int32Array(members.length);
  for (let index = 0; index < marks.length; index++) marks[index] = members[index]!.mark;
  return marks;
}

class ServingList {
  readonly members: InstanceEntry[];
  marks: Int32Array;

  constructor(members: InstanceEntry[]) {
    this.members = members;
    this.marks = marksOf(members);
  }

  add(member: InstanceEntry): void {
    const at = this.members.push(member) - 1;
    if (at === this.marks.length) {
      const marks = new Int32Array(2 * at + 1);
      marks.set(this.marks);
      this.marks = marks;
    }
    this.marks[at] = member.mark;
  }

  /** Moves the last member into its place. */
  remove(member: InstanceEntry): void {
    let at = this.marks.indexOf(member.mark);
    while (this.members[at] !== member) at = this.marks.indexOf(member.mark, at + 1);
    const last = this.members.pop()!;
    if (last === member) return;
    this.members[at] = last;
    this.marks[at] = last.mark;
  }
}

export const emptySelection: Selection = new Group();

/** The content of `group` with the version of `by`. */
export function versioned(group: Selection, by: Versioned, split: Split | undefined = group.split): Selection {
  return {
    split,
    size: group.size,
    members: () => group.members(),
    serving: group.serving,
    marks: group.marks,
    traits: group.traits,
    get version() {
      return by.version;
    },
  };
}

/**
 * A selection with these members of a larger one as they are now. It has the version of the larger
 * one, and its split.
 */
export function partOf(whole: Pick<Selection, 'split' | 'version'>, members: Iterable<InstanceEntry>): Selection {
  const part = new Group();
  for (const member of members) part.replace(undefined, member);
  return versioned(part, whole, whole.split);
}
