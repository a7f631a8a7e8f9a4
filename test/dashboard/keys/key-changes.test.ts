// Changes of keys from the dashboard, on a core node: what is compared, what is kept, and what is recorded.

import test from 'ava';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { put } from '../../../common/wire/api/txn.ts';
import type { KeyAccess } from '../../../registry/kv/key-access.ts';
import { changeKey, type KeyAction } from '../../../registry/kv/key-changes.ts';
import { latestEdits } from '../../../registry/kv/key-edits.ts';
import { entryBytesMax } from '../../../registry/kv/key-messages.ts';
import { readKey } from '../../../registry/kv/key-reader.ts';
import { editsMax, entryEditRecords, plainEditRecords } from '../../../registry/records/kv/history-records.ts';
import { readStoredValue, storedValue } from '../../../registry/records/kv/kv-entry.ts';
import { dataKey, lockKey } from '../../../registry/records/kv/kv-records.ts';
import { recordKinds } from '../../../registry/records/record-kinds.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

const save = (value: string | Buffer): KeyAction => ({ verb: 'save', value: Buffer.from(value) });
const deletion: KeyAction = { verb: 'delete' };

async function start() {
  const node = await TestNode.open();
  const access: KeyAccess = { service: node.service, call: () => testCall };
  const send = (key: string, revision: number, action: KeyAction, via = access) =>
    changeKey(via, { key: Buffer.from(key), revision, action, by: 'alice', nowMs: 1_000 });
  const change = (...args: Parameters<typeof send>) => node.answer(() => send(...args));
  const read = (key: string) =>
    node.answer(() => readKey(access, Buffer.from(key), { sees: () => true, nowMs: 1_000 }));
  const stored = async (key: string) => (await node.range(key)).kvs[0];
  const below = async (prefix: string) => (await node.range(prefix, prefixRange(prefix))).kvs;
  return { node, access, send, change, read, stored, below };
}

test('a change needs the revision that was seen, also after the key was deleted and created again', async (t) => {
  const { node, change } = await start();
  t.is(await change('k', 0, save('one')), 'done');
  const seen = node.revision;
  t.is(await change('k', 0, save('other')), 'conflict');
  await node.deleteRange('k');
  t.is(await change('k', seen, save('two')), 'conflict');
  await node.put('k', 'one');
  for (const action of [save('two'), deletion]) t.is(await change('k', seen, action), 'conflict');
  await node.put('k', 'newer');
  t.is(await change('k', seen, { verb: 'put-back', readAt: seen }), 'conflict');
  t.is(await node.get('k'), 'newer');
});

test('of changes at the same moment, one is made and recorded', async (t) => {
  const { node, send, read } = await start();
  await node.put('k', 'old');
  const seen = node.revision;
  const outcomes = await node.answer(() => Promise.all(['a', 'b', 'c'].map((value) => send('k', seen, save(value)))));
  t.deepEqual(outcomes.toSorted(), ['conflict', 'conflict', 'done']);
  t.is(await node.get('k'), ['a', 'b', 'c'][outcomes.indexOf('done')]);
  t.is((await read('k')).edits.length, 1);
});

test('a request that is sent again writes nothing', async (t) => {
  const { node, change } = await start();
  for (const action of [save('one'), save(''), deletion]) {
    const seen = (await node.range('k')).kvs[0]?.modRevision ?? 0;
    t.is(await change('k', seen, action), 'done');
    const { revision } = node;
    t.is(await change('k', seen, action), 'same');
    t.is(node.revision, revision);
  }
});

test('an entry keeps its flags and its lock, and loses the lock with its deletion', async (t) => {
  const { node, change, read, stored } = await start();
  const key = dataKey('app/leader');
  const kept = { flags: 2n ** 63n, lockIndex: 3, holder: { session: 's', behavior: 'release', delayMs: 0 } } as const;
  await node.put(lockKey('s', 'app/leader'), '');
  await node.put(key, '', { value: storedValue({ ...kept, value: Buffer.from('one') }) });
  t.like((await read(key)).current, { value: 'one', bytes: 3, flags: String(kept.flags), lock: 'release' });
  await change(key, node.revision, save('two'));
  t.deepEqual(readStoredValue((await stored(key))!.value), { ...kept, value: Buffer.from('two') });
  await change(key, node.revision, deletion);
  t.is(await stored(lockKey('s', 'app/leader')), undefined);
  await change(key, 0, { verb: 'put-back', readAt: (await read(key)).earlier[0]!.readAt });
  const back = { flags: kept.flags, lockIndex: 0, holder: undefined, value: Buffer.from('two') };
  t.deepEqual(readStoredValue((await stored(key))!.value), back);
});

