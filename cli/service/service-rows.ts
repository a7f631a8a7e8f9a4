// Summaries of the services for `service list`, `explain` and `doctor`. As on the dashboard, they
// include the instances that disappeared in the last day without being deregistered. Pure.

import type { RulesTable } from '../../registry/catalog/rules-table.ts';
import { goneForMs } from '../../registry/journal/explanation.ts';
import { goneInstances } from '../../registry/journal/journal-queries.ts';
import { labelOfService } from '../../registry/model/dns-label.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { isLost, type JournalEntry } from '../../registry/model/journal-entry.ts';
import { reasonIn, type Wording } from '../../registry/model/wording.ts';
import { absenceNote, type Condition, conditionOf } from '../../registry/overview/condition.ts';
import type { ServiceRow } from '../../registry/overview/rows.ts';
import { serviceRow } from '../../registry/overview/service-row.ts';
import { timeText } from '../format/wall-time.ts';
import type { ListedInstance } from '../reads/registry-read.ts';

export interface ServiceSummary {
  readonly service: string;
  readonly passing: number;
  /** With the instances that disappeared. */
  readonly total: number;
  /** The worst instance, with the reason. Absent if all are answered and well. */
  readonly problem?: string;
}

export interface JudgedService extends ServiceSummary {
  readonly condition: Condition;
  /** `1 draining`: what is out of the answers on purpose; empty if nothing is. */
  readonly note: string;
}

/** Sorted by name. `entries`: at least those of the last `goneForMs`. */
export function judgedServices(
  listed: readonly Pick<ListedInstance, 'instance' | 'isUnchecked'>[],
  entries: readonly JournalEntry[],
  nowMs: number,
  words: Wording,
  rules?: RulesTable,
): JudgedService[] {
  interface Facts {
    readonly name: string;
    readonly instances: Instance[];
    readonly unchecked: Set<string>;
    readonly expired: JournalEntry[];
  }
  const services = new Map<string, Facts>();
  const factsOf = (name: string): Facts => {
    const key = name.toLowerCase();
    const facts = services.get(key) ?? { name, instances: [], unchecked: new Set(), expired: [] };
    services.set(key, facts);
    return facts;
  };
  for (const { instance, isUnchecked } of listed) {
    const { instances, unchecked } = factsOf(instance.service);
    instances.push(instance);
    if (isUnchecked) unchecked.add(instance.slot);
  }
  const present = listed.map(({ instance }) => instance);
  for (const { service, end } of goneInstances(entries, present, nowMs - goneForMs)) {
    if (isLost(end)) factsOf(service).expired.push(end);
  }
  return [...services]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([label, facts]) =>
      judgedRow(serviceRow({ label, strip: [], split: rules?.splitOf(labelOfService(label)), ...facts }), words),
    );
}

/** A line of the dashboard's overview, in words. */
export function judgedRow({ name, answered, total, states, problem }: ServiceRow, words: Wording): JudgedService {
  const condition = conditionOf(states, answered);
  const summary = { service: name, passing: answered, total, condition, note: absenceNote(states) };
  if (problem === undefined) return summary;
  const { id, state, since, text } = problem;
  if (state !== 'gone') return { ...summary, problem: `${id}: ${text || state}` };
  const why = reasonIn(words, text) || words(state);
  return { ...summary, problem: `${id}: ${words('gone since')} ${timeText(since)}: ${why}` };
}
