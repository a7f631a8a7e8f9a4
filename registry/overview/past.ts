// The past for the page: how much happened when, and the overview as it was at one time.

import { goneForMs } from '../journal/explanation.ts';
import { goneInstances, instancesAt, type PastInstance } from '../journal/journal-queries.ts';
import type { Instance } from '../records/instances/instance.ts';
import { isLost, type JournalEntry, type RecordedState } from '../records/journal/journal-entry.ts';
import { dnsLabel, serviceOctetsMax } from '../records/names/dns-label.ts';
import type { InstanceState } from './instance-state.ts';
import type { ProxyErrors, ServiceRow, Timeline } from './rows.ts';
import { type Judged, judgedEntry, judgedRow } from './service-row.ts';

/** The time slider covers the journal, but at most a day. */
const spanMsMax = 86_400_000;
const partsCount = 96;
const partMsMin = 1_000;

export function timelineOf(entries: readonly JournalEntry[], nowMs: number): Timeline {
  const firstMs = entries.reduce((first, { atMs }) => Math.min(first, atMs), nowMs);
  const startMs = Math.max(firstMs, nowMs - spanMsMax);
  const partMs = Math.max(partMsMin, Math.floor((nowMs - startMs) / partsCount) + 1);
  const events = Array.from({ length: partsCount }, () => 0);
  const failures = [...events];
  for (const entry of entries) {
    const part = Math.floor((entry.atMs - startMs) / partMs);
    if (part < 0 || part >= partsCount) continue;
    events[part] = events[part]! + entry.count;
    if (isFailure(entry)) failures[part] = failures[part]! + 1;
  }
  return { startMs, partMs, events, failures };
}

/** It took an instance out of the answers, and nobody wanted that. */
function isFailure(entry: JournalEntry): boolean {
  const { event, before, after } = entry;
  if (after?.isMaintenance) return false;
  return before?.isServing === true && after?.isServing !== true && (event === 'status' || isLost(entry));
}

/** With the instances that had disappeared in the day before. */
export function rowsAt(entries: readonly JournalEntry[], present: Iterable<Instance>, atMs: number): ServiceRow[] {
  const services = new Map<string, { readonly name: string; readonly judged: Judged[] }>();
  const add = (name: string, judged: Judged): void => {
    const label = dnsLabel(name, serviceOctetsMax);
    const known = services.getOrInsertComputed(label, () => ({ name, judged: [] }));
    known.judged.push(judged);
  };
  const instances = instancesAt(entries, present, atMs);
  const earlier = entries.filter((entry) => entry.atMs <= atMs);
  const errors = openErrors(earlier);
  for (const instance of instances) {
    const { isServing, service, slot } = instance;
    add(service, { ...judgedPast(instance), errors: isServing ? errors.get(`${service}/${slot}`) : undefined });
  }
  const there = instances.map(({ service, id, node }) => ({ service, id, node, address: '' }));
  for (const { service, end } of goneInstances(earlier, there, atMs - goneForMs)) {
    if (isLost(end)) add(service, judgedEntry(end));
  }
  return [...services].map(([label, { name, judged }]) => judgedRow(label, name, judged));
}

/** By `SERVICE/SLOT`: the errors that these entries begin and do not end. */
function openErrors(entries: readonly JournalEntry[]): ReadonlyMap<string, ProxyErrors> {
  const open = new Map<string, ProxyErrors>();
  for (const { atMs, cause, event, service, slot } of entries) {
    if (event === 'errors') open.set(`${service}/${slot}`, { text: cause, since: atMs });
    else if (event === 'errors-ended') open.delete(`${service}/${slot}`);
  }
  return open;
}

function judgedPast({ id, slot, node, isServing, cause, ...state }: PastInstance): Judged {
  return {
    id,
    slot,
    node,
    state: stateThen({ isServing, ...state }),
    isServing,
    since: undefined,
    problem: () => cause,
  };
}

function stateThen({
  status,
  isServing,
  isMaintenance,
  isUnchecked,
  isHeld,
}: RecordedState & Pick<PastInstance, 'isHeld'>): InstanceState {
  if (isMaintenance) return 'maintenance';
  if (isUnchecked) return 'unchecked';
  if (isHeld && isServing) return 'held';
  return status === 'passing' && !isServing ? 'gone' : status;
}
