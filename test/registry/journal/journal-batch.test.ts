import test from 'ava';
import { instanceStatuses } from '../../../registry/records/instances/instance.ts';
import { batchesSince, batchKey, batchTime, journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import {
  causeCharsMax,
  type JournalEntry,
  journalEntry,
  journalEvents,
  journalKinds,
  namesInstance,
} from '../../../registry/records/journal/journal-entry.ts';
import fc from '../../harness/fast-check.ts';

test('every entry survives storing', async (t) => {
  const usual = fc.record({ status: fc.constantFrom(...instanceStatuses), isServing: fc.boolean() });
  const maintained = fc.constant({ status: 'critical', isServing: false, isMaintenance: true } as const);
  const state = fc.option(fc.oneof(usual, maintained), { nil: undefined });
  const entry = fc.record({
    atMs: fc.nat(),
    event: fc.constantFrom(...journalEvents),
    kind: fc.constantFrom(...journalKinds),
    name: fc.string({ minLength: 1 }),
    service: fc.string(),
    node: fc.string(),
    before: state,
    after: state,
    cause: fc.oneof(fc.string({ maxLength: causeCharsMax }), fc.constant('the instance is in maintenance: x')),
    actor: fc.string(),
    revision: fc.nat(),
  });
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 5 }), fc.nat(), (fields, through) => {
      const entries: JournalEntry[] = fields.map((each) =>
        journalEntry({ ...each, slot: namesInstance(each.kind) ? `slot of ${each.name}` : '' }),
      );
      t.deepEqual(journalRecords.parse(Buffer.from(journalRecords.format({ through, entries }))), { through, entries });
    }),
  );
});

test('older entries show maintenance only by their cause', (t) => {
  const stored = { at: 1, event: 'status', name: 'web-1', after: 'critical' };
  const isMaintenance = (cause: string): boolean | undefined =>
    journalRecords.parse(Buffer.from(JSON.stringify({ entries: [{ ...stored, cause }] }))).entries[0]?.after
      ?.isMaintenance;
  t.true(isMaintenance('node host-a is in maintenance: new disk'));
  t.is(isMaintenance('http: 500'), undefined);
});

test('what cannot be read is skipped, and long texts are cut', (t) => {
  const good = { at: 1, event: 'status', name: 'web-1' };
  const entries = [good, null, 7, { ...good, event: 'exploded' }, { ...good, at: 'x' }, { ...good, name: ['a'] }];
  t.is(journalRecords.parse(Buffer.from(JSON.stringify({ entries }))).entries.length, 1);
  t.deepEqual(journalRecords.parse(Buffer.from('\xff{')), { through: 0, entries: [] });
  t.deepEqual(journalRecords.parse(Buffer.from('null')), { through: 0, entries: [] });
  const cause = 'x'.repeat(65_536);
  t.is(
    journalRecords.parse(Buffer.from(JSON.stringify({ entries: [{ ...good, cause }] }))).entries[0]?.cause.length,
    causeCharsMax,
  );
});

test('keys are in the order of their times', (t) => {
  t.is(batchKey(1_766_491_500_123), '/rollcall/journal/01766491500123');
  t.is(batchTime('/rollcall/journal/01766491500123'), 1_766_491_500_123);
  t.is(batchTime('/rollcall/journal/notes'), undefined);
  const { key, rangeEnd } = batchesSince(500);
  const covers = (atMs: number): boolean => {
    const name = Buffer.from(batchKey(atMs));
    return Buffer.compare(key, name) <= 0 && Buffer.compare(name, rangeEnd) < 0;
  };
  t.deepEqual([499, 500, 9_999_999_999_999].map(covers), [false, true, true]);
});
