// Which instances of a service a client asks for, and which of them the policy for warnings and the
// split let it have. Pure.

import type { Catalog } from '../catalog/catalog.ts';
import { emptySelection, type InstanceEntry, partOf, type Selection, versioned } from '../catalog/selection.ts';
import type { ServiceEntry } from '../catalog/service-entry.ts';
import type { Instance } from '../records/instances/instance.ts';
import { dnsLabel } from '../records/names/dns-label.ts';
import type { ServicePolicy } from '../records/routing/service-policy.ts';
import { policyDefaults, warningRuleOf } from '../records/routing/service-policy.ts';
import { isHiddenBy, type Split } from '../records/routing/split.ts';

export interface Selector {
  /** Equal for selectors that select the same. */
  readonly key: string;
  /** For operators, if it selects by tags. */
  readonly tag?: string;
  /** The lower-case name of the service, if the client has not asked by its label. */
  readonly name?: string;
  /** It names instances of one datacenter, so it has no zone and does not fail over. */
  readonly isPinned?: true;
  /** It looks at the nodes of the catalog. */
  readonly needsNodes?: boolean;
  /** Whether the split of the service applies. Absent for a name with a tag or an instance. */
  readonly follows?: ((split: Split) => boolean) | undefined;
  select(entry: ServiceEntry, catalog: Catalog, datacenter?: string): Selection;
}

export const everySplit = (): boolean => true;

/** The plain name of a service. */
export const wholeService: Selector = { key: '', follows: everySplit, select: (entry) => entry.whole() };

/** For lists, which also have the instances that a split hides. */
export const everyInstance: Selector = { key: 'all', select: wholeService.select };

/** `name`: as for `ServiceEntry.byTag`. */
export function byTagName(name: string): Selector {
  return { key: `tag ${name}`, tag: name, select: (entry) => entry.byTag(name) };
}

/** A tag as a person writes it; undefined or empty for the whole service. */
export function byTag(tag: string | undefined): Selector {
  // Every tag has a name that is a single label.
  return tag === undefined || tag === '' ? wholeService : byTagName(dnsLabel(tag));
}

/** `label`: as for `ServiceEntry.byId`. */
export function byId(label: string): Selector {
  return { key: `id ${label}`, isPinned: true, select: (entry) => entry.byId(label) };
}

/**
 * The same among the instances that have the port with this label, which then have its number and
 * protocol. Without a label, clients get the default port.
 */
export function atPort(selector: Selector, label: string | undefined): Selector {
  if (label === undefined) return selector;
  return {
    key: `port ${label} ${selector.key}`,
    ...(selector.isPinned ? { isPinned: true } : {}),
    follows: selector.follows,
    select(entry, catalog, datacenter) {
      const view = entry.atPort(label);
      return view === undefined ? emptySelection : selector.select(view, catalog, datacenter);
    },
  };
}

/** The same for a name as a person writes it; undefined or empty for the default port. */
export function atPortNamed(selector: Selector, name: string | undefined): Selector {
  return atPort(selector, name ? dnsLabel(name) : undefined);
}

/** The same for a client that has spelled the service like this. `a.b` is another service than `a-b`, which is its label. */
export function spelled(selector: Selector, name: string, label: string): Selector {
  const lower = name === label ? label : name.toLowerCase();
  return lower === label ? selector : { ...selector, key: `name ${lower} ${selector.key}`, name: lower };
}

/** `key` and `tag`: as in `Selector`. */
export function byTest(isWanted: (instance: Instance) => boolean, names: Pick<Selector, 'key' | 'tag'>): Selector {
  const wanted = (entry: ServiceEntry) => [...entry.whole().members()].filter(({ instance }) => isWanted(instance));
  return { ...names, select: (entry) => partOf(entry, wanted(entry)) };
}

/** Those instances of `selector` that pass the test. `key` stands for the test. */
export function narrowed(
  selector: Selector,
  key: string,
  isWanted: (instance: Instance, datacenter?: string) => boolean,
): Selector {
  return {
    ...selector,
    key: `${key} ${selector.key}`,
    select(entry, catalog, datacenter) {
      const all = selector.select(entry, catalog, datacenter);
      const wanted = [...all.members()].filter(({ instance }) => isWanted(instance, datacenter));
      return wanted.length === all.size ? all : partOf(all, wanted);
    },
  };
}

const admitted = new WeakMap<Selection, { readonly version: number; readonly byRules: Map<string, Selection> }>();

/**
 * The selection in which those instances with a warning serve that the policy admits. `isLastResort`: no instance
 * serves otherwise. It is made once for each version.
 */
export function withWarnings(all: Selection, policy: ServicePolicy, isLastResort: boolean): Selection {
  if (all.traits.warnings === 0) return all;
  if (admitted.get(all)?.version !== all.version) admitted.set(all, { version: all.version, byRules: new Map() });
  return admitted
    .get(all)!
    .byRules.getOrInsertComputed(`${policy.warning} ${policy.nodeWarning} ${isLastResort}`, () => {
      const admit = (member: InstanceEntry): InstanceEntry => {
        const rule = member.instance.status === 'warning' ? warningRuleOf(policy, member.instance) : 'skip';
        const isAdmitted = rule === 'use' || (rule === 'last' && isLastResort);
        return isAdmitted ? { ...member, instance: { ...member.instance, isAdmitted } } : member;
      };
      const members = Array.from(all.members(), admit);
      return members.some(({ instance }) => instance.isAdmitted) ? partOf(all, members) : all;
    });
}

const divided = new WeakMap<Selection, { readonly version: number; readonly selection: Selection }>();

/**
 * The selection under a split. Hidden instances stay members that do not serve, so their name still
 * exists. It is made once for each version.
 */
export function withSplit(all: Selection, split: Split): Selection {
  const known = divided.get(all);
  if (known?.version === all.version && known.selection.split === split) return known.selection;
  const marked = (member: InstanceEntry): InstanceEntry =>
    isHiddenBy(split, member.instance) ? { ...member, instance: { ...member.instance, isHidden: true } } : member;
  const hides = split.some(({ percent }) => percent === 0);
  const selection = versioned(hides ? partOf(all, Array.from(all.members(), marked)) : all, all, split);
  divided.set(all, { version: all.version, selection });
  return selection;
}

/** Whether clients get some instances with a warning only if no other serves. */
export function hasLastResort({ nodeWarning, warning }: ServicePolicy): boolean {
  return warning === 'last' || nodeWarning === 'last';
}

/** For listings of one datacenter: the whole service as its clients get it, if none fails over. */
export function asAnswered(entry: ServiceEntry, { routing }: Pick<Catalog, 'routing'>): Selection {
  const [policy = policyDefaults, split] = [routing.policyOf(entry.label), routing.rules.splitOf(entry.label)];
  const usual = withWarnings(entry.whole(), policy, false);
  const isServed = usual.serving.some(({ instance }) => !isHiddenBy(split, instance));
  return hasLastResort(policy) && !isServed ? withWarnings(entry.whole(), policy, true) : usual;
}

/** The members that a split does not hide, or all if it hides each. They decide how clients of the name are served. */
export function unhidden(members: Iterable<InstanceEntry>): readonly InstanceEntry[] {
  const all = [...members];
  const shown = all.filter(({ instance }) => !instance.isHidden);
  return shown.length > 0 ? shown : all;
}
