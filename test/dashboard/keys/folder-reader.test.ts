// Searches and the keys of a folder on a core node: parts fit together, and say nothing of hidden keys.

import test from 'ava';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { put } from '../../../common/wire/api/txn.ts';
import type { Part } from '../../../dashboard/keys/folder-messages.ts';
import { readFolder, readNamed, searchedMax, searchKeys } from '../../../dashboard/keys/folder-reader.ts';
import { keyName } from '../../../dashboard/page/model/key-ids.ts';
import { kvRecords } from '../../../registry/records/kv/kv-records.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

const isOpen = (key: Buffer): boolean => !key.includes('hidden');
const rights = { sees: isOpen, maySeeBelow: isOpen, mayChange: (key: Buffer) => !key.includes('fixed') };
const numbered = (count: number, name: string): string[] =>
  Array.from({ length: count }, (_, at) => name.replace('#', String(100_000 + at)));
const names = (parts: readonly Part<{ key: string }>[]): string[] =>
  parts.flatMap(({ entries }) => entries.map(({ key }) => keyName(key)));

async function start() {
  const node = await TestNode.open();
  const access = {
    service: node.service,
    calls: 0,
    call: () => {
      access.calls++;
      return testCall;
    },
  };
  const write = async (keys: readonly string[]): Promise<void> => {
    for (let at = 0; at < keys.length; at += 128) {
      const success = keys.slice(at, at + 128).map((key) => put(kvRecords.key(key), 'x'));
      await node.answer(() => node.service.txn(TxnRequest.create({ success }), testCall));
    }
  };
  const parts = async (read, argument: string | boolean, prefix = kvRecords.prefix) => {
    const all = [];
    for (let next = ''; next !== undefined; next = all.at(-1).next) {
      const scan = { prefix: Buffer.from(prefix), after: Buffer.from(next, 'base64url'), rights };
      all.push(await node.answer(() => read(access, scan, argument)));
    }
    return all;
  };
  return { access, node, parts, write };
}

test('a search finds all words in any order, case and composition, in the name that people see', async (t) => {
  const { parts, write } = await start();
  await write(['app/DB/url', 'app/db/user', 'cafe\u0301', 'a.*', 'hidden/db/url']);
  const expected = { 'URL  db': ['app/DB/url'], CAFÉ: ['cafe\u0301'], '.*': ['a.*'], rollcall: [] };
  for (const [words, found] of Object.entries(expected)) t.deepEqual(names(await parts(searchKeys, words)), found);
});

test('the parts and cursors of a search are the same with and without hidden keys', async (t) => {
  const { parts, write } = await start();
  const keys = numbered(searchedMax + 500, 'k#');
  await write(keys);
  const before = [await parts(searchKeys, '99'), await parts(searchKeys, 'hidden')];
  t.deepEqual(
    names(before[0]),
    keys.filter((key) => key.includes('99')),
  );
  t.is(before[1].length, 2);
  await write([...numbered(3_000, 'k#hidden'), ...numbered(3_000, 'z/hidden/#')]);
  t.deepEqual([await parts(searchKeys, '99'), await parts(searchKeys, 'hidden')], before);
});

test('a hidden folder is skipped, and the keys after hidden ones have their values', async (t) => {
  const { access, parts, write } = await start();
  await write(['a', ...numbered(8_000, 'hidden/#'), 'i', ...numbered(50, 'j-hidden#'), 'z']);
  const [{ entries }] = await parts(readFolder, true);
  t.deepEqual(
    entries.map(({ key, value }) => keyName(key) + atob(value)),
    ['ax', 'ix', 'zx'],
  );
  t.true(access.calls <= 5);
});

test("large values come in parts, and a folder never has Rollcall's own keys", async (t) => {
  const { node, parts } = await start();
  for (const key of ['/rollcall/x', `${kvRecords.prefix}x`, 'a', 'b', 'c']) await node.put(key, 'x'.repeat(600_000));
  t.deepEqual(
    (await parts(readFolder, true, '')).map((part) => names([part])),
    [['a', 'b'], ['c']],
  );
  t.deepEqual(names(await parts(readFolder, true, '/rollcall/')), []);
});

test('a named key that is hidden, or outside the folder, looks like one that does not exist', async (t) => {
  const { access, node, write } = await start();
  await write(['a/fixed', 'a/hidden', 'b']);
  const keys = ['a/fixed', 'a/new', 'a/hidden', 'a/hidden-new', 'b'].map((name) => Buffer.from(kvRecords.key(name)));
  const found = await node.answer(() =>
    readNamed(access, { prefix: Buffer.from(`${kvRecords.prefix}a/`), rights }, keys),
  );
  const closed = { revision: 0, mayChange: false };
  t.deepEqual(
    found.map(({ key: _, ...rest }) => rest),
    [
      { revision: node.revision, mayChange: false, value: 'eA==', flags: '0' },
      { revision: 0, mayChange: true },
      closed,
      closed,
      closed,
    ],
  );
});
