// The sentence at the top: what a user wants to know first. If the page does not know, it says so
// before anything else, and it never reports success from old data.

import type { ClusterFacts, MemberFacts } from '../../../common/client/member-facts.ts';
import { type Condition, conditionRank, countStates } from '../../../registry/overview/condition.ts';
import { letterOf } from '../../../registry/overview/instance-state.ts';
import type { NodeRow, ServiceRow } from '../../../registry/overview/rows.ts';
import { errorsSentence } from './errors-text.ts';
import type { Overview } from './overview.ts';
import type { Route } from './place.ts';
import { rowCondition } from './row-condition.ts';
import { short } from './shown-text.ts';
import { clockText, spanText } from './time-text.ts';

/** `lost`: the server does not answer. `rereading`: it is back, but does not know the registry yet. `refused`: it needs a token. */
export interface Connection {
  readonly state: 'connecting' | 'live' | 'lost' | 'rereading' | 'refused';
  readonly sinceMs: number;
  readonly problem: string;
  /** The problem is the server's own answer. */
  readonly isAnswered?: boolean;
}

export interface Problem {
  /** Where to read more. */
  readonly place: Route;
  readonly name: string;
  readonly text: string;
  readonly tone: 'warning' | 'bad';
}

export interface Headline {
  readonly tone: 'good' | 'warning' | 'bad' | 'unknown';
  readonly text: string;
  /** Worst first. */
  readonly problems: readonly Problem[];
  /** How many more there are. */
  readonly more: number;
  /** What to know about the data below; empty if it is current. */
  readonly caveat: string;
}

const problemsShown = 3;
/** In the order of the list below. */
const byName = new Intl.Collator('en', { numeric: true });
const nothing = { problems: [], more: 0, caveat: '' };

export interface HeadlineFacts {
  readonly connection: Connection;
  readonly overview: Overview;
  /** The server of the page: `agent host-a`. */
  readonly place: string;
  readonly nowMs: number;
  /** ACLs hide a part of the registry. */
  readonly isPartial?: boolean | undefined;
}

export function headline({ connection, overview, place, nowMs, isPartial }: HeadlineFacts): Headline {
  const { latest } = overview;
  const lastSeen = latest === undefined ? '' : `Below is what it reported at ${clockText(latest.at, nowMs)}.`;
  if (connection.state === 'refused') {
    return { ...nothing, tone: 'unknown', text: 'Sign in to see the services.' };
  }
  if (connection.state === 'lost') {
    if (latest === undefined && connection.isAnswered)
      return { ...nothing, tone: 'bad', text: 'The services cannot be shown.', caveat: connection.problem };
    const text = `No connection to ${place} for ${spanText(nowMs - connection.sinceMs)}.`;
    return { ...nothing, tone: 'bad', text, caveat: lastSeen };
  }
  if (connection.state === 'rereading') {
    const text = connection.problem === '' ? 'Reading the registry again…' : 'The registry cannot be read.';
    return { ...nothing, tone: 'bad', text, caveat: `${lastSeen} ${connection.problem}`.trim() };
  }
  if (latest === undefined) return { ...nothing, tone: 'unknown', text: 'Connecting…' };
  if (latest.freshness === 'loading') {
    const text = latest.problem === undefined ? 'Reading the registry…' : 'The registry cannot be read.';
    return { ...nothing, tone: latest.problem === undefined ? 'unknown' : 'bad', text, caveat: latest.problem ?? '' };
  }
  const found = judge(overview, nowMs);
  if (latest.freshness === 'live')
    return isPartial && overview.services.size === 0
      ? { ...found, text: 'There is no service that you may see.' }
      : found;
  const text = `The cluster has been unavailable for ${spanText(latest.lostForMs)}.`;
  const part = latest.hasOnlyUsed ? ' This host knows only the services that its clients use.' : '';
  return {
    ...found,
    tone: 'bad',
    text,
    caveat: `This is the last known state; changes since then are missing.${part}`,
  };
}

/** The same for a time in the past. */
export function headlineAt(
  { isPartial, nodes, services }: Pick<Overview, 'nodes' | 'services'> & Pick<HeadlineFacts, 'isPartial'>,
  atMs: number,
  nowMs: number,
): Headline {
  const found = judge({ services, nodes, cluster: undefined }, nowMs);
  const text =
    services.size === 0
      ? `No service ${isPartial ? 'that you may see ' : ''}was registered.`
      : found.text.replace(/available\.$/, services.size === 1 ? 'was available.' : 'were available.');
  return { ...found, text: `At ${clockText(atMs, nowMs)}: ${text}` };
}

