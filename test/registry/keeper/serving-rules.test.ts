// Holds count only the instances that clients get.

import test from 'ava';
import { drainedKey, nodeDrainRecords, withMarkHint } from '../../../registry/records/drains/drained-instances.ts';
import { intentionRecords } from '../../../registry/records/intentions/intention.ts';
import { policyRecords } from '../../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../../registry/records/routing/service-rules.ts';
import { KeptStore } from './kept-store.ts';

const warning = { status: 'warning' };
const onlyGreen = '{"split":[{"tag":"green","percent":100},{"tag":"blue","percent":0}]}';
const marksOf = (node: string) => [drainedKey('Web', node), nodeDrainRecords.key(node)];

test('a drained instance does not prevent a hold, also under the next keeper', async (t) => {
  for (const mark of marksOf('b')) {
    for (const hasNewKeeper of [false, true]) {
      const store = await KeptStore.start(t);
      const lease = store.lease('a');
      store.register('Web/a', lease);
      store.register('Web/b', store.lease('b'));
      store.etcd.put(mark, '{}');
      if (hasNewKeeper) await store.replayFrom(store.etcd.revision);
      await store.expire(lease);
      t.deepEqual(store.below('held'), ['Web/a']);
    }
  }
});

test('nor does one that was drained before its host moved, or that gets its key during the decision', async (t) => {
  for (const isLate of [false, true]) {
    const store = await KeptStore.start(t);
    const [lease, key] = [store.lease('a'), '/rollcall/services/Web/b~w~1'];
    const value = JSON.stringify({ address: '10.0.0.2', port: 80, node: 'b', localId: 'w' });
    store.register('Web/a', lease);
    if (!isLate) store.etcd.put(drainedKey('Web', 'consul.sync~b:w~1'), '{}');
    if (!isLate) store.etcd.put(key, value);
    await store.settle();
    const expiry = store.expire(lease);
    if (isLate) store.etcd.put(drainedKey('Web', 'b~w~1'), '{}');
    if (isLate) store.etcd.put(key, withMarkHint(value));
    await expiry;
    t.deepEqual(store.below('held'), ['Web/a'], `late: ${isLate}`);
  }
});

test('a drained instance is not held, and does not count as vanished', async (t) => {
  for (const mark of marksOf('a')) {
    const store = await KeptStore.start(t);
    const leases = ['a', 'b', 'c'].map((node) => store.lease(node));
    for (const [index, node] of ['a', 'b', 'c'].entries()) store.register(`Web/${node}`, leases[index]!);
    store.etcd.put(mark, '{}');
    await store.expire(leases[0]!, leases[1]!);
    t.deepEqual(store.below('held'), []);
  }
});

test('a drained instance becomes a successor only when the drain is undone', async (t) => {
  const store = await KeptStore.start(t);
  const lease = store.lease('a');
  store.register('Web/a', lease);
  await store.expire(lease);
  store.etcd.put(`${nodeDrainRecords.prefix}b`, '{}');
  store.register('Web/b', store.lease('b'));
  await store.settle();
  t.deepEqual(store.below('held'), ['Web/a']);
  store.etcd.delete(`${nodeDrainRecords.prefix}b`);
  await store.settle();
  t.deepEqual(store.below('held'), []);
});

test('an instance that was drained during its hold is no successor when it returns', async (t) => {
  const store = await KeptStore.start(t);
  const leases = ['a', 'b'].map((node) => store.lease(node));
  store.register('Web/a', leases[0]!);
  store.register('Web/b', leases[1]!);
  await store.expire(...leases);
  store.etcd.put(drainedKey('Web', 'b'), '{}');
  await store.replayFrom(store.etcd.revision);
  store.etcd.delete(drainedKey('Web', 'b'));
  store.register('Web/b', store.lease('b'));
  await store.settle();
  t.deepEqual(store.below('held'), ['Web/a']);
});

