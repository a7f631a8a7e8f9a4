import test from 'ava';
import { foundElsewhere } from '../../cli/explain/explain.ts';
import { type JournalEntry, journalEntry } from '../../registry/records/journal/journal-entry.ts';

test('a service or instance that is gone for longer than a day is found in the journal', (t) => {
  const entry = (fields: Partial<JournalEntry>) =>
    journalEntry({
      // In 1970 in every time zone.
      atMs: 10_000_000_000,
      event: 'expired',
      kind: 'instance',
      name: 'web-1',
      slot: 'a~web-1~0',
      service: 'web',
      ...fields,
    });
  const find = (id: string | undefined, last: JournalEntry) =>
    foundElsewhere({ service: 'WEB', id, instances: [], entries: [last] });
  t.regex(
    find(undefined, entry({}))!,
    /^service "WEB" has not been registered since 1970.*: rollcall service history WEB /,
  );
  t.regex(find('web-1', entry({}))!, /^instance "web-1" has not been registered since 1970/);
  const present = { status: 'passing', isServing: true } as const;
  t.regex(find('web-1', entry({ event: 'registered', after: present }))!, /disappeared after 1970/, 'not written yet');
  t.is(find('web-2', entry({})), undefined);
});
