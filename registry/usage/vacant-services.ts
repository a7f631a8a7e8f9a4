// Which services have callers and no instance, by the reports of hosts. The keeper and `doctor` both
// ask here. Pure; DESIGN.md has the rules.

import { firstNames } from '../../common/printable-text.ts';
import { usageAgeMaxMs } from '../records/lifetimes.ts';
import type { EmptyService } from '../records/reports/empty-services.ts';
import { inUseMs, type UsageRecord, type Use, wrongTag } from '../records/reports/usage-record.ts';
import type { ClusterUsage } from './cluster-usage.ts';

const hostsShown = 3;

export interface VacancyFacts {
  readonly usage: ClusterUsage;
  /** By label: the services that are known to have lost their instances. */
  readonly vacancies: ReadonlyMap<string, EmptyService>;
  /** Whether the service with this label has an instance, or is retired. */
  readonly isExempt: (label: string) => boolean;
}

/** By the label of each such service: the hosts that ask for it. */
export function callersOfVacant({
  isExempt,
  usage,
  vacancies,
}: VacancyFacts): ReadonlyMap<string, ReadonlySet<string>> {
  const found = foundNames(usage);
  const callers = new Map<string, Set<string>>();
  const isRecent = ({ name }: Use): boolean => usage.nowMs - (vacancies.get(name)?.sinceMs ?? 0) < inUseMs;
  for (const record of usage.records.filter(({ isCurrent }) => isCurrent)) {
    const uses = record.uses.filter((use) => use.isOngoing && isForHere(use));
    // Such a host has found the service, in keys of another system.
    const lacksTag = ({ name, tag }: Use): boolean =>
      tag !== undefined && uses.some((use) => use.name === name && use.tag === wrongTag);
    const missing = record.missing.filter((use) => use.isOngoing && use.datacenter === undefined && !lacksTag(use));
    for (const { name } of [...missing, ...uses.filter(isRecent)]) {
      if (isExempt(name) || !(vacancies.has(name) || found.has(name))) continue;
      callers.set(name, (callers.get(name) ?? new Set<string>()).add(record.node));
    }
  }
  return callers;
}

/** The labels that had an instance when a host asked for them. */
export function foundNames({ nowMs, records }: ClusterUsage): ReadonlySet<string> {
  const isProof = (use: Use): boolean => isForHere(use) && nowMs - use.lastMs < usageAgeMaxMs;
  return new Set(records.flatMap(({ uses }) => uses.filter(isProof).map(({ name }) => name)));
}

/** The labels that can make this record count in `callersOfVacant`. */
export function askedNames({ missing, uses }: UsageRecord): readonly string[] {
  return [...new Set([...missing, ...uses].flatMap(({ isOngoing, name }) => (isOngoing ? name : [])))];
}

/** `host-1, host-2, host-3 and 4 more` */
export function hostsText(hosts: ReadonlySet<string>): string {
  return firstNames([...hosts].sort(), hostsShown);
}

/** False if another datacenter may have answered. */
function isForHere({ datacenter, fallbacks }: Use): boolean {
  return datacenter === undefined && fallbacks === undefined;
}