test('a warning counts as the policy of the service says, or else that of all services', async (t) => {
  const rows = [
    { policies: {}, lost: warning, other: undefined, isHeld: true },
    { policies: { '*': 'skip' }, lost: warning, other: undefined, isHeld: false },
    { policies: {}, lost: {}, other: warning, isHeld: true },
    { policies: { '*': 'use' }, lost: warning, other: undefined, isHeld: true },
    { policies: { '*': 'use' }, lost: {}, other: warning, isHeld: false },
    { policies: { '*': 'use', web: 'skip' }, lost: warning, other: undefined, isHeld: false },
    { policies: { web: 'last' }, lost: warning, other: undefined, isHeld: true },
    { policies: { web: 'last' }, lost: warning, other: warning, isHeld: false },
    { policies: { web: 'last' }, lost: warning, other: {}, isHeld: false },
    { policies: { web: 'last' }, lost: {}, other: warning, isHeld: true },
  ];
  for (const row of rows) {
    const store = await KeptStore.start(t);
    for (const [name, rule] of Object.entries(row.policies)) {
      store.etcd.put(policyRecords.key(name), JSON.stringify({ warning: rule }));
    }
    const lease = store.lease('a');
    store.register('Web/a', lease, row.lost);
    if (row.other !== undefined) store.register('Web/b', store.lease('b'), row.other);
    await store.expire(lease);
    t.deepEqual(store.below('held'), row.isHeld ? ['Web/a'] : [], JSON.stringify(row));
  }
});

test('hidden instances do not prevent a hold, and are held as without a split', async (t) => {
  const rows = [
    { rules: { web: onlyGreen }, lost: ['green'], left: ['blue'], isHeld: true },
    { rules: { '*': onlyGreen, web: '{}' }, lost: ['green'], left: ['blue'], isHeld: true },
    { rules: { '*': onlyGreen, web: '{"split":[]}' }, lost: ['green'], left: ['blue'], isHeld: false },
    { rules: { web: 'unreadable' }, lost: ['green'], left: ['blue'], isHeld: true },
    { rules: { web: onlyGreen }, lost: ['green'], left: ['green', 'blue'], isHeld: false },
    { rules: { web: onlyGreen }, lost: ['blue'], left: ['green'], isHeld: false },
    { rules: { web: onlyGreen }, lost: ['blue'], left: [], isHeld: true },
    { rules: { web: onlyGreen }, lost: ['blue', 'green'], left: ['green'], isHeld: true },
  ];
  for (const [index, row] of rows.entries()) {
    const store = await KeptStore.start(t);
    for (const [name, value] of Object.entries(row.rules)) store.etcd.put(rulesRecords.key(name), value);
    const [silent, living] = [store.lease('a'), store.lease('b')];
    for (const [at, tag] of row.lost.entries()) store.register(`Web/a${at}`, silent, { tags: [tag], port: 80 + at });
    for (const [at, tag] of row.left.entries()) store.register(`Web/b${at}`, living, { tags: [tag], port: 90 + at });
    if (index % 2 === 1) await store.replayFrom(store.etcd.revision);
    await store.expire(silent);
    t.is(store.below('held').length, row.isHeld ? row.lost.length : 0, JSON.stringify(row));
  }
});

test('a hidden instance succeeds a hidden one, and any other only when the split is removed', async (t) => {
  for (const tags of [[], ['blue']]) {
    const store = await KeptStore.start(t);
    const lease = store.lease('a');
    store.etcd.put(`${rulesRecords.prefix}web`, onlyGreen);
    store.register('Web/a', lease, { tags });
    await store.expire(lease);
    store.register('Web/b', store.lease('b'), { tags: ['blue'] });
    await store.settle();
    t.deepEqual(store.below('held'), tags.length === 0 ? ['Web/a'] : []);
    store.etcd.delete(`${rulesRecords.prefix}web`);
    await store.settle();
    t.deepEqual(store.below('held'), []);
  }
});

test('an instance that readers skip for lack of a guard does not prevent a hold', async (t) => {
  for (const mode of ['log', 'enforce']) {
    const store = await KeptStore.start(t);
    const lease = store.lease('a');
    store.etcd.put(`${intentionRecords.prefix}web`, JSON.stringify({ mode }));
    store.register('Web/a', lease, { isGuarded: true });
    store.register('Web/b', store.lease('b'));
    await store.expire(lease);
    t.deepEqual(store.below('held'), mode === 'enforce' ? ['Web/a'] : []);
  }
});
