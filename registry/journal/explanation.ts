// Everything that explains a service: the verdict of each instance, the instances that disappeared,
// and, if the service does not exist, the closest names of those that do. `rollcall explain` prints
// it; agent and core node serve it as JSON.

import { nearestNames } from '../../common/config/nearest.ts';
import { type Instance, isServing } from '../records/instances/instance.ts';
import { type Circumstances, type Verdict, verdictOf } from '../records/instances/verdict.ts';
import { isWithinDrain, type JournalEntry } from '../records/journal/journal-entry.ts';
import { nodeNameOf } from '../records/nodes/node.ts';
import { noSplit, type Split, tagShareOf } from '../records/routing/split.ts';
import { type GoneInstance, goneInstances, lastEntries } from './journal-queries.ts';

/** How long instances and hosts that disappeared are listed, unless the API lists them as failed. */
export const goneForMs = 86_400_000;
const suggestionsMax = 3;

export interface ExplainedInstance {
  readonly id: string;
  readonly slot: string;
  readonly node: string;
  readonly instance: Instance;
  readonly verdict: Verdict;
  /** Set if only the split keeps it from clients: its tag, whose share is 0. */
  readonly hiddenBy?: string;
  /** Since when it is answered, or not; undefined if unknown. */
  readonly sinceMs: number | undefined;
  /** The latest entry of the journal about it: who changed it last, and why. */
  readonly lastChange: JournalEntry | undefined;
}

export interface Explanation {
  readonly service: string;
  readonly instances: readonly ExplainedInstance[];
  /** Latest first. */
  readonly gone: readonly GoneInstance[];
  /** If nothing was found: the closest names of services, or of instances if the service exists. */
  readonly similar: readonly string[];
}

export interface KnownInstance extends Circumstances {
  readonly instance: Instance;
}

export interface ExplainQuestion {
  readonly service: string;
  /** One instance: its id or its slot. */
  readonly id?: string | undefined;
  /** Those of the service. */
  readonly instances: readonly KnownInstance[];
  /** At least those about the service in the last `goneForMs`. */
  readonly entries: readonly JournalEntry[];
  /** Its instances on hosts that the API lists as failed. */
  readonly failed?: readonly Instance[];
  /** The names of all services. Read only if the service does not exist. */
  readonly serviceNames: Iterable<string>;
  readonly nowMs: number;
  readonly split?: Split;
}

/** The clocks of an agent and of the writer of the journal may differ by this much. */
const clockToleranceMs = 10_000;

/**
 * An instance says since when it has its status, by the clock of its host. The journal knows better
 * if that clock is wrong, or if the instance was away in the meantime.
 */
function answeredSince(
  { since }: Instance,
  { broken, isServing }: Verdict,
  last: JournalEntry | undefined,
  nowMs: number,
): number | undefined {
  const told = broken?.sinceMs ?? since;
  const isFuture = (ms = 0): boolean => ms > nowMs + clockToleranceMs;
  if (isFuture(told)) return last?.atMs;
  const wasServing = last?.before?.isServing === true;
  const isItsLast = last?.after?.isServing === isServing && wasServing !== isServing;
  if (last === undefined || !isItsLast || isFuture(last.atMs)) return told;
  const isKnown = told !== undefined && told >= last.firstMs - clockToleranceMs && told <= last.atMs + clockToleranceMs;
  return isKnown ? told : last.atMs;
}

export function explain(question: ExplainQuestion): Explanation {
  const { service, id, instances, entries, serviceNames, nowMs, split = noSplit } = question;
  const own = entries.filter(
    (entry) => entry.kind === 'instance' && entry.service.toLowerCase() === service.toLowerCase(),
  );
  const last = new Map(
    [...lastEntries(own.filter((entry) => !isWithinDrain(entry))).values()].map((entry) => [entry.slot, entry]),
  );
  const isAsked = (name: string, slot: string): boolean => id === undefined || name === id || slot === id;
  const explained = instances
    .filter(({ instance }) => isAsked(instance.id, instance.slot))
    .map(({ instance, ...circumstances }) => {
      const share = tagShareOf(instance, split);
      const hidden = share?.percent === 0 && isServing(instance) ? { hiddenBy: share.tag } : undefined;
      const verdict = verdictOf(instance, { ...circumstances, ...hidden });
      const lastChange = last.get(instance.slot);
      const sinceMs = hidden ? undefined : answeredSince(instance, verdict, lastChange, nowMs);
      const { id, slot } = instance;
      return { id, slot, node: nodeNameOf(instance), instance, verdict, ...hidden, sinceMs, lastChange };
    });
  const present = instances.map(({ instance }) => instance);
  const gone = goneInstances(own, present, nowMs - goneForMs, question.failed).filter(({ end }) =>
    isAsked(end.name, end.slot),
  );
  const found = { service, instances: explained, gone };
  if (explained.length > 0 || gone.length > 0) return { ...found, similar: [] };
  const isInstanceWrong = id !== undefined && instances.length > 0;
  const names = isInstanceWrong
    ? present.map((instance) => instance.id)
    : new Set([...serviceNames, ...entries.flatMap((entry) => (entry.kind === 'rules' ? [] : entry.service))]);
  return { ...found, similar: nearestNames(isInstanceWrong ? id : service, names, suggestionsMax) };
}
