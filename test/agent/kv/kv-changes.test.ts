import test from 'ava';
import { dataKey } from '../../../registry/records/kv/kv-records.ts';
import { KvAgents } from './kv-agents.ts';

const tree = { key: dataKey('t/'), isTree: true };
const key = { key: dataKey('t/1'), isTree: false };

test('the index of an answer is that of the last change to it, deletions included', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  const index = async (): Promise<readonly number[]> => {
    const answers = [await clock.outcome(kv.store.tree({ prefix: 't/' })), await clock.outcome(kv.store.key('t/1'))];
    return answers.map(({ entries, lastModified, revision }, at) => {
      t.true(kv.changes.follow(revision));
      return kv.changes.indexOf(
        at === 0 ? tree : key,
        revision,
        at === 0 ? [lastModified].filter(Boolean) : entries.map(({ modifyIndex }) => modifyIndex),
      );
    });
  };
  const start = await index();
  t.true(
    start.every((each) => each > 0),
    'also when there is nothing',
  );
  const written = etcd.put(dataKey('t/1'), '1');
  const second = etcd.put(dataKey('t/2'), '2');
  etcd.put(dataKey('other'), '');
  t.deepEqual(await index(), [second, written]);
  const deleted = etcd.delete(dataKey('t/1'));
  etcd.delete(dataKey('other'));
  t.deepEqual(await index(), [deleted, deleted]);
  await agents.run(kv, { verb: 'delete-tree', key: 't/' });
  const emptied = etcd.revision;
  etcd.put(dataKey('other'), '');
  t.is((await index())[0], emptied);
});

test('an answer that is older than a deletion does not get its index', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  const written = etcd.put(dataKey('t/1'), '1');
  const { revision } = await clock.outcome(kv.store.tree({ prefix: 't/' }));
  kv.changes.follow(revision);
  await clock.settle();
  const deleted = etcd.delete(dataKey('t/1'));
  t.true(kv.changes.indexOf(tree, revision, [written]) < deleted);
});

test('clients hear of changes to their key or prefix only, and of those that may have been missed', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  kv.changes.follow((await clock.outcome(kv.store.tree({ prefix: 't/' }))).revision);
  await clock.settle();
  const heard: string[] = [];
  kv.changes.subscribe(tree, () => heard.push('tree'));
  const end = kv.changes.subscribe(key, () => heard.push('key'));
  const after = async (change: () => unknown): Promise<string> => {
    change();
    await clock.runFor(20_000);
    return heard.splice(0).toSorted().join();
  };
  t.is(await after(() => etcd.put(dataKey('t'), '')), '');
  t.is(await after(() => etcd.put(dataKey('t/1'), '')), 'key,tree');
  t.is(await after(() => etcd.put(dataKey('t/12'), '')), 'tree');
  const missed = await after(() => {
    etcd.down = new Error('away');
    etcd.cut();
    etcd.put(dataKey('t/1'), 'x');
    etcd.compact(etcd.revision);
    etcd.put(dataKey('t/12'), 'x');
    etcd.compact(etcd.revision);
    etcd.down = undefined;
  });
  t.is(missed, 'key,tree');
  end();
  t.is(await after(() => etcd.delete(dataKey('t/1'))), 'tree');
});
