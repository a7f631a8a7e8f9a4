import test from 'ava';
import { DecidedEntries } from '../../cli/service/watch.ts';
import { type JournalEntry, journalEntry } from '../../registry/records/journal/journal-entry.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

const passing = { status: 'passing', isServing: true } as const;
const critical = { status: 'critical', isServing: false } as const;

test('an instance that stays in the answers is not reported as expired, and nothing else is late', async (t) => {
  const clock = new SimulatedClock();
  const seen: string[] = [];
  const decided = new DecidedEntries(clock, (entries) => {
    for (const { event, name } of entries) seen.push(`${event} ${name}`);
  });
  const entry = (name: string, fields: Partial<JournalEntry> & Pick<JournalEntry, 'event'>) =>
    journalEntry({ atMs: clock.wallMs(), kind: 'instance', service: 'web', name, slot: name, ...fields });
  const expired = { event: 'expired', before: passing } as const;
  decided.add([entry('alive', expired), entry('dead', expired), entry('fails', { event: 'status', after: critical })]);
  t.deepEqual(seen, ['status fails']);
  decided.add([entry('alive', { event: 'held', after: passing })]);
  await clock.runFor(3_000);
  t.deepEqual(seen.slice(1).sort(), ['expired dead', 'held alive']);
  decided.add([entry('alive', { event: 'status', before: passing, after: critical })]);
  t.is(seen.at(-1), 'status alive');
  t.is(clock.pendingTimers, 0);
});
