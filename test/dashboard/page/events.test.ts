// The list of events: what it hides, and how it is searched.

import test from 'ava';
import { matchingEntries } from '../../../dashboard/journal-answers.ts';
import { withoutFlapping } from '../../../dashboard/page/model/entry-runs.ts';
import { entryCause } from '../../../dashboard/page/model/entry-text.ts';
import { lastTimeAt } from '../../../dashboard/page/model/time-text.ts';
import { type JournalEntry, journalEntry } from '../../../registry/records/journal/journal-entry.ts';

const startMs = new Date(2026, 11, 17, 16, 46).getTime();

function entry(second: number, name: string, fields: Partial<JournalEntry> = {}): JournalEntry {
  const about = { kind: 'instance', service: 'web', name, slot: name, node: 'host-a' } as const;
  return journalEntry({ atMs: startMs + 1000 * second, event: 'status', ...about, ...fields });
}

test('an instance that flaps is one line, whatever happens to others in between', (t) => {
  const flaps = [50, 40, 30, 20, 10].map((second) => entry(second, 'web-1', { cause: 'http: 503' }));
  const other = entry(35, 'web-2', { event: 'deregistered' });
  const few = [entry(33, 'web-3'), entry(12, 'web-3')];
  const all = [...flaps, other, ...few].sort((a, b) => b.atMs - a.atMs);
  const shown = withoutFlapping(all);
  t.deepEqual(
    shown.map(({ name }) => name),
    ['web-1', 'web-2', 'web-3', 'web-3'],
  );
  t.is(entryCause(shown[0]!, startMs), 'http: 503; 5 changes since 16:46:10');
  t.is(entryCause(other, startMs), '');
  // A registration or an hour without changes ends a run.
  const apart = [...flaps.slice(0, 3), entry(25, 'web-1', { event: 'registered' }), ...flaps.slice(3)];
  t.is(withoutFlapping(apart).length, apart.length);
  t.is(withoutFlapping([entry(7200, 'web-1'), ...flaps.slice(0, 3)]).length, 4);
});

test('events are found by words and by their time', (t) => {
  const one = entry(10, 'web-1', { cause: 'http: 503', actor: 'agent on host-a' });
  const offsetMs = -60_000 * new Date(startMs).getTimezoneOffset();
  const matchesEntry = (it: JournalEntry, words: string) => matchingEntries([it], { words, offsetMs }).length === 1;
  for (const words of ['', 'service:WEB node:host-a', 'web-1 503', 'AGENT', '16:46', '16:46:10 web'])
    t.true(matchesEntry(one, words), words);
  for (const words of ['service:we', 'node:host', 'web-2', '16:47', '6:46', '16:46 host-b'])
    t.false(matchesEntry(one, words), words);
});

test('a time of day is the last one', (t) => {
  t.is(lastTimeAt('16:46', startMs + 1), startMs + 59_999, 'the minute has not ended');
  t.is(lastTimeAt('16:46', startMs + 90_000), startMs + 59_999, 'as the minute ended');
  t.is(lastTimeAt('16:47', startMs), new Date(2026, 11, 16, 16, 48).getTime() - 1, 'yesterday');
  t.is(lastTimeAt('16:46', startMs - 5_000), startMs + 59_999, 'it has just begun');
  t.is(lastTimeAt('', startMs), undefined);
});
