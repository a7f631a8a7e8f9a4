// Finds out what happened while nobody wrote the journal and the store has compacted its history:
// compares the registry of now with the last entry about each instance. Pure. Only the result of
// the changes is known, and rarely when they happened.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { drained, keyOfDrained } from '../records/drains/drained-instances.ts';
import type { Instance } from '../records/instances/instance.ts';
import { problemOf, verdictOf } from '../records/instances/verdict.ts';
import {
  drainedState,
  type JournalEntry,
  journalEntry,
  recordedState,
  subjectOf,
} from '../records/journal/journal-entry.ts';
import { parseKey, rollcallLayout } from '../records/layouts/key-layout.ts';
import { keyOfHeld } from '../records/leases/held-record.ts';
import type { Node } from '../records/nodes/node.ts';
import type { ChangeTime } from './change-times.ts';
import { narrowed } from './change-times.ts';
import { lastEntries } from './journal-queries.ts';

const cause = 'noticed later: nobody followed the registry at that time';

export interface MissedQuestion {
  /** The registry of now, with the records of held and the marks of drained instances. */
  readonly present: readonly KeyValue[];
  readonly entries: Iterable<JournalEntry>;
  /** The last revision that the journal covers. */
  readonly through: number;
  readonly time: ChangeTime;
  readonly prefix?: string;
}

export function missedChanges({
  present,
  entries,
  through,
  time,
  prefix = defaultPrefix,
}: MissedQuestion): JournalEntry[] {
  const layout = rollcallLayout(prefix);
  const last = lastEntries(entries);
  const found: JournalEntry[] = [];
  const marks = new Map(present.map(({ key, value }) => [keyOfDrained(key.toString(), prefix), value]));
  for (const { key, value, createRevision, modRevision } of present) {
    const name = key.toString();
    const reading = layout.read(name, value);
    const isKnown = reading.kind === 'instance' || reading.kind === 'node';
    // One that is held has only that record, and one that cannot be read has not disappeared.
    if (!isKnown) last.delete(subjectAt(keyOfHeld(name, prefix) ?? name, prefix));
    if (!isKnown) continue;
    const mark = marks.get(name);
    const entry = reading.kind === 'node' ? nodeEntry(reading.node) : instanceEntry(reading.instance, mark);
    const isNew = createRevision > through;
    const subject = subjectOf(entry);
    const before = isNew ? undefined : last.get(subject)?.after;
    last.delete(subject);
    const isChanged =
      before !== undefined && (before.status !== entry.after?.status || before.health !== entry.after.health);
    const since = reading.kind === 'node' ? undefined : reading.instance.since;
    if (isNew) found.push({ ...entry, ...narrowed(time, since, false), revision: modRevision });
    else if (isChanged) {
      found.push({ ...entry, ...narrowed(time, since, true), event: 'status', before, revision: modRevision });
    }
  }
  for (const entry of last.values()) {
    const isEnded = entry.kind === 'instance' ? entry.after === undefined : entry.event !== 'registered';
    if (isEnded || entry.kind === 'member') continue;
    const before = entry.after;
    const end = {
      event: 'deregistered',
      before,
      after: undefined,
      former: undefined,
      cause,
      actor: '',
      count: 1,
    } as const;
    found.push({ ...entry, ...time, ...end });
  }
  return found;
}

function nodeEntry({ name }: Node): JournalEntry {
  return journalEntry({ atMs: 0, event: 'registered', kind: 'node', name, node: name });
}

function instanceEntry(instance: Instance, mark: Buffer | undefined): JournalEntry {
  const { address, id: name, node, service, slot } = instance;
  const seen = mark === undefined ? instance : drained(instance, mark);
  return journalEntry({
    atMs: 0,
    event: 'registered',
    kind: 'instance',
    service,
    name,
    slot,
    node: node || address,
    after: mark === undefined ? recordedState(instance) : drainedState(recordedState(instance)),
    cause: problemOf(verdictOf(seen)) ?? '',
  });
}

function subjectAt(key: string, prefix: string): string {
  const place = parseKey(key, prefix);
  if (place.kind !== 'instance') return '';
  const { service, id: slot } = place;
  return subjectOf(journalEntry({ atMs: 0, event: 'status', kind: 'instance', service, name: slot, slot }));
}
