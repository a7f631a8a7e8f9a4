// One entry of the journal: what happened to an instance, a node or a member of the cluster, when,
// why, and who did it. Entries are stored as compact JSON (journal-batch.ts). Every text may have
// any characters: escape it before printing.
//
// Worked example: the check of web-1 gets "500" -> { event: 'status', kind: 'instance', service:
// 'web', name: 'web-1', node: 'host-a', before: passing, after: critical, cause: 'http: 500',
// actor: 'agent on host-a' }.

import { maskUrls } from '../../../common/runtime/mask-urls.ts';
import {
  hasOnlyNodeWarnings,
  type Instance,
  type InstanceStatus,
  instanceStatuses,
  isServing,
} from '../instances/instance.ts';
import { isInMaintenance } from '../instances/verdict.ts';
import { type Former, unpackFormer } from './former-facts.ts';

/**
 * `status`: a check or an operator changed the status. `deregistered`: removed on purpose.
 * `expired`: its lease ran out. `taken-over`: another process registered the same key. `held`: its
 * lease ran out, but it stays in the answers on evidence. `released`: no longer held, because its
 * agent is back (then it has a state afterwards), or because the hold has ended. `errors` and
 * `errors-ended`: proxies began and ceased to report that its requests fail. `no-instance` and
 * `no-instance-ended`: a service began and ceased to have callers but no instance. `rules-changed`: the
 * traffic rules of a service, or of `*`, have changed; the cause says how. `intention-changed`: the same for
 * its intention, also with the kind `rules`. `drain-ended`: a node is no longer drained. `tags-changed`: the
 * instance has got or lost a tag. `alias-changed`, with the kind `rules`: a name leads to another service.
 */
export const journalEvents = [
  'registered',
  'status',
  'draining',
  'deregistered',
  'expired',
  'taken-over',
  'held',
  'released',
  'errors',
  'errors-ended',
  'no-instance',
  'no-instance-ended',
  'rules-changed',
  'intention-changed',
  'drain-ended',
  'tags-changed',
  'alias-changed',
] as const;
export type JournalEvent = (typeof journalEvents)[number];

/** `traffic` and `tags` are about an instance too, but say nothing about its state. `drain` is the same for a node. */
export const journalKinds = ['instance', 'node', 'member', 'traffic', 'service', 'rules', 'drain', 'tags'] as const;
export type JournalKind = (typeof journalKinds)[number];

const healthWords = ['passing', 'warning', 'critical', 'maintenance', 'unchecked'] as const;

export interface RecordedState {
  readonly status: InstanceStatus;
  /** Whether discovery returned it. */
  readonly isServing: boolean;
  /** Its checks have no result yet, so it counts as critical, but has not failed. */
  readonly isUnchecked?: true;
  /** It is critical because somebody wanted that: as in Consul, maintenance is a critical check. */
  readonly isMaintenance?: true;
  /** Only under the mark of a drain, which decides `status`: what the record of the instance says. */
  readonly health?: (typeof healthWords)[number];
}

/** The state of the same instance under the mark of a drain. */
export function drainedState({ isMaintenance, isUnchecked, status }: RecordedState): RecordedState {
  const health = isMaintenance ? 'maintenance' : isUnchecked ? 'unchecked' : status;
  return { status: 'draining', isServing: false, ...(health !== 'draining' && { health }) };
}

export function isSameState(a: RecordedState | undefined, b: RecordedState | undefined): boolean {
  return (
    stateWord(a) === stateWord(b) &&
    a?.isServing === b?.isServing &&
    a?.isMaintenance === b?.isMaintenance &&
    a?.health === b?.health
  );
}

export function recordedState(instance: Instance): RecordedState {
  const state = { status: instance.status, isServing: isServing(instance) || hasOnlyNodeWarnings(instance) };
  return isInMaintenance(instance) ? { ...state, isMaintenance: true } : state;
}

export interface JournalEntry {
  /** Wall-clock time in ms on the clock of the writer. */
  readonly atMs: number;
  readonly event: JournalEvent;
  readonly kind: JournalKind;
  /** Empty for nodes and members. */
  readonly service: string;
  /** The id of the instance, or the name of the node, member or service. */
  readonly name: string;
  /** The last part of the instance's key, which identifies it in its service; otherwise empty. */
  readonly slot: string;
  /** Where it runs; empty if unknown. */
  readonly node: string;
  /** Undefined if it did not exist, and for nodes and members. */
  readonly before: RecordedState | undefined;
  readonly after: RecordedState | undefined;
  /** Only if the entry ends or replaces something that the past needs. */
  readonly former?: Former | undefined;
  /** The evidence, for example the output of a check; empty if unknown. */
  readonly cause: string;
  /** `agent on host-a`, `alice on host-b`; empty if unknown. */
  readonly actor: string;
  /** The store revision of the latest change; 0 if it has none. */
  readonly revision: number;
  /** How many changes the entry stands for; more than 1 if it changed often. */
  readonly count: number;
  /**
   * When the first of them happened. For a single one it equals `atMs`, unless the writer noticed
   * it later: then it happened between the two.
   */
  readonly firstMs: number;
}

