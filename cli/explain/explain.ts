// `explain`: why each instance of a service is answered or not, since when, and what to do; and
// the instances that disappeared in the last day or belong to failed hosts.

import { printableLine } from '../../common/printable-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import { appliedRules } from '../../registry/catalog/applied-rules.ts';
import { type Explanation, explain as explainService } from '../../registry/journal/explanation.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { hasEnded, type JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { failedTtlSeconds } from '../../registry/records/leases/failed-records.ts';
import { defaultServiceName, labelOfService } from '../../registry/records/names/dns-label.ts';
import { deniedServices, type Node, nodeNameOf, rejectedDefinitions } from '../../registry/records/nodes/node.ts';
import { appliedRulesText } from '../../registry/records/routing/applied-rule.ts';
import { obstacleText } from '../../registry/resolve/resolution.ts';
import { exitCodes } from '../exit-error.ts';
import { columns } from '../format/columns.ts';
import { firstLines } from '../format/first-lines.ts';
import { timeText } from '../format/wall-time.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { readFailed, readHealth } from '../reads/health-read.ts';
import { readJournalIfPossible } from '../reads/journal-read.ts';
import { suggestion } from '../reads/known-names.ts';
import { recordedLeases, recordedNodes } from '../reads/node-read.ts';
import { readServiceNames } from '../reads/registry-read.ts';
import { followAlias, othersHidden, readRoutingIfAllowed } from '../reads/routing-read.ts';
import { type ListedSync, readSyncs } from '../reads/sync-read.ts';
import { readTroubles } from '../reads/usage-read.ts';
import { readVacancies } from '../reads/vacancy-read.ts';
import { readCallers, splitIgnorerNotes, unreachedNotes } from '../rules/rule-reach.ts';
import { serviceNameOf, usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { type PlacedInstances, placeInstances } from '../sites/placed-instances.ts';
import { placementJson, placementText } from '../sites/placement-text.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { addressesOf, addressesText } from '../virtual/list.ts';
import { explanationText } from './explanation-text.ts';
import { admissionText, readOwnAdmission } from './own-admission.ts';
import { probePorts } from './port-probes.ts';

export const explain = defineVerb({
  name: 'explain',
  usage: '[SERVICE [INSTANCE]]',
  summary: 'says why the instances of a service are available or not, since when, and what to do',
  details: 'Without a service, lists those with a problem.',
  options: noOptions,
  async run({ args: [name = '', id, ...more], session }) {
    if (more.length > 0) throw usageError('explain needs the name of a service, and optionally the id of an instance');
    if (name === '') return explainAll(session);
    return explainOne(session, await followAlias(session, serviceNameOf([name], 'explain')), id);
  },
});

/** More instances are not tried for whether they accept connections. */
const probesMax = 100;

async function explainOne(session: Session, service: string, id: string | undefined): Promise<number> {
  const { clock, out, printer } = session;
  const { instances, unreadable: allUnreadable } = await readAllLayouts(session, service);
  const unreadable = allUnreadable.filter(({ key }) => id === undefined || key.endsWith(`/${id}`));
  const nowMs = clock.wallMs();
  const failed = await readFailed(session, service);
  const entries = await readJournalIfPossible(session, nowMs - failedTtlSeconds * 1_000);
  const serviceNames = instances.length === 0 ? await readServiceNames(session) : [];
  // As in DNS, the spelling of a name does not matter.
  const sameName = [...serviceNames, ...instances.map(({ instance }) => instance.service).slice(0, 1)].find(
    (name) => instances.length > 0 || labelOfService(name) === labelOfService(service),
  );
  if (sameName !== undefined && sameName !== service) return explainOne(session, sameName, id);
  const placed = await placeInstances(session, service);
  const known = instances.map(({ instance, lease, isUnchecked }) => ({
    instance: asPlaced(instance, placed),
    leaseId: lease,
    isUnchecked,
  }));
  const routing = await readRoutingIfAllowed(session);
  const label = labelOfService(service);
  const [applied, split] = [appliedRules(routing.table.rules, label), routing.table.rules.splitOf(label)];
  const explanation = explainService({ service, id, instances: known, entries, failed, serviceNames, nowMs, split });
  const policy = id === undefined ? placed.policy : undefined;
  const isElsewhere =
    policy !== undefined && placed.tiers.some((tier) => tier.instances.length > 0 || tier.problem === othersHidden);
  const isFound = isElsewhere || explanation.instances.length + explanation.gone.length + unreadable.length > 0;
  const explained = explanation.instances.map(({ instance }) => instance);
  const { probed } = await probePorts(session, explained, probesMax);
  const refusing = new Map(probed.filter(({ isListening }) => !isListening).map((probe) => [probe.instance, probe]));
  const troubles = (await readTroubles(session, explained)).filter(
    (trouble) =>
      labelOfService(trouble.service) === labelOfService(service) && (id === undefined || !trouble.datacenter),
  );
  // The virtual name of instances without a port has their own addresses.
  const isPortless = explained.length > 0 && explained.every(({ port }) => port === 0);
  const virtualAddresses = id === undefined && !isPortless ? await addressesOf(session, service) : undefined;
  const intention = routing.table.intentions.byLabel.get(label);
  const admission = intention && (await readOwnAdmission(session, { service: label, intention, instances: explained }));
  const nodes = await recordedNodes(session).catch(() => []);
  const rejected = rejections(nodes, { label, isFound: instances.length > 0 });
  const callers = applied.length === 0 ? undefined : await readCallers(session);
  const unreached = [
    ...unreachedNotes(callers, label, applied),
    ...(split.length > 0 ? splitIgnorerNotes(callers, label) : []),
  ];
  if (printer.format === 'json') {
    const placement = policy && placementJson(placed, explanation);
    const rules = applied.length === 0 ? undefined : applied;
    const slots = [...refusing.keys()].map(({ slot }) => slot);
    out.write(
      `${JSON.stringify({ ...explanation, unreadable, refusing: slots, placement, rules, unreached: unreached.length === 0 ? undefined : unreached, troubles, virtualAddresses, intention: admission, ...field(rejected) })}\n`,
    );
  } else if (isFound) {
    if (policy !== undefined) out.write(`${placementText({ ...placed, policy }, explanation)}\n`);
    out.write(explanationText(explanation, { id, nowMs, refusing, troubles }));
    if (applied.length > 0) out.write(`\nrules: ${printableLine(appliedRulesText(applied))}\n`);
    for (const note of unreached) out.write(`  ${printableLine(note)}\n`);
    if (admission !== undefined) out.write(`\n${admissionText(label, admission)}`);
    if (virtualAddresses !== undefined) out.write(`\n${addressesText(service, virtualAddresses)}`);
  }
  for (const { key, problem } of routing.unreadable) out.complain(`unreadable: ${key}: ${problem}`);
  for (const { key, problem } of unreadable) out.complain(`unreadable, so not available: ${key}: ${problem}`);
  noteRejections(session, rejected);
  for (const { name, problems = [] } of id === undefined ? nodes : []) {
    if (!problems.flatMap(deniedServices).includes(service)) continue;
    out.complain(
      `${name} may not register ${service}; to allow it: rollcall auth setup --agent ${name} --services ${service}`,
    );
  }
  const syncs = await recordedLeases(session)
    .then((leases) => readSyncs(session, leases))
    .catch(() => []);
  for (const note of syncNotes(syncs, { service, instances: explained })) out.complain(printableLine(note));
  if (id === undefined && instances.length === 0) await noteVacancy(session, service);
  if (isFound) return 0;
  const obstacle = id === undefined ? placed.obstacle : undefined;
  const doubt = obstacle && `cannot tell whether service "${service}" exists: ${obstacleText(obstacle)}`;
  out.complain(`Error: ${doubt ?? (await nothingFound(session, explanation, id))}`);
  return exitCodes.error;
}

interface Rejection {
  readonly node: string;
  readonly text: string;
  /** Nothing connects it with the service that was asked for. */
  readonly isGuess: boolean;
}

/** A rejected file need not say which service it defines, so all are suspects while the service is missing. */
function rejections(nodes: readonly Node[], { isFound = false, label = '' } = {}): Rejection[] {
  const all = nodes.flatMap((node) => rejectedDefinitions(node).map((text) => ({ node: node.name, text })));
  const named = all.filter(({ text }) => labelOfService(text.split(':', 1)[0]!).includes(label));
  const isGuess = named.length === 0 && !isFound;
  return (isGuess ? all : named).map((it) => ({ ...it, isGuess }));
}

function noteRejections({ out }: Session, rejected: readonly Rejection[]): void {
  if (rejected[0]?.isGuess) out.complain('The service may be in one of these definitions:');
  for (const line of firstLines(rejected.map(({ node, text }) => `${node} has rejected a definition: ${text}`)))
    out.complain(line);
}

function field(rejected: readonly Rejection[]): { rejected?: readonly Rejection[] } {
  return rejected.length === 0 ? {} : { rejected };
}

async function noteVacancy(session: Session, service: string): Promise<void> {
  const [label, name] = [labelOfService(service), shellWord(service)];
  const { retired, vacancies } = await readVacancies(session);
  if (retired.has(label)) session.out.complain(printableLine(`${service} is retired, so its callers raise no alarm`));
  else if (vacancies.get(label)?.alarmMs !== undefined) {
    const advice = `"rollcall service callers ${name}" lists them, and "rollcall service retire ${name}" ends the alarm`;
    session.out.complain(printableLine(`${service} has callers, but no instance; ${advice}`));
  }
}

/** Under `--warning last`, only the resolver knows whether an instance passes in another datacenter. */
function asPlaced(instance: Instance, { tiers }: PlacedInstances): Instance {
  const { isAdmitted, ...rest } = instance;
  const isStill = isAdmitted && tiers.some(({ instances }) => instances.some((each) => each.isAdmitted));
  return isStill ? instance : rest;
}

/** The services that have a problem. */
async function explainAll(session: Session): Promise<number> {
  const { out, printer } = session;
  const { services, troubles, unreadable } = await readHealth(session);
  const wrong = services.filter(({ problem }) => problem !== undefined);
  const rejected = rejections(await recordedNodes(session).catch(() => []));
  const more = '"rollcall explain NAME" says more';
  if (printer.format === 'json')
    out.write(`${JSON.stringify({ services: wrong, unreadable, troubles, ...field(rejected) })}\n`);
  else if (services.length === 0) out.write('no service is registered\n');
  else if (wrong.length === 0) out.write(`all instances of all services are available and well\n`);
  else {
    const rows = wrong.map(({ service, condition, note, passing, total, problem = '' }) => [
      service,
      // The others are enough, so nothing is wrong.
      condition === 'ok' ? `ok, ${note}` : condition,
      `${passing}/${total}`,
      problem,
    ]);
    out.write(`services with a problem: ${wrong.length} of ${services.length}; ${more}\n\n`);
    out.write(columns(['SERVICE', 'CONDITION', 'AVAILABLE', 'PROBLEM'], rows));
  }
  for (const { key, problem } of unreadable) out.complain(`unreadable, so not available: ${key}: ${problem}`);
  noteRejections(session, rejected);
  return 0;
}

async function nothingFound(session: Session, { service, similar }: Explanation, id: string | undefined) {
  const instances = (await readAllLayouts(session)).instances.map(({ instance }) => instance);
  const entries = await readJournalIfPossible(session, 0);
  const missing =
    id === undefined ? `service "${service}" does not exist` : `service "${service}" has no instance "${id}"`;
  const elsewhere = foundElsewhere({ service, id, instances, entries });
  return elsewhere === undefined ? `${missing}${suggestion(similar)}` : `${missing}; ${elsewhere}`;
}

interface Lookup {
  readonly service: string;
  readonly id: string | undefined;
  /** Those of all services. */
  readonly instances: readonly Instance[];
  /** The whole journal. */
  readonly entries: readonly JournalEntry[];
}

/**
 * Where something is that `explain` did not find as a service: the instance belongs to another one, the word is the
 * name of an instance or a node, or the service disappeared long ago. One sentence without a full stop; undefined if
 * there is no trace of it.
 */
export function foundElsewhere({ service, id, instances, entries }: Lookup): string | undefined {
  const wanted = id ?? service;
  const other = instances.find((instance) => instance.id === wanted || instance.slot === wanted);
  if (other !== undefined) {
    return `"${wanted}" is an instance of "${other.service}": rollcall explain ${other.service} ${wanted}`;
  }
  const last = entries.findLast(
    (entry) =>
      entry.service.toLowerCase() === service.toLowerCase() &&
      (id === undefined || entry.name === id || entry.slot === id),
  );
  if (last !== undefined) {
    const subject = id === undefined ? `service "${service}"` : `instance "${id}"`;
    // The journal may be up to a minute late.
    const word = hasEnded(last) ? 'has not been registered since' : 'disappeared after';
    return `${subject} ${word} ${timeText(last.atMs)}: rollcall service history ${service} --since 7d`;
  }
  const isNode = instances.some((instance) => nodeNameOf(instance) === wanted);
  return isNode || entries.some(({ kind, name }) => kind === 'node' && name === wanted)
    ? `"${wanted}" is a node: rollcall service history --node ${wanted}`
    : undefined;
}

interface ExplainedService {
  readonly service: string;
  readonly instances: readonly Pick<Instance, 'node' | 'origin'>[];
}

/**
 * What `explain` adds about syncs: that instances are not being updated, and the problems that may be why some are
 * missing.
 */
export function syncNotes(syncs: readonly ListedSync[], { instances, service }: ExplainedService): readonly string[] {
  const origins = new Set(instances.map(({ origin }) => origin));
  /** By the origin of its instances, by its default name, or by its name in the text. */
  const concerns = (text: string): boolean => {
    const [, origin, namespace = '', name = ''] = /^([^:]* ([\w-]+)\/([\w-]+)): /.exec(text) ?? [];
    return origin === undefined
      ? text.endsWith(` ${service}`)
      : origins.has(origin) || defaultServiceName({ name, namespace }) === labelOfService(service);
  };
  return syncs.flatMap(({ leader, node, status }) => {
    if (instances.length > 0 && !instances.some((instance) => instance.node === node)) return [];
    const stall = leader === undefined ? 'no copy of it is working' : status?.trouble;
    const own = (status?.problems ?? []).filter(concerns).map((text) => `${node} reports: ${text}`);
    const hasOthers = instances.length === 0 && own.length === 0 && (status?.problemCount ?? 0) > 0;
    return [
      ...(stall === undefined ? [] : [`the instances of ${node} may be out of date: ${stall}`]),
      ...own,
      ...(hasOthers ? [`${node} reports problems, which may keep it out; "rollcall doctor" lists them`] : []),
    ];
  });
}
