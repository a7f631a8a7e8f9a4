// The rest of what the page computes, without a browser.

import test from 'ava';
import { bytesText } from '../../../dashboard/page/model/bytes-text.ts';
import { clusterFlags } from '../../../dashboard/page/model/cli-command.ts';
import { drainText } from '../../../dashboard/page/model/drain-text.ts';
import { jsonLayout } from '../../../dashboard/page/model/json-layout.ts';
import { lineDiff } from '../../../dashboard/page/model/line-diff.ts';
import { marksMax, marksOf } from '../../../dashboard/page/model/mark-shapes.ts';
import { drawnRows, nodeInstances, nodeMatrix } from '../../../dashboard/page/model/node-matrix.ts';
import { hashOf, placeOf } from '../../../dashboard/page/model/place.ts';
import { line, lines, short } from '../../../dashboard/page/model/shown-text.ts';
import { steadyOrder } from '../../../dashboard/page/model/steady-order.ts';
import { briefText } from '../../../dashboard/page/model/time-text.ts';
import { instanceStates, letterOf, stateOfLetter } from '../../../registry/overview/instance-state.ts';
import { judgedRow } from '../../../registry/overview/service-row.ts';
import fc from '../../harness/fast-check.ts';

test('rows keep their places while the list is held; new ones come last', (t) => {
  t.deepEqual(steadyOrder(['a', 'b'], ['c', 'b', 'a'], false), ['c', 'b', 'a']);
  t.deepEqual(steadyOrder(['a', 'b', 'gone'], ['c', 'b', 'a'], true), ['a', 'b', 'gone', 'c']);
});

test('JSON gets one entry a line and keeps its numbers', async (t) => {
  const text = '{"id":7587848390987654321,"a":[1,{}],"b":{"c":"x, {\\"y\\"}"}, "d":[]}';
  const laid = jsonLayout(text)!;
  t.true(laid.includes('\n  "id": 7587848390987654321,\n'));
  t.deepEqual(JSON.parse(laid), JSON.parse(text));
  t.is(jsonLayout('10.0.0.1:80'), undefined);
  t.is(jsonLayout('{"a":'), undefined);
  await fc.assert(
    fc.property(fc.object(), (value) =>
      t.deepEqual(JSON.parse(jsonLayout(JSON.stringify(value))!), JSON.parse(JSON.stringify(value))),
    ),
  );
});

test('a difference leads from one version to the other', async (t) => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c', ''), { maxLength: 12 }).map((all) => all.join('\n'));
  await fc.assert(
    fc.property(text, text, (before, after) => {
      const diff = lineDiff(before, after);
      const without = (kind: string): string =>
        diff
          .filter((each) => each.kind !== kind)
          .map((each) => each.text)
          .join('\n');
      t.is(without('added'), before);
      t.is(without('removed'), after);
    }),
  );
  t.deepEqual(
    lineDiff('a\nb\nc', 'a\nx\nc').map(({ kind }) => kind),
    ['same', 'removed', 'added', 'same'],
  );
});

test('every state has a letter and a shape of its own', (t) => {
  t.deepEqual(instanceStates.map(letterOf).map(stateOfLetter), [...instanceStates]);
  const { paths } = marksOf(instanceStates.map(letterOf).join(''));
  t.is(new Set(paths.map(({ path }) => path.replace(/^M\d+ \d+/, ''))).size, instanceStates.length);
  t.is(marksOf('p'.repeat(marksMax)).paths[0]?.path.match(/M/g)?.length, marksMax);
});

test('text that hides or reverses what follows becomes visible', (t) => {
  t.is(line('a\u202eb\u001b[31m\n'), 'a\\u202eb\\u001b[31m\\n');
  t.is(lines('a\n\tb\u0000'), 'a\n\tb\\u0000');
  t.is(short('x'.repeat(70_000), 10), 'xxxxxxxxx…');
});

test('an address leads back to its view', (t) => {
  const place = { view: 'services', item: 'a/b c' } as const;
  t.deepEqual(placeOf(hashOf(place)), place);
  t.deepEqual(placeOf('#/nowhere/%E0%A4%A'), { view: 'services', item: '' });
});

