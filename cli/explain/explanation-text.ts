// The explanation of a service as text: a block for each instance with its chain of links, the
// broken ones marked, and a table of the instances that disappeared.

import { printableLine } from '../../common/printable-text.ts';
import type { ExplainedInstance, Explanation } from '../../registry/journal/explanation.ts';
import { tagTexts } from '../../registry/records/instances/checked-tags.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import { type ChainLink, linkNames, linkText } from '../../registry/records/instances/verdict.ts';
import { isLost, type JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';
import { columns } from '../format/columns.ts';
import { ageText, timeText } from '../format/wall-time.ts';
import { troubleAdvice, troubledName, troubleText } from '../reads/trouble-text.ts';
import { entryHeader, entryRow } from '../service/entry-text.ts';
import { type ProbedInstance, refusalAdvice, refusalText } from './port-probes.ts';

/** The record of the instance has the whole output. */
const evidenceCharsMax = 500;
const stateWords = { ok: 'ok', warning: 'warning', broken: 'BROKEN' } as const;
const linkWidth = Math.max(...linkNames.map((name) => linkText(name).length));
const stateWidth = Math.max(...Object.values(stateWords).map((word) => word.length));

export interface TextOptions {
  /** The instance that was asked for, if only one was. */
  readonly id: string | undefined;
  readonly nowMs: number;
  /** Instances that are answered, but accept no connection from this host. */
  readonly refusing: ReadonlyMap<Instance, ProbedInstance>;
  /** Its instances that fail for proxies. */
  readonly troubles?: readonly Trouble[];
}

export function explanationText({ service, instances, gone }: Explanation, options: TextOptions): string {
  const known = instances.map((explained) => instanceText(explained, options));
  if (options.id !== undefined) return [...known, ...gone.map(({ end }) => goneText(end))].join('\n');
  const answered = instances.filter(({ verdict }) => verdict.isServing).length;
  const total = instances.length + gone.filter(({ isLost }) => isLost).length;
  const rows = gone.map(({ end }) => entryRow(end));
  const advice = [...new Set(gone.map(({ end }) => goneAdvice(end)))].filter((text) => text !== '');
  const ended = [columns(entryHeader, rows), ...advice.map((text) => `what to do: ${printableLine(text)}\n`)].join('');
  const none = total === 0 ? 'no instance is registered' : `${answered} of ${total} available`;
  const far = (options.troubles ?? []).filter(({ datacenter }) => datacenter !== undefined);
  const others = far.map((trouble) =>
    [printableLine(troubledName(trouble)), ...troubleLines(trouble, options.nowMs), ''].join('\n'),
  );
  const blocks = [...known, ...others].map((text) => `\n${text}`).join('');
  return `${printableLine(service)}: ${none}\n${blocks}${rows.length === 0 ? '' : `\nexpired or deregistered in the last day:\n${ended}`}`;
}

function goneText(end: JournalEntry): string {
  const { name, node, event, atMs, actor, cause } = end;
  const place = node === '' ? name : `${name} on ${node}`;
  const by = actor === '' ? '' : `, by ${actor}`;
  const why = cause === '' ? '' : `: ${end.cause}`;
  const word = isLost(end) ? 'lost' : event;
  const text = `${printableLine(`${place} is not registered; ${word} at ${timeText(atMs)}${by}${why}`)}\n`;
  const advice = goneAdvice(end);
  return advice === '' ? text : `${text}  what to do: ${printableLine(advice)}\n`;
}

function instanceText(explained: ExplainedInstance, { nowMs, refusing, troubles }: TextOptions): string {
  const { hiddenBy, instance, node, verdict, lastChange, sinceMs } = explained;
  const { chain, isServing } = verdict;
  const origin = instance.origin === undefined ? '' : `, from ${instance.origin}`;
  const place = printableLine(`${instance.id} at ${placeText(instance)} on ${node}${origin}`);
  const lines = [`${place}: ${isServing ? 'available' : 'NOT AVAILABLE'}${sinceText(sinceMs, nowMs)}`];
  if (chain.every(({ state }) => state === 'ok')) lines.push(`  ${allOkText(instance)}`);
  else if (hiddenBy !== undefined && chain.every(({ state }) => state !== 'warning')) {
    lines.push(`  ${printableLine(verdict.broken!.evidence)}`);
  } else lines.push(...chain.flatMap((link) => linkLines(link)));
  lines.push(...tagTexts(instance).map((text) => `  ${printableLine(text.slice(0, evidenceCharsMax))}`));
  const probe = refusing.get(instance);
  if (probe !== undefined) {
    lines.push(`  BUT it ${printableLine(refusalText(probe))}`, `  what to do: ${refusalAdvice(probe)}`);
  }
  const trouble = troubles?.find(({ datacenter, slot }) => datacenter === undefined && slot === instance.slot);
  if (trouble !== undefined) lines.push(...troubleLines(trouble, nowMs));
  if (!isServing && hiddenBy === undefined && lastChange !== undefined) {
    const { actor, atMs } = lastChange;
    const cause = lastChange.cause;
    const by = actor === '' ? '' : ` by ${actor}`;
    // Most causes are the evidence above.
    const isShown = cause === '' || chain.some(({ evidence }) => evidence.includes(cause));
    lines.push(`  last change: ${timeText(atMs)}${printableLine(`${by}${isShown ? '' : `: ${cause}`}`)}`);
  }
  return lines.map((line) => `${line}\n`).join('');
}

function troubleLines(trouble: Trouble, nowMs: number): string[] {
  const { hosts, seenBy, sinceMs } = trouble;
  const more = seenBy > hosts.length ? ` and ${seenBy - hosts.length} more` : '';
  const seen = `seen by ${hosts.join(', ')}${more}${sinceText(sinceMs, nowMs)}`;
  return [troubleText(trouble), seen, `what to do: ${troubleAdvice(trouble)}`].map(
    (line) => `  ${printableLine(line)}`,
  );
}

/** Nothing if the time is unknown, or in the future because a clock is wrong. */
function sinceText(sinceMs: number | undefined, nowMs: number): string {
  const age = sinceMs === undefined ? '' : ageText(sinceMs, nowMs);
  return age === '' ? '' : ` since ${timeText(sinceMs)} (${age})`;
}

function allOkText({ checks }: Instance): string {
  const links = linkNames.map((link) => linkText(link));
  if (checks.length > 0) return `${links.join(' > ')}: all ok`;
  return `${links.filter((link) => link !== 'checks').join(' > ')}: all ok; it has no checks`;
}

function linkLines({ link, state, evidence, advice }: ChainLink): string[] {
  // Holds are rare, so a person needs no line for an instance without one.
  if (link === 'held' && state === 'ok') return [];
  const shown = evidence.length > evidenceCharsMax ? `${evidence.slice(0, evidenceCharsMax)}…` : evidence;
  const line = `  ${linkText(link).padEnd(linkWidth)}  ${stateWords[state].padEnd(stateWidth)}  ${printableLine(shown)}`;
  if (state === 'ok' || advice === '') return [line];
  return [line, `  ${' '.repeat(linkWidth)}  ${' '.repeat(stateWidth)}  what to do: ${printableLine(advice)}`];
}

/**
 * What to do about an instance that disappeared, as a sentence without a full stop. Empty if somebody wanted that, and
 * left a name.
 */
function goneAdvice(end: JournalEntry): string {
  const { actor, event, node } = end;
  const place = node === '' ? 'its host' : node;
  if (isLost(end) && isSyncNode(node)) return `start the sync ${node} again; nothing if its source is gone for good`;
  if (isLost(end)) {
    const also = event === 'expired' ? '' : 'the service, and ';
    const forget = `if the whole machine is gone for good, run "rollcall node forget ${node || 'NODE'}"`;
    return `on ${place}, start ${also}what registered it (the agent, or "rollcall run"); ${forget}`;
  }
  if (actor !== '') return '';
  return (
    'if that was a mistake, register it again; who did it left no name, so look at the audit log of the core ' +
    'nodes (docs/reference/audit.md)'
  );
}
