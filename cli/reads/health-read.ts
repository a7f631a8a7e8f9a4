// Collects the facts from which registry/overview/health.ts judges all services, for `status`,
// `doctor`, `explain` and `service list`, and puts its verdicts into words.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import {
  doubtedServices,
  type HealthFacts,
  type KnownService,
  knownServices,
  serviceHealth,
} from '../../registry/overview/health.ts';
import { historyOf } from '../../registry/overview/history.ts';
import { troublesByService } from '../../registry/overview/trouble-follower.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { failedPrefix, failedTtlSeconds } from '../../registry/records/leases/failed-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { failedNodeRecords, nodeRecords } from '../../registry/records/nodes/node.ts';
import type { EmptyService } from '../../registry/records/reports/empty-services.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';
import { callersOfVacant } from '../../registry/usage/vacant-services.ts';
import type { Session } from '../session.ts';
import { withOtherLayouts } from './all-layouts.ts';
import { readJournalIfPossible } from './journal-read.ts';
import { type CatalogExtras, type RegistryContent, readRegistry } from './registry-read.ts';
import { type CountedService, type Survey, surveyRegistry } from './registry-survey.ts';
import { type JudgedService, judgedRow, wellService } from './service-rows.ts';
import { readAllTroubles, readUsageIfAllowed, troublesAmong } from './usage-read.ts';
import { readVacancies } from './vacancy-read.ts';

export interface Health {
  /** Sorted by name. */
  readonly services: readonly JudgedService[];
  /** Rollcall's own registry. */
  readonly own: Survey;
  /** Those of all layouts. */
  readonly unreadable: RegistryContent['unreadable'];
  /** The journal, for as long as the API lists a failed host. */
  readonly entries: readonly JournalEntry[];
  readonly troubles: readonly Trouble[];
  /** By label: the hosts that ask for a service without instances. */
  readonly callers: ReadonlyMap<string, ReadonlySet<string>>;
  readonly vacancies: ReadonlyMap<string, EmptyService>;
}

export interface HealthOptions {
  /** Does not wait for the reports of other datacenters. */
  readonly isLocal?: boolean;
  /** No service is only counted. */
  readonly isWhole?: boolean;
}

/** What a catalog needs for the health of services, besides their instances. */
export function healthExtras(session: Session): CatalogExtras {
  return {
    prefixes: [nodeRecords.prefix, failedNodeRecords.prefix, failedPrefix()],
    layouts: foreignLayoutsOf(session.global),
  };
}

export async function readHealth(session: Session, { isLocal = false, isWhole }: HealthOptions = {}): Promise<Health> {
  const nowMs = session.clock.wallMs();
  // A cluster that does not answer must end the command, so these optional reads never come first.
  let past: ReturnType<typeof readPast> | undefined;
  const extras = healthExtras(session);
  const wanted = async (catalog: Catalog) => {
    past = readPast(session, isLocal);
    const { history, reported } = await past;
    const labels = doubtedServices({
      catalog,
      history,
      nowMs,
      troubles: troublesByService(reported),
      vacancies: new Map(),
    });
    return ({ label }: CountedService): boolean => labels.has(label);
  };
  const own = isWhole
    ? { ...(await readRegistry(session, undefined, extras)), counted: [] }
    : await surveyRegistry(session, { ...extras, wanted });
  const { entries, history, reported } = await (past ?? readPast(session, isLocal));
  const { catalog } = own;
  const counted = new Set(own.counted.map(({ label }) => label));
  const { instances, unreadable } = await withOtherLayouts(session, own);
  const troubles = troublesAmong(
    reported,
    instances.map(({ instance }) => instance),
  );
  const [usage, { retired, vacancies }] = [await readUsageIfAllowed(session), await readVacancies(session)];
  // The keeper raises its alarms by the same function, but there may be no keeper.
  const isExempt = (label: string): boolean =>
    counted.has(label) || catalog.service(label) !== undefined || retired.has(label);
  const callers: Health['callers'] = usage ? callersOfVacant({ usage, vacancies, isExempt }) : new Map();
  const alarms = new Map<string, EmptyService>();
  for (const label of callers.keys())
    alarms.set(label, { name: label, sinceMs: 0, ...vacancies.get(label), isRetired: undefined, alarmMs: nowMs });
  for (const label of retired) alarms.set(label, { name: label, sinceMs: 0, isRetired: true });
  const facts = {
    catalog,
    history,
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
    .concat(own.counted.map(({ name, nodes }) => wellService(name, nodes.length)))
    .sort((a, b) => (a.service.toLowerCase() < b.service.toLowerCase() ? -1 : 1));
  return { services, own, unreadable, entries, troubles, callers, vacancies };
}

async function readPast(session: Session, isLocal: boolean) {
  const entries = await readJournalIfPossible(session, session.clock.wallMs() - failedTtlSeconds * 1_000);
  return { entries, history: historyOf(entries), reported: await readAllTroubles(session, { isLocal }) };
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
