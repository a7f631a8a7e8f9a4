// The tree of keys, one level at a time, and single keys with their history, on a core node.

import test from 'ava';
import type { KeyLevel } from '../../../dashboard/keys/folder-messages.ts';
import { readLevel } from '../../../dashboard/keys/folder-reader.ts';
import type { KeyAccess } from '../../../registry/kv/key-access.ts';
import type { KeyDetails } from '../../../registry/kv/key-messages.ts';
import { readKey } from '../../../registry/kv/key-reader.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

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
  const level = (prefix: string, after = '', sees?: (key: Buffer) => boolean): Promise<KeyLevel> =>
    node.answer(() => readLevel(access, Buffer.from(prefix), Buffer.from(after, 'base64url'), sees));
  const key = (name: string): Promise<KeyDetails> =>
    node.answer(() => readKey(access, Buffer.from(name), { sees: () => true, nowMs: 1_000 }));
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
  t.like(details.current, { value: 'three', version: 3, isText: true, bytes: 5 });
  t.deepEqual(
    details.earlier.map(({ value }) => value),
    ['two', 'one'],
  );
  t.like(details.current?.lease, { id: id.toString(16), keys: ['k', 'other'], keysTotal: 2 });
  await node.compact(node.revision);
  t.like(await key('k'), { earlier: [], isCompacted: true });
  t.deepEqual(await key('missing'), { scope: 'plain', earlier: [], isCompacted: false, edits: [] });
});

test('values that are long or not text are shown in part', async (t) => {
  const { node, key } = await start();
  await node.put('long', 'é'.repeat(100_000));
  const long = (await key('long')).current;
  t.is(long?.bytes, 200_000);
  t.true(long!.value.length <= 65_536 && long!.isText && long!.isCut);
  await node.put('binary', 'x', { value: Buffer.of(0, 255, 16) });
  t.like((await key('binary')).current, { isText: false, value: '00 ff 10', bytes: 3 });
});

test('a level leaves out hidden keys, and folders that have no others, and its cursor names none', async (t) => {
  const { node, level } = await start();
  const keys = ['/a/mixed/hidden', '/a/mixed/open', '/a/secret/hidden'];
  for (let index = 100; index < 310; index++) keys.push(`/a/z${index}`, `/a/z${index}-hidden`);
  await Promise.all(keys.map((key) => node.put(key, 'x')));
  const sees = (key: Buffer): boolean => !key.includes('hidden');
  const first = await level('/a/', '', sees);
  t.deepEqual(names(first).slice(0, 3), ['[mixed/]', 'z100', 'z101']);
  t.is(Buffer.from(first.next!, 'base64url').toString(), '/a/z298\0');
  t.is(names(await level('/a/', first.next, sees)).length, 11);
});

test('the last values of a key that a program has deleted are found, until they are compacted', async (t) => {
  const { node, key } = await start();
  const others = async (count: number): Promise<void> => {
    for (let index = 0; index < count; index++) await node.put('other', 'x');
  };
  await node.put('k', 'one');
  await others(5);
  await node.put('k', 'two');
  await others(3);
  await node.deleteRange('k');
  const deletedAt = node.revision;
  const values = async (): Promise<string[]> => (await key('k')).earlier.map(({ value }) => value);
  t.deepEqual(await values(), ['two', 'one']);
  await others(40);
  await node.compact(deletedAt - 1);
  t.deepEqual(await values(), ['two']);
  await node.compact(deletedAt);
  t.deepEqual(await values(), []);
});