test('a value that looks like the stored form of an entry stays as it is, in an entry and in a plain key', async (t) => {
  const { change, read } = await start();
  const value = 'rollcall-kv {"flags":"1","lockIndex":0}\nx';
  for (const key of [dataKey('a'), 'a']) {
    await change(key, 0, save(value));
    t.like((await read(key)).current, { value, flags: undefined });
  }
});

test('a plain key keeps its lease, and a long binary value is put back whole', async (t) => {
  const { node, change, read, stored } = await start();
  const { id } = await node.grant(60);
  const value = Buffer.from(Array.from({ length: 100_000 }, (_, index) => index % 256));
  await node.put('k', '', { value, lease: id });
  await change('k', node.revision, save('text'));
  const { readAt } = (await read('k')).earlier[0]!;
  await change('k', node.revision, { verb: 'put-back', readAt });
  t.like(await stored('k'), { lease: id, version: 3 });
  t.true((await stored('k'))!.value.equals(value));
  const seen = node.revision;
  await node.compact(seen);
  await t.throwsAsync(change('k', seen, { verb: 'put-back', readAt: seen - 1 }), { message: /not have this value/ });
});

test('own keys, values that Consul would refuse, and names that its clients cannot read are refused', async (t) => {
  const { node, change } = await start();
  const { revision } = node;
  const own = recordKinds.map(({ prefix }) => (prefix === dataKey('') ? prefix : `${prefix}x`));
  for (const key of [...own, '/rollcall/new-kind', '/rollcall-kv/x']) {
    for (const action of [save('x'), deletion]) await t.throwsAsync(change(key, 0, action), { message: /read-only/ });
  }
  await t.throwsAsync(change(dataKey('a'), 0, save(Buffer.alloc(entryBytesMax + 1))), { message: /at most 524288/ });
  await t.throwsAsync(change('k'.repeat(1_025), 0, save('x')), { message: /at most 1024 bytes/ });
  for (const name of ['/a', 'a//b', 'a/../b', '..', 'a/.']) {
    await t.throwsAsync(change(dataKey(name), 0, save('x')), { message: /cannot read a key/ });
  }
  t.is(node.revision, revision);
  for (const key of [dataKey('a b/100%/'), dataKey('a..b'), '/../a//b']) t.is(await change(key, 0, save('x')), 'done');
});

test('the history says who did what without the values, and reaches across a deletion', async (t) => {
  const { node, access, change, read, below } = await start();
  const key = dataKey('a');
  await change(key, 0, save('secret-1'));
  await change(key, node.revision, save('secret-2'));
  await change(key, node.revision, deletion);
  await change(key, 0, { verb: 'put-back', readAt: node.revision - 2 });
  await change('plain', 0, save('secret-3'));
  const { current, earlier, edits } = await read(key);
  t.deepEqual(
    edits.map(({ verb }) => verb),
    ['put back', 'deleted', 'changed', 'created'],
  );
  t.like(edits[0], { by: 'alice', atMs: 1_000, revision: current?.revision });
  t.deepEqual(
    [current!, ...earlier].map(({ value }) => value),
    ['secret-1', 'secret-2', 'secret-1'],
  );
  const records = [await below(entryEditRecords.prefix), await below(plainEditRecords.prefix)];
  t.deepEqual([records[0]!.length, records[1]!.length], [4, 1]);
  t.false(records.flat().some(({ value }) => value.includes('secret')));
  t.deepEqual(await below('/rollcall/'), []);
  const visible = await node.answer(() => latestEdits(access, ['entry', 'plain'], (each) => !each.includes('/data/')));
  t.like(visible, { length: 1, 0: { key: Buffer.from('plain').toString('base64url') } });
});

test('the oldest records make room, and those that cannot be read are skipped', async (t) => {
  const { node, access, change, below } = await start();
  await node.put(`${plainEditRecords.prefix}z-oldest`, 'null');
  for (let start = 1; start < editsMax; start += 111) {
    await node.txn({
      success: Array.from({ length: 111 }, (_, at) => put(`${plainEditRecords.prefix}${start + at}`, '{')),
    });
  }
  await change('k', 0, save('x'));
  t.is((await below(plainEditRecords.prefix)).length, editsMax);
  t.is(await node.get(`${plainEditRecords.prefix}z-oldest`), undefined);
  t.is((await node.answer(() => latestEdits(access, ['plain'], () => true))).length, 1);
});
