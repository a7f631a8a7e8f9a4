import test from 'ava';
import { type BatchSize, nextWindow, thinnedEntries } from '../../../registry/journal/journal-retention.ts';
import { type JournalEntry, journalEntry } from '../../../registry/records/journal/journal-entry.ts';

function batches(count: number, entries: number): BatchSize[] {
  return Array.from({ length: count }, (_, index) => ({ writtenMs: index + 1, entries }));
}

test('nothing is forgotten while there is room', (t) => {
  t.is(nextWindow(batches(100, 10), 0, 1_000), undefined);
  t.is(nextWindow([{ writtenMs: 1, entries: 5_000 }], 0, 1_000), undefined);
});

test('old windows are thinned one after the other, and only then is the oldest dropped', (t) => {
  const stored = batches(50, 500);
  const windows: string[] = [];
  let thinnedMs = 0;
  for (;;) {
    const window = nextWindow(stored, thinnedMs, 1_000)!;
    windows.push(`${window.action} ${window.batches[0]!.writtenMs}-${window.batches.at(-1)!.writtenMs}`);
    if (window.action === 'drop') break;
    thinnedMs = window.batches.at(-1)!.writtenMs;
  }
  const thinned = Array.from({ length: 13 }, (_, index) => `thin ${3 * index + 1}-${3 * index + 3}`);
  // The ten latest batches are never thinned.
  t.deepEqual(windows, [...thinned, 'thin 40-40', 'drop 1-3']);
});

test('thinning merges changes of status, and keeps who registered and deregistered what', (t) => {
  const passing = { status: 'passing', isServing: true } as const;
  const critical = { status: 'critical', isServing: false } as const;
  const entry = (atMs: number, name: string, fields: Partial<JournalEntry> = {}): JournalEntry =>
    journalEntry({ atMs, event: 'status', kind: 'instance', service: 'web', slot: name, name, ...fields });
  const flapping = Array.from({ length: 100 }, (_, index) =>
    entry(
      10 + index,
      'web-1',
      index % 2 === 0 ? { before: passing, after: critical } : { before: critical, after: passing },
    ),
  );
  const removed = entry(50, 'web-2', { event: 'deregistered', before: passing, actor: 'alice on host-b' });
  const back = entry(200, 'web-1', { event: 'deregistered', before: passing });
  const kept = thinnedEntries([...flapping, removed, back].sort((a, b) => a.atMs - b.atMs));
  t.deepEqual(
    kept.map(({ atMs, name, event, count, firstMs }) => [atMs, name, event, count, firstMs]),
    [
      [50, 'web-2', 'deregistered', 1, 50],
      [109, 'web-1', 'status', 100, 10],
      [200, 'web-1', 'deregistered', 1, 200],
    ],
  );
  t.deepEqual([kept[1]!.before, kept[1]!.after], [passing, passing]);
  t.is(kept[0]!.actor, 'alice on host-b');
});

test('errors that come and go for a night become one entry, which says how they ended', (t) => {
  const errors = Array.from({ length: 100 }, (_, at) =>
    journalEntry({ atMs: at, name: 'web-1', kind: 'traffic', event: at % 2 === 0 ? 'errors' : 'errors-ended' }),
  );
  t.like(thinnedEntries(errors), [{ event: 'errors-ended', count: 100, firstMs: 0, atMs: 99 }]);
});