type Judged = Pick<Overview, 'services' | 'nodes' | 'cluster'> & Partial<Pick<Overview, 'latest'>>;

function judge({ services, nodes, cluster, latest }: Judged, nowMs: number): Headline {
  const dead = [...nodes.values()].filter(({ gone }) => gone !== undefined);
  const total = services.size;
  const ofCluster = clusterProblems(cluster, nowMs);
  const rejecting = [...nodes.values()].filter(({ rejected }) => rejected !== undefined);
  if (total === 0 && dead.length + ofCluster.length + rejecting.length === 0) {
    return { ...nothing, tone: 'unknown', text: 'No service is registered yet.' };
  }
  /** By the name of a dead node: the services that are down because of it. */
  const felled = new Map<string, string[]>(dead.map(({ name }) => [name, []]));
  const ranked: Ranked[] = ofCluster.map((problem) => ({
    rank: clusterRank,
    name: problem.name,
    problem: () => problem,
  }));
  if (latest?.isUnkept) ranked.push({ rank: journalRank, name: noJournal.name, problem: () => noJournal });
  let answered = 0;
  for (const row of services.values()) {
    if (row.answered > 0) answered++;
    const condition = rowCondition(row);
    if (conditionRank(condition) >= conditionRank('ok')) continue;
    if (isLostWithNodes(row, condition, felled)) {
      if (condition === 'down') for (const node of new Set(row.nodes)) felled.get(node)?.push(row.name);
      continue;
    }
    const problem = (): Problem => serviceProblem(row, condition, nowMs);
    ranked.push({ rank: conditionRank(condition), name: row.name, problem });
  }
  for (const node of dead) {
    const down = felled.get(node.name)!;
    const rank = down.length > 0 ? conditionRank('down') : nodeRank;
    ranked.push({ rank, name: node.name, problem: () => nodeProblem(node, { services, down, nowMs }) });
  }
  for (const { name, rejected } of rejecting) {
    const [source = '', why] = rejected![0]!.split(':');
    const text = why === undefined ? short(source, 80) : `has rejected the definition in ${short(source, 40)}`;
    ranked.push({
      rank: journalRank,
      name,
      problem: () => ({ place: { view: 'nodes', item: name }, name, text, tone: 'warning' }),
    });
  }
  ranked.sort((a, b) => a.rank - b.rank || byName.compare(a.name, b.name));
  const problems = ranked.slice(0, problemsShown).map(({ problem }) => problem());
  const noun = total === 1 ? 'service' : 'services';
  return {
    tone: problems[0]?.tone ?? 'good',
    text:
      total === 0
        ? 'No service is registered yet.'
        : answered === total
          ? `${total} ${noun} available.`
          : `${answered} of ${total} ${noun} available.`,
    problems,
    more: Math.max(0, ranked.length - problemsShown),
    caveat: '',
  };
}

/** Only those that are shown are put into words: hundreds of services may fail. */
interface Ranked {
  readonly rank: number;
  readonly name: string;
  readonly problem: () => Problem;
}

/** The next failure of a member may stop all changes: nothing is worse. */
const clusterRank = -1;
/** A dead host is worse than a failing service, and not as bad as one that is down. */
const nodeRank = conditionRank('down') + 0.5;

/** Nobody notices at first, but later nobody can say what happened. */
const journalRank = conditionRank('missing') + 0.5;
const noJournal: Problem = {
  place: { view: 'events', item: '' },
  name: 'Journal',
  text: 'nothing is recorded, because no process keeps the registry',
  tone: 'warning',
};

/** Whether its instances are silent or gone only because their hosts are dead. */
function isLostWithNodes(
  { nodes, states }: ServiceRow,
  condition: Condition,
  dead: ReadonlyMap<string, unknown>,
): boolean {
  if (nodes.length === 0) return false;
  if (condition !== 'down' && condition !== 'missing' && condition !== 'held') return false;
  return nodes.every(
    (node, index) => !troubled.has(states[index]!) || (lostLetters.has(states[index]!) && dead.has(node)),
  );
}

const lostLetters: ReadonlySet<string> = new Set([letterOf('gone'), letterOf('held')]);
const troubled: ReadonlySet<string> = new Set([...lostLetters, letterOf('critical'), letterOf('warning')]);

interface NodeLoss {
  readonly services: Overview['services'];
  /** Names of services that nobody answers for because of it. */
  readonly down: readonly string[];
  readonly nowMs: number;
}

