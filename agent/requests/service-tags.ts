// The answer to `catalog/services`: each service with the tags of its instances. Pure.

import { compareText } from '../../common/runtime/compare-text.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import type { ServiceEntry } from '../../registry/catalog/service-entry.ts';
import { givenNameOf } from '../../registry/records/instances/instance.ts';

/** Instances whose service has one spelling. */
interface TagRow {
  readonly name: string;
  /** The name for ACLs. */
  readonly givenName: string;
  /** Sorted. */
  readonly tags: readonly string[];
}

/** Tools wait for this answer and get it again after each registration, which changes the rows of only one service. */
const known = new WeakMap<ServiceEntry, { readonly version: number; readonly rows: readonly TagRow[] }>();

/** `isChosen` is only asked about the instances of services that are seen. */
export function serviceTags(
  catalog: Catalog,
  isSeen: (service: string) => boolean,
  isChosen?: (member: InstanceEntry) => boolean,
): Record<string, readonly string[]> {
  const chosenRows = (members: Iterable<InstanceEntry>): readonly TagRow[] =>
    rowsOf([...members].filter((member) => isSeen(givenNameOf(member.instance)) && (isChosen?.(member) ?? true)));
  const rows = [...chosenRows(catalog.failed.instances())];
  for (const service of catalog.services()) {
    if (isChosen !== undefined) rows.push(...chosenRows(service.whole().members()));
    else for (const row of wholeRows(service)) if (isSeen(row.givenName)) rows.push(row);
  }
  const answer: Record<string, readonly string[]> = Object.create(null);
  for (const { name, tags } of rows.sort((a, b) => compareText(a.name, b.name)))
    answer[name] = union(answer[name] ?? tags, tags);
  return answer;
}

function wholeRows(service: ServiceEntry): readonly TagRow[] {
  const { version } = service;
  if (known.get(service)?.version !== version) known.set(service, { version, rows: rowsOf(service.whole().members()) });
  return known.get(service)!.rows;
}

function rowsOf(members: Iterable<InstanceEntry>): TagRow[] {
  const groups = Map.groupBy(members, ({ instance }) => `${instance.service}/${givenNameOf(instance)}`);
  return Array.from(groups.values(), (group) => ({
    name: group[0]!.instance.service,
    givenName: givenNameOf(group[0]!.instance),
    tags: sorted(group.flatMap(({ instance }) => instance.tags)),
  }));
}

function union(a: readonly string[], b: readonly string[]): readonly string[] {
  return a === b ? a : sorted([...a, ...b]);
}

function sorted(tags: readonly string[]): string[] {
  return [...new Set(tags)].sort(compareText);
}
