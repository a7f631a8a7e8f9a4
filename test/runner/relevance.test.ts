// Which long files `npm run check` chooses for a change, and in which order.

import test from 'ava';
import { fitting, importersOf, importsOf, ranked } from './relevance.ts';

const row = (file: string, areas: string, seconds = 10) => {
  return { file, suites: ['long'], areas: areas.split(' '), seconds, busySeconds: seconds / 2 };
};
const importers = importersOf([
  ['server/watch/hub.ts', "import { encode } from '../../common/codec.ts';"],
  ['test/harness/etcd.ts', "import { run } from './run.ts';"],
  ['test/compat/etcd.test.ts', "import { Etcd } from '../harness/etcd.ts';"],
]);
const order = (rows: ReturnType<typeof row>[], ...changed: string[]) =>
  ranked(rows, new Map(changed.map((path) => [path, 1])), importers).map(({ file }) => file);

test('imports of types do not count, and late ones do', (t) => {
  const text =
    "import type { A } from './a.ts';\nimport {\n  b,\n} from '../b.ts';\nimport c from 'c';\nawait import('./d.ts');";
  t.deepEqual(importsOf('x/y.ts', text), ['b.ts', 'x/d.ts']);
});

test('the file comes before its directory, that before its importers, and other areas are left out', (t) => {
  const rows = [row('a', 'dns'), row('b', 'server/watch'), row('c', 'common'), row('d', 'common/codec.ts')];
  t.deepEqual(order(rows, 'common/codec.ts'), ['d', 'c', 'b']);
  t.deepEqual(order(rows, 'docs/reference/dns.md'), []);
});

test('a short file, a first area and a name like that of the changed file come earlier', (t) => {
  t.deepEqual(order([row('a', 'dns', 100), row('b', 'dns')], 'dns/cache.ts'), ['b', 'a']);
  t.deepEqual(order([row('a', 'proxy dns'), row('b', 'dns proxy')], 'dns/cache.ts'), ['b', 'a']);
  t.deepEqual(order([row('a', 'dns'), row('caches.long', 'dns')], 'dns/reply-cache.ts'), ['caches.long', 'a']);
});

test('every changed file gets its turn', (t) => {
  const rows = [row('a', 'dns'), row('b', 'dns'), row('c', 'dns'), row('d', 'proxy', 11)];
  t.deepEqual(order(rows, 'dns/x.ts', 'proxy/x.ts').slice(0, 2), ['a', 'd']);
});

test('an edited test comes first, and a helper or fixture brings the tests that use it', (t) => {
  const rows = [row('a', 'dns'), row('b', 'proxy', 200), row('compat/etcd', 'server')];
  t.deepEqual(order(rows, 'dns/x.ts', 'test/b.test.ts'), ['b', 'a']);
  t.deepEqual(order(rows, 'test/harness/run.ts'), ['compat/etcd']);
  t.deepEqual(order(rows, 'test/compat/python/calls.py'), ['compat/etcd']);
});

test('a file that would end too late is passed over, and shorter ones after it still run', (t) => {
  const rows = [row('a', '', 80), row('b', '', 80), row('c', '', 70), row('d', '', 20), row('e', '', 60)];
  t.deepEqual(
    fitting(rows, 100).map(({ file }) => file),
    ['a', 'b', 'd'],
  );
  t.deepEqual(fitting(rows, -1), []);
});
