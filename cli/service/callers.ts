// `service callers`: who uses a service, which names are asked for in vain, and which services nobody
// asks for. Each answer says what it cannot know.

import { printableLine } from '../../common/printable-text.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { inUseMs } from '../../registry/records/reports/usage-record.ts';
import { type Recency, type ReportCoverage, UsageIndex } from '../../registry/usage/callers.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import { ageText, timeText } from '../format/wall-time.ts';
import { surveyAllLayouts } from '../reads/all-layouts.ts';
import { similarServices } from '../reads/known-names.ts';
import { readAliases } from '../reads/routing-read.ts';
import { type RemoteUsage, readRemoteUsage, readUsage } from '../reads/usage-read.ts';
import { serviceNameOf, usageError } from '../service-arguments.ts';
import { printService, type ServiceOutput } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, textFlag } from '../verb.ts';
import { pastMoment } from './past-moment.ts';

/** In one cell of the table. `-w json` has all. */
const cellNamesMax = 5;

export const serviceCallers = defineVerb({
  name: 'service callers',
  usage: 'NAME | --missing | --unused TIME',
  summary: 'lists the hosts that use a service, the names that are missing, or the services that nobody uses',
  details:
    'Hosts report what is asked of their DNS responder, their API and their proxy. A program that reads keys\n' +
    'from the cluster, or that keeps an address without asking again, is not seen.',
  options: {
    missing: flag('list the names that are asked for and do not exist'),
    unused: textFlag('', 'TIME', 'list the services that nobody has asked for in this time, such as 7d'),
  },
  async run({ args, given, values, session }) {
    if (Number(args.length > 0) + Number(values.missing) + Number(given.has('unused')) !== 1) {
      throw usageError('service callers needs one of these: the name of a service, --missing, or --unused TIME');
    }
    const nowMs = session.clock.wallMs();
    const service = args.length > 0 ? serviceNameOf(args, 'service callers') : undefined;
    const sinceMs = given.has('unused') ? pastMoment('--unused', values.unused, nowMs) : undefined;
    const usage = await readUsage(session);
    const { remotes, unread } = values.missing ? noRemotes : await readRemoteUsage(session, usage);
    // Only the missing names need the tags of instances.
    const survey = await surveyAllLayouts(session, () => () => values.missing);
    const instances = [
      ...survey.instances.map(({ instance }) => instance),
      ...survey.counted.flatMap(({ name, nodes }) => nodes.map((node) => ({ service: name, node, tags: [] }))),
    ];
    const aliases = await readAliases(session);
    const index = new UsageIndex({ usage, remotes, instances, aliases });
    const aliasOf = aliases.get(labelOfService(service ?? ''));
    const isRegistered = instances.some(
      (each) => labelOfService(each.service) === labelOfService(aliasOf ?? service ?? ''),
    );
    if (service !== undefined && !isRegistered && index.callers(service).length === 0) {
      const hint = await similarServices(session, service);
      throw new ExitError(exitCodes.error, `service "${service}" does not exist, and no host asks for it${hint}`);
    }
    let answer: Answer;
    if (service !== undefined) answer = callersOf(index, { service, aliasOf, isRegistered, nowMs });
    else answer = sinceMs === undefined ? missingNames(index, nowMs) : unusedServices(index, { sinceMs, nowMs });
    print(session, answer, { index, coverage: index.coverage(sinceMs), unread, sinceMs, nowMs });
    return 0;
  },
});

const noRemotes: RemoteUsage = { remotes: new Map(), unread: [] };

interface Answer extends ServiceOutput {
  readonly json: object;
  /** Instead of an empty table. */
  readonly none: string;
  readonly notes?: readonly string[];
}

interface Limits extends Pick<RemoteUsage, 'unread'> {
  readonly index: UsageIndex;
  readonly coverage: ReportCoverage;
  readonly sinceMs: number | undefined;
  readonly nowMs: number;
}

interface CallersQuestion {
  readonly service: string;
  /** Set if `service` is an alias. */
  readonly aliasOf: string | undefined;
  readonly isRegistered: boolean;
  readonly nowMs: number;
}

