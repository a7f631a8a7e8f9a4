import test from 'ava';
import { allRows, type Row, summary } from './summary.ts';

/** The peer takes 1 ms at both sizes. */
function row(name: string, large: number, more: Partial<Row> = {}): Row {
  return { name, peer: 'consul', grows: false, ours: { usual: large, large }, theirs: { usual: 1, large: 1 }, ...more };
}

const rows = [
  row('api: cached', 0.001),
  row('api: twice', 2),
  row('etcd: slow', 5, { peer: 'etcd' }),
  row('api: alone', 900, { theirs: undefined }),
  row('command: cheap', 1),
  row('command: middling', 3),
  row('command: dear', 9),
  row('command: get', 12, { peer: 'etcd' }),
  row('start: a host', 20),
];

test('each kind has the geometric mean of its ratios, in which none counts as less than 0.1', (t) => {
  t.deepEqual(summary(rows)[0]!.slice(1), [
    ['jobs of the servers', '3', '1.00 ×', '1', '5.00 ×'],
    ['commands that Consul has too', '3', '3.00 ×', '2', '9.00 ×'],
    ['commands of etcdctl', '1', '12.00 ×', '1', '12.00 ×'],
    ['starts of a process', '1', '20.00 ×', '1', '20.00 ×'],
  ]);
});

test("the five worst rows are jobs of the servers, or Consul's commands", (t) => {
  const [, worst, ...others] = summary(rows)[1]!;
  t.deepEqual(worst, ['command: dear', '9 ms', 'consul 1 ms', '9.00 ×']);
  t.deepEqual(
    others.map(([name]) => name),
    ['etcd: slow', 'command: middling', 'api: twice', 'command: cheap'],
  );
});

test('a row is steep if its time grows over twice as fast as its job', (t) => {
  const growing = [2, 2.1, 20, 21].map((large) =>
    row(`${large}`, large, { ours: { usual: 1, large }, grows: large > 3 }),
  );
  t.deepEqual(summary(growing)[2]!.slice(1), [
    ['2.1', '1 ms', '2.1 ms'],
    ['21', '1 ms', '21 ms'],
  ]);
  t.deepEqual(allRows(growing)[2], ['2.1', '2.1 ms', '1 ms', '2.10 ×', '1.00 ×', '2.10 ×', 'slower, steep']);
  t.is(summary(rows)[2]![1]![0], 'none of 9 jobs');
});
