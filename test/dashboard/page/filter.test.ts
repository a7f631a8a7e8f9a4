import test from 'ava';
import { hasWord, parseFilter } from '../../../dashboard/page/model/filter.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';

function row(name: string, states: string, rest: Partial<ServiceRow> = {}): ServiceRow {
  const answered = [...states].filter((state) => state === 'p').length;
  const ids = [...states].map((_, index) => `${name}-${index}`);
  return {
    label: name,
    name,
    answered,
    total: states.length,
    ids,
    nodes: ids.map(() => 'host-1'),
    addresses: ids.map((_, index) => `10.0.0.${name.length}${index || ''}:80`),
    states,
    tags: [],
    ...rest,
  };
}

const rows = [
  row('cart', 'pcp', { tags: ['v1', 'Blue'], nodes: ['host-1', 'host-3', 'host-2'] }),
  row('web', 'ppp', { tags: ['v1'], aliases: ['shop'] }),
  row('search', 'w', { tags: ['v10'], nodes: ['host-30'], addresses: ['[fd00::1]:80'] }),
  row('jobs', 'pd', { nodes: ['host-3', 'host-1'] }),
];
const found = (text: string): string[] => rows.filter(parseFilter(text).matches).map(({ name }) => name);

test('all words of a filter must match', (t) => {
  t.deepEqual(found(''), ['cart', 'web', 'search', 'jobs']);
  t.deepEqual(found('  AR  '), ['cart', 'search']);
  t.deepEqual(found('tag:v1 node:host-3'), ['cart']);
  t.deepEqual(found('tag:blue'), ['cart']);
  t.deepEqual(found('is:failing'), ['cart', 'search']);
  t.deepEqual(found('is:paused'), ['jobs']);
  t.deepEqual(found('is:available'), ['cart', 'web', 'jobs']);
  t.deepEqual(found('is:ok v'), []);
  t.deepEqual(found('cart-1'), ['cart']);
  t.deepEqual(found('JOBS-0 node:host-1'), ['jobs']);
});

test('a filter finds states of instances, aliases and addresses, and a whole value finds only itself', (t) => {
  const texts = [
    'is:critical',
    'is:draining',
    'shop',
    '10.0.0.3',
    '10.0.0.42:80',
    '10.0.',
    'fd00::1',
    'tag:v1',
    'node:host-3',
  ];
  t.deepEqual(
    texts.map((text) => found(text).join()),
    ['cart', 'jobs', 'web', 'web', 'cart', 'cart,web,jobs', 'search', 'cart,web', 'cart,jobs'],
  );
  t.false(hasWord(['10.0.0.31:80', 'rack=r10'], '10.0.0.3') || hasWord(['rack=r10'], 'rack=r1'));
});

test('while a value is being typed, nothing disappears, and a wrong word is named', (t) => {
  t.deepEqual(found('tag:').length, 4);
  t.is(parseFilter('tag:').problem, '');
  t.deepEqual(found('port:80').length, 4);
  t.regex(parseFilter('port:80').problem, /"port:" is not a filter/);
  t.regex(parseFilter('is:purple').problem, /^is: down, errors, failing/);
});
