import test from 'ava';
import { type KvState, pendingIndex, runOperations } from '../../../registry/kv/run-operations.ts';
import type { KvEntry } from '../../../registry/records/kv/kv-entry.ts';
import { operation } from './kv-agents.ts';

const holder = { session: 's1', behavior: 'release', delayMs: 0 } as const;
const entry = (key: string, more: Partial<KvEntry> = {}): KvEntry => ({
  ...{ key, value: Buffer.from('v'), flags: 0n, lockIndex: 0, holder: undefined, createIndex: 5, modifyIndex: 7 },
  ...more,
});
const state: KvState = {
  entries: new Map([
    ['a', entry('a')],
    ['held', entry('held', { lockIndex: 3, holder })],
    ['t/1', entry('t/1')],
    ['t/2', entry('t/2')],
  ]),
  sessions: new Map([
    ['s1', holder],
    ['s2', { ...holder, session: 's2' }],
  ]),
  delayed: new Set(['late']),
};

type Case = readonly [fields: Parameters<typeof operation>[0], problem: string | undefined, changed: readonly string[]];

const cases: readonly Case[] = [
  [{ verb: 'set', key: 'a', value: Buffer.from('w') }, undefined, ['a']],
  [{ verb: 'set', key: 'a', value: Buffer.from('v') }, undefined, []],
  [{ verb: 'set', key: 'a', value: Buffer.from('v'), flags: 1n }, undefined, ['a']],
  [{ verb: 'cas', key: 'a', index: 7n }, undefined, ['a']],
  [{ verb: 'cas', key: 'a', index: 5n }, 'failed to set key "a", index is stale', []],
  [{ verb: 'cas', key: 'a', index: 0n }, 'failed to set key "a", index is stale', []],
  [{ verb: 'cas', key: 'new', index: 0n }, undefined, ['new']],
  [{ verb: 'cas', key: 'new', index: 7n }, 'failed to set key "new", index is stale', []],
  [{ verb: 'delete', key: 'none' }, undefined, []],
  [{ verb: 'delete-cas', key: 'none', index: 9n }, undefined, []],
  [{ verb: 'delete-cas', key: 'a', index: 9n }, 'failed to delete key "a", index is stale', []],
  [{ verb: 'delete-cas', key: 'a', index: 7n }, undefined, ['a']],
  [{ verb: 'delete-tree', key: 't/' }, undefined, ['t/1', 't/2']],
  [{ verb: 'lock', key: 'a', session: 's2' }, undefined, ['a']],
  [{ verb: 'lock', key: 'held', session: 's2' }, 'failed to lock key "held", lock is already held', []],
  [{ verb: 'lock', key: 'held', session: 's1', value: Buffer.from('v') }, undefined, []],
  [{ verb: 'lock', key: 'late', session: 's1' }, 'failed to lock key "late" due to lock delay', []],
  [{ verb: 'lock', key: 'a', session: 'gone' }, 'invalid session "gone"', []],
  [{ verb: 'lock', key: 'a' }, 'missing session', []],
  [{ verb: 'unlock', key: 'held', session: 's1' }, undefined, ['held']],
  [
    { verb: 'unlock', key: 'held', session: 's2' },
    `failed to unlock key "held", lock isn't held, or is held by another session`,
    [],
  ],
  [{ verb: 'get', key: 'none' }, `key "none" doesn't exist`, []],
  [{ verb: 'check-index', key: 'a', index: 7n }, undefined, []],
  [{ verb: 'check-index', key: 'a', index: 8n }, 'failed index check for key "a", current modify index 7 != 8', []],
  [{ verb: 'check-session', key: 'held', session: 's1' }, undefined, []],
  [
    { verb: 'check-session', key: 'held', session: 's2' },
    'failed session check for key "held", current session "s1" != "s2"',
    [],
  ],
  [{ verb: 'check-not-exists', key: 'a' }, 'key "a" exists', []],
  [{ verb: 'check-not-exists', key: 'none' }, undefined, []],
];

test('each operation changes what it should, or says why not', (t) => {
  for (const [fields, problem, changed] of cases) {
    const { changes, failures } = runOperations(state, [operation(fields)]);
    const title = `${fields.verb} ${fields.key}`;
    t.is(failures[0]?.problem, problem, title);
    t.deepEqual([...changes.keys()], changed, title);
  }
});

test('a plain write keeps the lock; a new holder counts, the same one does not', (t) => {
  const after = (fields: Parameters<typeof operation>[0]) =>
    runOperations(state, [operation(fields)]).results[0]?.entry;
  const value = Buffer.from('w');
  t.like(after({ verb: 'set', key: 'held', value }), {
    holder,
    lockIndex: 3,
    createIndex: 5,
    modifyIndex: pendingIndex,
  });
  t.like(after({ verb: 'lock', key: 'held', value, session: 's1' }), { holder, lockIndex: 3 });
  t.like(after({ verb: 'unlock', key: 'held', value, session: 's1' }), { holder: undefined, lockIndex: 3 });
  t.like(after({ verb: 'lock', key: 'new', value, session: 's1' }), { holder, lockIndex: 1 });
});

test('operations see the changes of those before them, and every failure is reported', (t) => {
  const { changes, failures, results } = runOperations(state, [
    operation({ verb: 'set', key: 't/3' }),
    operation({ verb: 'get-tree', key: 't/' }),
    operation({ verb: 'delete', key: 't/3' }),
    operation({ verb: 'check-not-exists', key: 't/1' }),
    operation({ verb: 'get', key: 't/3' }),
  ]);
  t.deepEqual(
    results.map(({ entry: { key }, hasValue }) => [key, hasValue]),
    [
      ['t/3', false],
      ['t/1', true],
      ['t/2', true],
      ['t/3', true],
    ],
  );
  t.deepEqual(
    failures.map((failure) => failure.operation),
    [3, 4],
  );
  t.is(changes.size, 0);
});