/** Longer causes are truncated: the record of the instance has the whole output. */
export const causeCharsMax = 300;
export const actorCharsMax = 200;

type NewEntry = Pick<JournalEntry, 'atMs' | 'event' | 'kind' | 'name'> & Partial<JournalEntry>;

/**
 * An entry with defaults for the fields that are not given, and truncated texts. Not every writer
 * of the registry masks the URLs in the output of its checks, so the cause is masked here.
 */
export function journalEntry(fields: NewEntry): JournalEntry {
  // Written out, because spreading takes several times as long, for each entry that is read.
  return {
    atMs: fields.atMs,
    event: fields.event,
    kind: fields.kind,
    service: fields.service ?? '',
    name: fields.name,
    slot: fields.slot ?? '',
    node: fields.node ?? '',
    before: fields.before,
    after: fields.after,
    former: fields.former,
    cause: truncated(maskUrls(fields.cause ?? ''), causeCharsMax),
    actor: truncated(fields.actor ?? '', actorCharsMax),
    revision: fields.revision ?? 0,
    count: fields.count ?? 1,
    firstMs: fields.firstMs ?? fields.atMs,
  };
}

/** Who decides about silent instances and members. */
export const keeperName = 'keeper of the registry';

/** Whether an instance or node has ended although nobody wanted that. */
export function isLost({ event, after, actor }: JournalEntry): boolean {
  return event === 'expired' || (event === 'released' && after === undefined && actor === keeperName);
}

/**
 * `12 changes since 16:46:10`, `some time after 16:46:10`; empty if it happened once, at `atMs`.
 */
export function spanText({ atMs, count, firstMs }: JournalEntry, timeText: (ms: number) => string): string {
  if (count > 1) return `${count} changes since ${timeText(firstMs)}`;
  return firstMs < atMs ? `some time after ${timeText(firstMs)}` : '';
}

/** The state in one word. */
export function stateWord(state: RecordedState | undefined): string {
  return state?.isUnchecked ? 'unchecked' : (state?.status ?? 'absent');
}

/** Whether the instance or node is no longer there. */
export function hasEnded({ event, after }: JournalEntry): boolean {
  return event === 'expired' || event === 'deregistered' || (event === 'released' && after === undefined);
}

/** Its key is there, but nobody can read it: somebody wrote it by hand, or another program did. */
export function isUnreadable(entry: JournalEntry): boolean {
  return entry.kind === 'instance' && entry.after === undefined && !hasEnded(entry);
}

/** The states before and after in words. */
export function changeWords(entry: JournalEntry): { readonly before: string; readonly after: string } {
  const { before, after, event } = entry;
  const wasUnreadable = before === undefined && entry.kind === 'instance' && event !== 'registered' && event !== 'held';
  return {
    before: wasUnreadable ? 'unreadable' : stateWord(before),
    after: isUnreadable(entry) ? 'unreadable' : stateWord(after),
  };
}

/** The same for people, with the health of a drained instance unless it passes: `draining (critical)`. */
export function changeTexts(entry: JournalEntry): { readonly before: string; readonly after: string } {
  const { after, before } = changeWords(entry);
  const note = ({ health = 'passing' }: Partial<RecordedState> = {}): string =>
    health === 'passing' ? '' : ` (${health})`;
  return { before: before + note(entry.before), after: after + note(entry.after) };
}

/** Whether only the health of a drained instance has changed, which no client notices. */
export function isWithinDrain({ after, before, event }: JournalEntry): boolean {
  return event === 'status' && before?.status === 'draining' && after?.status === 'draining';
}

/** Whether it begins or ends something that the keeper concludes from the reports of hosts. */
export function isReported({ kind }: Pick<JournalEntry, 'kind'>): boolean {
  return kind === 'traffic' || kind === 'service';
}

/** Whether it may be merged with others like it. The end of a drain has an author, which would be lost. */
export function isMergeable(entry: JournalEntry): boolean {
  return (entry.event === 'status' && entry.before?.status !== 'draining') || isWithinDrain(entry);
}

/** Whether entries of this kind have a service and a slot. */
export function namesInstance(kind: JournalKind): boolean {
  return kind === 'instance' || kind === 'traffic' || kind === 'tags';
}

