// Collects the facts from which registry/overview/health.ts judges all services, for `status`,
// `doctor`, `explain` and `service list`, and puts its verdicts into words.

import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import { type HealthFacts, type KnownService, knownServices, serviceHealth } from '../../registry/overview/health.ts';
import { historyOf } from '../../registry/overview/history.ts';
import { troublesByService } from '../../registry/overview/trouble-follower.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { failedPrefix, failedTtlSeconds } from '../../registry/records/leases/failed-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { failedNodeRecords, nodeRecords } from '../../registry/records/nodes/node.ts';
import type { EmptyService } from '../../registry/records/reports/empty-services.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';
import { callersOfVacant } from '../../registry/usage/vacant-services.ts';
import type { Session } from '../session.ts';
import { withOtherLayouts } from './all-layouts.ts';
import { readJournalIfPossible } from './journal-read.ts';
import { type RegistryContent, readRegistry } from './registry-read.ts';
import { type JudgedService, judgedRow } from './service-rows.ts';
import { readTroubles, readUsageIfAllowed } from './usage-read.ts';
import { readVacancies } from './vacancy-read.ts';

export interface Health {
  /** Sorted by name. */
  readonly services: readonly JudgedService[];
  /** Rollcall's own registry. */
  readonly own: RegistryContent;
  /** Those of all layouts. */
  readonly unreadable: RegistryContent['unreadable'];
  /** The journal, for as long as the API lists a failed host. */
  readonly entries: readonly JournalEntry[];
  readonly troubles: readonly Trouble[];
  /** By label: the hosts that ask for a service without instances. */
  readonly callers: ReadonlyMap<string, ReadonlySet<string>>;
  readonly vacancies: ReadonlyMap<string, EmptyService>;
}

/** `isLocal`: does not wait for the reports of other datacenters. */
export async function readHealth(session: Session, { isLocal = false } = {}): Promise<Health> {
  const nowMs = session.clock.wallMs();
  const prefixes = [rulesRecords.prefix, nodeRecords.prefix, failedNodeRecords.prefix, failedPrefix()];
  const own = await readRegistry(session, undefined, { prefixes, layouts: foreignLayoutsOf(session.global) });
  const { catalog } = own;
  const { instances, unreadable } = await withOtherLayouts(session, own);
  const entries = await readJournalIfPossible(session, nowMs - failedTtlSeconds * 1_000);
  const all = instances.map(({ instance }) => instance);
  const troubles = await readTroubles(session, all, { isLocal });
  const [usage, { retired, vacancies }] = [await readUsageIfAllowed(session), await readVacancies(session)];
  // The keeper raises its alarms by the same function, but there may be no keeper.
  const isExempt = (label: string): boolean => catalog.service(label) !== undefined || retired.has(label);
  const callers: Health['callers'] = usage ? callersOfVacant({ usage, vacancies, isExempt }) : new Map();
  const alarms = new Map<string, EmptyService>();
  for (const label of callers.keys())
    alarms.set(label, { name: label, sinceMs: 0, ...vacancies.get(label), isRetired: undefined, alarmMs: nowMs });
  for (const label of retired) alarms.set(label, { name: label, sinceMs: 0, isRetired: true });
  const facts = {
    catalog,
    history: historyOf(entries),
    troubles: troublesByService(troubles),
    vacancies: alarms,
    nowMs,
  };
  const services = knownServices(facts)
    .flatMap((service) => byExactName(service, facts))
    .map((service) => {
      const trouble = troubles.find((each) => labelOfService(each.service) === service.label);
      return judgedRow(serviceHealth(service, facts).row, trouble);
    })
    .sort((a, b) => (a.service.toLowerCase() < b.service.toLowerCase() ? -1 : 1));
  return { services, own, unreadable, entries, troubles, callers, vacancies };
}

/** The instances of a service that the API lists as failed. */
export async function readFailed(session: Session, service: string): Promise<Instance[]> {
  const { catalog } = await readRegistry(session, service, { prefixes: [nodeRecords.prefix, failedPrefix(service)] });
  return catalog.failed.instances().map(({ instance }) => instance);
}

/** `db_east` and `db-east` are one service in DNS, but two in Consul's API and in our lists. */
function byExactName(service: KnownService, { catalog }: HealthFacts): KnownService[] {
  const { label } = service;
  const members = [...(catalog.service(label)?.whole().members() ?? []), ...catalog.failed.instances(label)];
  const names = new Map(members.map(({ instance }) => [instance.service.toLowerCase(), instance.service]));
  return names.size < 2 ? [service] : Array.from(names.values(), (name) => ({ label, name, isExact: true }));
}