test('a narrow column has the time of today, and only the day of long ago', (t) => {
  const nowMs = new Date(2026, 11, 23, 17, 0).getTime();
  t.is(briefText(new Date(2026, 11, 23, 16, 46).getTime(), nowMs), '16:46');
  t.is(briefText(new Date(2026, 11, 22, 16, 46).getTime(), nowMs), 'Tue 16:46');
  t.is(briefText(new Date(2026, 11, 3, 16, 46).getTime(), nowMs), '3 Dec');
});

test('nobody is told to stop an instance that clients may still get', (t) => {
  const ttlSeconds = 5;
  const missing = ['dns on a', 'dns on b', 'proxy on a', 'proxy on b'];
  t.is(
    drainText({ confirmed: 1, missing, ttlSeconds }, false),
    'Clients may still get it: waiting for dns on a, dns on b, proxy on a, 1 more.',
  );
  const all = { confirmed: 2, missing: [], ttlSeconds };
  t.is(
    drainText(all, false),
    'All 2 DNS responders and proxies have dropped it. Clients may use older answers for 5 s.',
  );
  t.regex(drainText(all, true), /No client gets it any more, so you can stop it\.$/);
  t.regex(drainText({ ...all, hasOtherDatacenters: true }, true), /others may still use it/);
});

test('the services that do not fit beside the nodes are ok only if all of them are', (t) => {
  const matrixOf = (failing: number): boolean => {
    const rows = Array.from({ length: 100 }, (_, index) => {
      const states = index < failing ? 'c' : 'p';
      const lists = { ids: ['1'], nodes: ['a'], tags: [], states };
      return { label: `s${index}`, name: `s${index}`, answered: states === 'p' ? 1 : 0, total: 1, ...lists };
    });
    return nodeMatrix({ services: new Map(rows.map((row) => [row.label, row])), nodes: new Map() }).isRestOk;
  };
  t.true(matrixOf(60));
  t.false(matrixOf(61));
});

test('a node counts an instance with a warning as available only if clients get it', (t) => {
  const warned = { slot: '', tags: [], since: 1, state: 'warning', problem: () => 'node check disk: 81 %' } as const;
  const row = judgedRow('web', 'web', [
    { ...warned, id: '1', node: 'a', isServing: true },
    { ...warned, id: '2', node: 'b', isServing: false },
  ]);
  const services = new Map([['web', row]]);
  t.like(nodeMatrix({ services, nodes: new Map() }).rows, [
    { name: 'a', answered: 1, total: 1 },
    { name: 'b', answered: 0, total: 1 },
  ]);
  t.like(nodeInstances(services, row.problem.node), [{ problem: 'node check disk: 81 %' }]);
});

test('sizes have at most three digits', (t) => {
  t.deepEqual([0, 999, 1000, 12_345, 5_000_000, 2 ** 31].map(bytesText), [
    '0 B',
    '999 B',
    '1.0 KiB',
    '12 KiB',
    '4.8 MiB',
    '2.0 GiB',
  ]);
});

test('commands name the cluster of the page, unless they find it by themselves', (t) => {
  t.is(clusterFlags({}, 'http://127.0.0.1:2379'), '');
  t.is(clusterFlags({}, 'https://core-1:2379'), ' --endpoints https://core-1:2379');
  t.is(clusterFlags({ endpoints: 'http://a:1,http://b:1' }, 'x'), ' --endpoints http://a:1,http://b:1');
  const access = { cacert: '/tls/ca.crt', user: 'rollcall-reader' };
  t.is(clusterFlags({ access }, 'http://127.0.0.1:2379'), ' --user rollcall-reader');
  t.is(
    clusterFlags({ endpoints: 'https://a:1', access }, 'x'),
    ' --endpoints https://a:1 --cacert /tls/ca.crt --user rollcall-reader',
  );
});

test('of too many nodes, those with problems are drawn', (t) => {
  const rows = Array.from({ length: 1_000 }, (_, at) => ({ name: `n${at}`, answered: at === 900 ? 0 : 1, total: 1 }));
  const names = drawnRows(rows).map(({ name }) => name);
  t.deepEqual([names.length, names[0], names.at(-1)], [200, 'n0', 'n900']);
});