/** `node host-a`, `service web`: the subject of an entry that names no instance. */
export function subjectText({ kind, name }: Pick<JournalEntry, 'kind' | 'name'>): string {
  return `${kind === 'rules' ? 'service' : kind === 'drain' ? 'node' : kind} ${name}`;
}

/** The same text for all entries about one instance, node or member, and for no others. */
export function subjectOf({ kind, service, name, slot }: JournalEntry): string {
  return JSON.stringify(namesInstance(kind) ? [kind, service, slot] : [kind, name]);
}

/** The stored form, without the fields that have their defaults. */
export function packEntry(entry: JournalEntry): Record<string, unknown> {
  const { atMs, event, kind, service, name, slot, node, before, after, cause, actor, revision, count, firstMs } = entry;
  return {
    at: atMs,
    event,
    ...(kind === 'instance' ? {} : { kind }),
    ...(service === '' ? {} : { service }),
    name,
    ...(slot === '' || slot === name ? {} : { slot }),
    ...(node === '' ? {} : { node }),
    ...(before === undefined ? {} : { before: packState(before) }),
    ...(after === undefined ? {} : { after: packState(after) }),
    ...(before?.health === undefined ? {} : { wasHealth: before.health }),
    ...(after?.health === undefined ? {} : { health: after.health }),
    ...(entry.former === undefined ? {} : { former: entry.former }),
    ...(before?.isMaintenance ? { wasMaintenance: true } : {}),
    // Without the field, the cause would decide.
    ...(after?.isMaintenance || oldMaintenance.test(cause) ? { maintenance: after?.isMaintenance === true } : {}),
    ...(cause === '' ? {} : { cause }),
    ...(actor === '' ? {} : { actor }),
    ...(revision === 0 ? {} : { revision }),
    ...(count === 1 ? {} : { count }),
    ...(firstMs === atMs ? {} : { first: firstMs }),
  };
}

/** Undefined if it is not an entry. Newer versions may write other events and fields. */
export function unpackEntry(packed: unknown): JournalEntry | undefined {
  if (typeof packed !== 'object' || packed === null) return undefined;
  const fields = packed as Record<string, unknown>;
  const event = journalEvents.find((name) => name === fields.event);
  const kind = fields.kind === undefined ? 'instance' : journalKinds.find((name) => name === fields.kind);
  const atMs = numberOf(fields.at);
  const name = textOf(fields.name);
  if (event === undefined || kind === undefined || atMs === undefined || name === '') return undefined;
  return journalEntry({
    atMs,
    event,
    kind,
    name,
    service: textOf(fields.service),
    slot: namesInstance(kind) ? textOf(fields.slot) || name : '',
    node: textOf(fields.node),
    before: unpackState(fields.before, { isMaintenance: fields.wasMaintenance, health: fields.wasHealth }),
    after: unpackState(fields.after, {
      isMaintenance: fields.maintenance ?? oldMaintenance.test(textOf(fields.cause)),
      health: fields.health,
    }),
    former: unpackFormer(fields.former),
    cause: textOf(fields.cause),
    actor: textOf(fields.actor),
    revision: numberOf(fields.revision) ?? 0,
    count: numberOf(fields.count) ?? 1,
    firstMs: numberOf(fields.first) ?? atMs,
  });
}

/**
 * `critical`, or `warning+` if it was returned nevertheless; `passing-` is the opposite.
 * `critical?` has not been checked.
 */
function packState({ status, isServing, isUnchecked }: RecordedState): string {
  if (isUnchecked) return `${status}?`;
  if (isServing === (status === 'passing')) return status;
  return isServing ? `${status}+` : `${status}-`;
}

const packedStates: ReadonlyMap<unknown, RecordedState> = new Map(
  instanceStatuses.flatMap((status): [string, RecordedState][] => [
    [status, { status, isServing: status === 'passing' }],
    [`${status}+`, { status, isServing: true }],
    [`${status}-`, { status, isServing: false }],
    [`${status}?`, { status, isServing: false, isUnchecked: true }],
  ]),
);

/** Older entries have no field for maintenance: only their cause shows it. */
const oldMaintenance = /^(?:the instance|node \S+) is in maintenance: /;

function unpackState(packed: unknown, more: Record<'health' | 'isMaintenance', unknown>): RecordedState | undefined {
  const state = packedStates.get(packed);
  if (state?.status === 'critical' && more.isMaintenance === true) return { ...state, isMaintenance: true };
  const health = state?.status === 'draining' ? healthWords.find((word) => word === more.health) : undefined;
  return state && health ? { ...state, health } : state;
}

function numberOf(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : undefined;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

function truncated(text: string, charsMax: number): string {
  return text.length <= charsMax ? text : `${text.slice(0, charsMax - 1)}…`;
}