function callersOf(index: UsageIndex, { aliasOf, isRegistered, nowMs, service }: CallersQuestion): Answer {
  const callers = index.callers(service);
  const showsNames = callers.some(({ alias }) => alias !== undefined);
  return {
    header: ['HOST', 'HOST RUNS', 'CALLER', 'HOW', 'TAGS', 'DATACENTER', 'LAST', ...(showsNames ? ['ASKS FOR'] : [])],
    rows: callers.map((each) => [
      each.hostDatacenter === undefined ? each.host : `${each.host} (${each.hostDatacenter})`,
      cell(each.hostServices),
      each.caller === undefined ? '-' : `${each.caller.service} (${each.caller.evidence})`,
      each.how,
      cell(each.tags.map((tag) => tag || 'any')),
      each.datacenter,
      lastText(each, nowMs),
      ...(showsNames ? [each.alias ?? service] : []),
    ]),
    json: { service, aliasOf, isRegistered, callers },
    none: `No host is known to use ${service}.`,
    notes: [
      ...(aliasOf === undefined ? [] : [`${service} is an alias of ${aliasOf}.`]),
      ...(isRegistered ? [] : [`${aliasOf ?? service} is not registered in this datacenter.`]),
    ],
  };
}

function missingNames(index: UsageIndex, nowMs: number): Answer {
  const missing = index.missing();
  return {
    header: ['NAME', 'TAG', 'NEAREST', 'HOW', 'HOSTS', 'LAST'],
    rows: missing.map((each) => [
      each.datacenter === undefined ? each.name : `${each.name} (${each.datacenter})`,
      each.tag ?? '-',
      each.nearest ?? '-',
      cell(each.how),
      cell(each.hosts),
      lastText(each, nowMs),
    ]),
    json: { missing },
    none: 'No host is known to ask for a name that does not exist.',
  };
}

function unusedServices(index: UsageIndex, { nowMs, sinceMs }: Readonly<Record<'sinceMs' | 'nowMs', number>>): Answer {
  const unused = index.unused(sinceMs);
  return {
    header: ['SERVICE', 'INSTANCES', 'LAST'],
    rows: unused.map(({ instances, lastMs, service }) => [
      service,
      String(instances),
      lastMs === undefined ? 'no use is known' : lastText({ lastMs }, nowMs),
    ]),
    json: { sinceMs, unused },
    none: `No registered service has been unused since ${timeText(sinceMs)}.`,
    notes: ['A program that reads keys from the cluster, or that keeps an address without asking again, is not seen.'],
  };
}

function print(session: Session, { json, none, notes = [], ...table }: Answer, limits: Limits): void {
  const { coverage, index, unread } = limits;
  const isJson = session.printer.format === 'json';
  const all = { ...json, readersOfEverything: index.scanners(), ...coverage, unreadDatacenters: unread };
  if (isJson || table.rows.length > 0) printService(session, { ...table, json: all });
  else session.out.write(`${printableLine(none)}\n`);
  if (isJson) return;
  const lines = [...limitNotes(limits), ...notes].map((line) => `${printableLine(line)}\n`);
  session.out.write(`\n${lines.join('')}`);
}

function limitNotes({ coverage, index, nowMs, sinceMs, unread }: Limits): string[] {
  const { knownSinceMs, notReporting, reportingHosts, reportingLater } = coverage;
  const hosts = reportingHosts === 1 ? '1 host reports' : `${reportingHosts} hosts report`;
  const isShort = knownSinceMs !== undefined && sinceMs !== undefined && knownSinceMs > sinceMs;
  const scanners = index.scanners().map(({ host, program }) => `${program} on ${host}`);
  const naming = (text: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`${text}: ${listed(names)}.`];
  return [
    knownSinceMs === undefined
      ? 'No host has reported yet, so nothing is known.'
      : `${hosts}. Reports go back to ${timeText(knownSinceMs)} (${ageText(knownSinceMs, nowMs) || 'now'})` +
        (isShort ? ', which is less than the time that you asked for.' : '.'),
    ...naming('The reports of these hosts are missing or incomplete', notReporting),
    ...naming('These hosts began to report later', sinceMs === undefined ? [] : reportingLater),
    ...naming('These programs read the whole registry, which counts as no use', scanners),
    ...unread.map(({ datacenter, problem }) => `The hosts of ${datacenter} are left out: ${problem}.`),
  ];
}

function lastText({ isSteady, lastMs, mayBeLater }: Pick<Recency, 'lastMs'> & Partial<Recency>, nowMs: number): string {
  if (isSteady) return `in the last ${formatDuration(inUseMs)}`;
  return `${ageText(lastMs, nowMs) || '0s ago'}${mayBeLater ? ', or later' : ''}`;
}

function cell(names: readonly string[]): string {
  const more = names.length > cellNamesMax ? ` +${names.length - cellNamesMax}` : '';
  return names.slice(0, cellNamesMax).join(',') + more || '-';
}
