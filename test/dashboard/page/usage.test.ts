// Errors, traffic and the map as the page computes them.

import test from 'ava';
import { entryState, entrySubject, entryWord } from '../../../dashboard/page/model/entry-text.ts';
import { parseFilter } from '../../../dashboard/page/model/filter.ts';
import { headlineAt } from '../../../dashboard/page/model/headline.ts';
import { type Box, layOut } from '../../../dashboard/page/model/map-layout.ts';
import { faceOf, sizeOf, tilesOf, worstOf } from '../../../dashboard/page/model/map-nodes.ts';
import { markLetters } from '../../../dashboard/page/model/mark-shapes.ts';
import { worstFirst } from '../../../dashboard/page/model/steady-order.ts';
import { stripParts } from '../../../dashboard/page/model/strip.ts';
import { failedText, latencyText, nodeText } from '../../../dashboard/page/model/usage-text.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { viewOf } from '../site-view.ts';
import { shop } from './used-site.ts';

function row(name: string, states: string, more: Partial<ServiceRow> = {}): [string, ServiceRow] {
  const ids = [...states].map((_, index) => `${name}-${index + 1}`);
  const answered = states.replace(/[^p]/g, '').length;
  return [
    name,
    { label: name, name, states, ids, nodes: ids, addresses: [], answered, total: ids.length, tags: [], ...more },
  ];
}

const text = '3 of 4 hosts see errors: 52 % 5xx';
const services = new Map([
  row('db', 'pp'),
  row('wiki', 'p'),
  row('search', 'pc'),
  row('cart', 'ppp', { errors: [{ index: 2, text, since: 1_000 }] }),
]);

test('a service whose instance passes but fails for proxies is nowhere ok', (t) => {
  const cart = services.get('cart')!;
  t.deepEqual(worstFirst(services), ['cart', 'search', 'db', 'wiki']);
  t.like(headlineAt({ services, nodes: new Map() }, 0, 0).problems[0], {
    name: 'cart',
    text: `cart-3 is passing, but ${text}`,
    tone: 'bad',
  });
  t.deepEqual(
    ['is:errors', 'is:failing', 'is:ok'].map((words) => parseFilter(words).matches(cart)),
    [true, true, false],
  );
  t.is(markLetters(cart), 'ppe');
  t.deepEqual(
    stripParts(cart, 60_000).map(({ condition }) => condition),
    ['ok', 'errors'],
  );
  t.like(faceOf({ id: 'cart', kind: 'service', name: 'cart' }, services), { mark: 'errors', text: 'errors' });
});

test('the events name the instance that has errors', (t) => {
  const entries = (['errors', 'errors-ended'] as const).map((event) =>
    journalEntry({ atMs: 1, event, kind: 'traffic', service: 'cart', name: 'canary', slot: 'canary' }),
  );
  t.deepEqual(
    entries.map((entry) => [entryState(entry), entryWord(entry), entrySubject(entry)]),
    [
      ['errors', 'errors', 'cart/canary'],
      ['passing', 'errors ended', 'cart/canary'],
    ],
  );
});

test('figures are short, and one failure is not rounded to none', (t) => {
  t.deepEqual(
    [0, 1, 520].map((failed) => failedText({ failed, requests: 1_000 })),
    ['0', '<1 %', '52 %'],
  );
  t.deepEqual([undefined, 0.412, 123, 999, 1_540].map(latencyText), ['–', '0.41 ms', '120 ms', '1 s', '1.5 s']);
});

test('a name from a client shows its invisible characters', (t) => {
  t.is(nodeText({ id: '', kind: 'missing', name: 'a\u202eb' }), 'a\\u202eb');
});

test('tiles offer what is not drawn, or what the search finds, problems first', async (t) => {
  const map = (await viewOf(shop)).map('');
  const ids = (question: Omit<Parameters<typeof tilesOf>[0], 'services'>): string[] =>
    tilesOf({ ...question, services }).first.map(({ node }) => node.id);
  t.deepEqual(ids({ map }), ['wiki']);
  t.deepEqual(ids({ map: { ...map, drawing: undefined } }), ['cart', 'search', 'paymnets', 'db', 'wiki']);
  t.deepEqual(ids({ map, search: { text: 'A', filter: parseFilter('A') } }), ['cart', 'search', 'paymnets']);
});

test('the map opens on the worst problem, and else on a missing name', async (t) => {
  const { nodes } = (await viewOf(shop)).map('').drawing!;
  t.deepEqual([worstOf(nodes, services)?.id, worstOf(nodes, new Map())?.id], ['cart', 'paymnets']);
});

test('the layout is the same each time, lets no nodes overlap, and goes downwards on a phone', async (t) => {
  const { edges, nodes } = (await viewOf(shop)).map('').drawing!;
  const question = { edges, nodes: nodes.map((node) => ({ id: node.id, ...sizeOf(node) })) };
  const [wide, narrow] = [layOut({ ...question, roomWidth: 1_360 }), layOut({ ...question, roomWidth: 360 })];
  const overlap = (a: Box, b: Box): boolean =>
    a !== b &&
    a.left < b.left + b.width &&
    b.left < a.left + a.width &&
    a.top < b.top + b.height &&
    b.top < a.top + a.height;
  t.deepEqual(layOut({ ...question, roomWidth: 1_360 }), wide);
  t.true(wide.width <= 1_360 && narrow.width < wide.width && narrow.height > wide.height);
  for (const { boxes } of [wide, narrow]) t.false(boxes.some((a) => boxes.some((b) => overlap(a, b))));
});

test('the layout takes circles, and names that objects already have', (t) => {
  const nodes = ['__proto__', 'constructor'].map((id) => ({ id, width: 100, height: 40 }));
  const edges = [
    { from: '__proto__', to: 'constructor', kind: 'runs' },
    { from: 'constructor', to: '__proto__', kind: 'asks' },
  ];
  const { arrows, boxes } = layOut({ nodes, edges, roomWidth: 1_000 });
  t.is(boxes.length, 2);
  t.not(arrows[0]!.line, arrows[1]!.line);
  t.notRegex(JSON.stringify(arrows), /NaN/);
});