function nodeProblem({ name, gone = 0 }: NodeRow, { services, down, nowMs }: NodeLoss): Problem {
  let lost = 0;
  for (const { nodes, states } of services.values()) {
    lost += nodes.filter((node, index) => node === name && lostLetters.has(states[index]!)).length;
  }
  const instances = lost === 0 ? '' : `, with ${lost} ${lost === 1 ? 'instance' : 'instances'}`;
  const text = `failed since ${clockText(gone, nowMs)}${instances}${consequence(down)}`;
  return { place: { view: 'nodes', item: name }, name, text, tone: 'bad' };
}

const downShown = 2;

/** `; db and web are down` */
function consequence(down: readonly string[]): string {
  if (down.length === 0) return '';
  const shown = down.slice(0, downShown).map((name) => short(name, 40));
  if (down.length > downShown) shown.push(`${down.length - downShown} more`);
  const names = shown.length === 1 ? shown[0] : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
  return `; ${names} ${down.length === 1 ? 'is' : 'are'} down`;
}

const words: Readonly<Record<Condition, string>> = {
  down: '',
  errors: '',
  failing: 'failing',
  flapping: '',
  warning: 'with a warning',
  missing: 'missing',
  held: 'held',
  paused: '',
  unchecked: 'unchecked',
  ok: '',
  absent: '',
};

/** `1 of 4 failing since 16:46 on host-2` */
function serviceProblem(row: ServiceRow, condition: Condition, nowMs: number): Problem {
  const { label, name, problem, total, flapsSince = 0 } = row;
  const place = { view: 'services', item: label } as const;
  if (total === 0 && row.vacantSince !== undefined) {
    return {
      place,
      name,
      text: `has callers, but no instance since ${clockText(row.vacantSince, nowMs)}`,
      tone: 'bad',
    };
  }
  if (condition === 'errors') return { place, name, text: errorsSentence(row), tone: 'bad' };
  if (condition === 'flapping') {
    return { place, name, text: `fails again and again since ${clockText(flapsSince, nowMs)}`, tone: 'warning' };
  }
  const counts = countStates(row.states);
  const state = {
    failing: 'critical',
    warning: 'warning',
    missing: 'gone',
    held: 'held',
    unchecked: 'unchecked',
  } as const;
  const concerned = condition in state ? counts.get(state[condition as keyof typeof state]) : 0;
  const amount = row.answered === 0 ? `none of ${total} available` : `${concerned} of ${total} ${words[condition]}`;
  const since = problem?.since === undefined ? '' : ` since ${clockText(problem.since, nowMs)}`;
  const letter = condition in state ? letterOf(state[condition as keyof typeof state]) : undefined;
  const nodes = new Set(row.nodes.filter((_, index) => letter === undefined || row.states[index] === letter));
  const [node = ''] = nodes;
  return {
    place,
    name,
    text: `${amount}${since}${nodes.size === 1 && node !== '' ? ` on ${short(node, 30)}` : ''}`,
    tone: condition === 'down' || condition === 'failing' ? 'bad' : 'warning',
  };
}

/**
 * What is wrong with the cluster itself, for the sentence at the top: members that do not answer, and alarms. Worst
 * first.
 */
function clusterProblems(cluster: ClusterFacts | undefined, nowMs: number): readonly Problem[] {
  if (cluster === undefined) return [];
  const { members, alarms, spare } = cluster;
  const found = { place: { view: 'cluster', item: '' }, tone: 'bad' } as const;
  const outlook =
    spare < 0
      ? 'there is no majority, so nothing can be changed'
      : `the cluster can lose ${spare === 0 ? 'no other member' : `${spare} more`}`;
  const silent = members.filter(({ role }) => role === 'silent');
  return [
    ...(silent.length === 0 ? [] : [{ ...found, ...silence(silent, nowMs, outlook) }]),
    ...alarms.map((alarm) => ({ ...found, name: 'Alarm', text: alarm })),
  ];
}

/** All silent members are one problem. `since`: when the last of them fell silent. */
function silence(silent: readonly MemberFacts[], nowMs: number, outlook: string): Pick<Problem, 'name' | 'text'> {
  const latestMs = Math.max(...silent.map(({ silentSince = 0 }) => silentSince));
  const since = latestMs === 0 ? '' : ` since ${clockText(latestMs, nowMs)}`;
  return {
    name: silent.map(({ name, id }) => name || id).join(', '),
    text: `core ${silent.length === 1 ? 'member' : 'members'} unreachable${since}; ${outlook}`,
  };
}
