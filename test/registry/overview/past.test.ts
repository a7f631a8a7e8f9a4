// The overview at an earlier time.

import test from 'ava';
import { rowsAt } from '../../../registry/overview/past.ts';
import { journalEntry } from '../../../registry/records/journal/journal-entry.ts';

test('the past has the errors that proxies reported then', (t) => {
  const subject = { service: 'web', name: 'web-1', slot: 'web-1', node: 'host-1' };
  const text = 'the only host that calls it sees errors: 52 % 5xx';
  const passing = { status: 'passing', isServing: true } as const;
  const entries = [
    journalEntry({ ...subject, atMs: 10, kind: 'instance', event: 'registered', after: passing }),
    journalEntry({ ...subject, atMs: 20, kind: 'traffic', event: 'errors', cause: text }),
    journalEntry({ ...subject, atMs: 30, kind: 'traffic', event: 'errors-ended' }),
    journalEntry({ ...subject, atMs: 40, kind: 'instance', event: 'deregistered', before: passing }),
  ];
  t.deepEqual(
    [15, 25, 35].map((atMs) => rowsAt(entries, [], atMs)[0]!.errors),
    [undefined, [{ index: 0, since: 20, text }], undefined],
  );
});
