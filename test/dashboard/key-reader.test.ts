// The tree of keys, one level at a time, and single keys with their history, on a core node.

import test from 'ava';
import type { KeyDetails, KeyLevel } from '../../dashboard/key-messages.ts';
import { type KeyAccess, readKey, readLevel } from '../../dashboard/key-reader.ts';
import { TestNode, testCall } from '../harness/test-node.ts';

async function start() {
  const node = await TestNode.open();
  let calls = 0;
  const access: KeyAccess = {
    service: node.service,
    call: () => {
      calls++;
      return testCall;
    },
  };
  const level = (prefix: string, after = ''): Promise<KeyLevel> =>
    node.answer(() => readLevel(access, Buffer.from(prefix), Buffer.from(after, 'base64url')));
  const key = (name: string): Promise<KeyDetails | undefined> => node.answer(() => readKey(access, Buffer.from(name)));
  return { node, level, key, callCount: () => calls };
}

const names = ({ entries }: KeyLevel): string[] => entries.map(({ name, isFolder }) => (isFolder ? `[${name}]` : name));

test('a level has its keys and folders, however many keys the folders have', async (t) => {
  const { node, level, callCount } = await start();
  for (const key of ['/a/b', '/a/b/c', '/a/d', '/a/', '/a', 'plain', '/a/e//f', '/z/1']) await node.put(key, 'x');
  for (let index = 0; index < 350; index++) await node.put(`/a/many/${index}`, 'x');
  t.deepEqual(names(await level('')), ['/a', '[/a/]', '[/z/]', 'plain']);
  const before = callCount();
  t.deepEqual(names(await level('/a/')), ['', 'b', '[b/]', 'd', '[e/]', '[many/]']);
  t.true(callCount() - before <= 3, 'folders are skipped, not read');
  t.deepEqual(names(await level('/a/e/')), ['/f']);
  t.deepEqual(names(await level('/nothing/')), []);
  t.deepEqual(names(await level('/z/', Buffer.from('/a').toString('base64url'))), ['1']);
});

test('a large level comes in parts that fit together', async (t) => {
  const { node, level } = await start();
  const expected = Array.from({ length: 450 }, (_, index) => `k${String(index).padStart(3, '0')}`);
  for (const name of expected) await node.put(`/big/${name}`, 'x');
  const found: string[] = [];
  let parts = 0;
  for (let after: string | undefined = ''; after !== undefined; parts++) {
    const part: KeyLevel = await level('/big/', after);
    found.push(...names(part));
    after = part.next;
  }
  t.deepEqual(found, expected);
  t.is(parts, 3);
});

test('a key shows its lease and its earlier values, as far as the history goes', async (t) => {
  const { node, key } = await start();
  const { id } = await node.grant(60);
  for (const value of ['one', 'two', 'three']) await node.put('k', value, { lease: id });
  await node.put('other', 'x', { lease: id });
  const details = await key('k');
  t.like(details, { name: 'k', value: 'three', version: 3, isText: true, bytes: 5 });
  t.deepEqual(
    details?.earlier.map(({ value }) => value),
    ['two', 'one'],
  );
  t.like(details?.lease, { id: id.toString(16), keys: ['k', 'other'], keysTotal: 2 });
  await node.compact(node.revision);
  t.deepEqual((await key('k'))?.earlier, []);
  t.is(await key('missing'), undefined);
});

test('values that are long or not text are shown in part', async (t) => {
  const { node, key } = await start();
  await node.put('long', 'é'.repeat(100_000));
  const long = await key('long');
  t.is(long?.bytes, 200_000);
  t.true(long!.value.length <= 65_536 && long!.isText);
  await node.put('binary', 'x', { value: Buffer.of(0, 255, 16) });
  t.like(await key('binary'), { isText: false, value: '00 ff 10', bytes: 3 });
});
