import test from 'ava';
import { RightsIndexes } from '../../../access/acl/rights-indexes.ts';

function reading(isForeign = false) {
  const indexes = new RightsIndexes();
  return (index: number, rights: string, revision: number, known = 0) =>
    indexes.indexOf({ reader: 't', rights, revision }, { subject: 's', index, isForeign, known });
}

test('every change of data or rights gives a greater index, in whichever order they arrive', (t) => {
  const read = reading();
  t.deepEqual(
    [read(10, 'a', 5), read(10, 'b', 20), read(19, 'b', 20), read(19, 'b', 25), read(30, 'b', 25)],
    [10, 20, 21, 21, 30],
  );
});

test('a change without a revision exceeds the index that a client has from another host', (t) => {
  const read = reading();
  t.deepEqual([read(10, 'a', 5, 15), read(10, 'b', 3), read(16, 'b', 3)], [10, 16, 17]);
});

test('the index of another cluster increases with both, also for a process that remembers nothing', (t) => {
  t.deepEqual([reading(true)(10, 'a', 500), reading(true)(11, 'a', 500), reading(true)(11, 'b', 501)], [510, 511, 512]);
});

test('after a restore to an earlier revision, the index follows the cluster', (t) => {
  const read = reading();
  t.deepEqual([read(900, 'a', 5), read(40, 'a', 5)], [900, 40]);
});
