// A tree that is written page by page has the text of one that is written at once.

import test from 'ava';
import { consulEntry } from '../../../agent/kv/kv-shapes.ts';
import { TreeListing } from '../../../agent/kv/tree-listing.ts';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { entryOf } from '../../../registry/kv/kv-reads.ts';
import { storedValue } from '../../../registry/records/kv/kv-entry.ts';
import { dataKey } from '../../../registry/records/kv/kv-records.ts';

const stored = Array.from({ length: 1_300 }, (_, at) => {
  const holder = at % 97 < 3 ? { session: `s${at}`, behavior: 'release', delayMs: 0 } : undefined;
  const value = storedValue({
    value: Buffer.from(`"${at}`),
    flags: at === 5 ? 2n ** 64n - 1n : 0n,
    lockIndex: 0,
    holder,
  });
  const key = Buffer.from(dataKey(`t/${1_000 + Math.floor(at / 7)}/"é${at % 7}`));
  return KeyValue.create({ key, value, createRevision: 2, modRevision: 2 + at });
});

function answerTo(question, settle = (locked) => locked) {
  const listing = new TreeListing({ prefix: 't/', ...question });
  for (const page of [stored.slice(0, 64), [], stored.slice(64)]) listing.add(page);
  return listing.answer(settle(listing.locked));
}

test('entries stay in order around locks that are kept, freed and deleted', (t) => {
  const settle = (entries) =>
    entries.flatMap((entry) => {
      const fate = entry.holder === undefined ? 0 : (entry.modifyIndex - 2) % 97;
      return [entry, { ...entry, holder: undefined }, []][fate];
    });
  const rows = settle(stored.map(entryOf)).map((entry) => consulEntry(entry));
  for (const isPretty of [false, true]) {
    const { json, ...facts } = answerTo({ isPretty }, settle);
    t.is(json.toString(), JSON.stringify(rows, undefined, isPretty ? 4 : 0));
    t.like(facts, { isEmpty: false, isLocked: true, hasHidden: false, lastModified: 1_301 });
  }
});

test('a reader gets only its keys and their folders, with the index of all', (t) => {
  const reader = { name: 'r', sees: (key) => key.startsWith('t/1009/') };
  t.is(JSON.parse(answerTo({ reader }).json).length, 7);
  t.is(answerTo({ reader, separator: '/' }).json.toString(), '["t/1009/"]');
  t.is(JSON.parse(answerTo({ reader, separator: '' }).json)[0], 't/1009/"é0');
  const blind = answerTo({ reader: { name: 'b', sees: () => false }, isPretty: true });
  t.like(blind, { isEmpty: true, hasHidden: true, lastModified: 1_301, reader: 'b' });
});
