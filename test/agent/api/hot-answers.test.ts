import { IncomingMessage, ServerResponse } from 'node:http';
import test from 'ava';
import { CachedAnswer, cachedOctetsMax } from '../../../agent/api/answer-cache.ts';
import { HotAnswers } from '../../../agent/api/hot-answers.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';

test('large answers are kept only as long as there is room', (t) => {
  const hot = new HotAnswers(() => true);
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  catalog.load(layout, [], 1);
  const isKept = (url: string): boolean => hot.find({ method: 'GET', url, headers: {} }) !== undefined;
  const add = (url: string): void => {
    const answer = new CachedAnswer(Buffer.alloc(cachedOctetsMax / 2));
    hot.add(url, catalog, { answer, headers: {} });
  };
  for (const url of ['/1', '/2', '/3']) add(url);
  t.deepEqual(['/1', '/2', '/3'].map(isKept), [true, true, false]);
  catalog.load(layout, [], 2);
  t.false(isKept('/1'));
  add('/3');
  t.true(isKept('/3'));
});

test('an answer that outlives a change can still get its compressed form', async (t) => {
  const hot = new HotAnswers(() => true);
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  const add = (): CachedAnswer => {
    const answer = new CachedAnswer(Buffer.alloc(10_000));
    hot.add('/', catalog, { answer, headers: {}, unchangedTest: () => () => true });
    return answer;
  };
  add();
  catalog.load(layout, [], 1);
  t.truthy(hot.find({ method: 'GET', url: '/', headers: {} }));
  const later = add();
  void later.compressed();
  await later.whenCompressed;
  t.truthy(hot.find({ method: 'GET', url: '/', headers: { 'accept-encoding': 'gzip' } }));
});

test('an answer still varies by what the policy for browsers has named', (t) => {
  const hot = new HotAnswers(() => true);
  const answer = new CachedAnswer(Buffer.from('[]'));
  hot.add('/', new Catalog([rollcallLayout()]), { answer, headers: { Vary: 'Accept-Encoding' }, ageMs: () => 0 });
  const response = new ServerResponse(new IncomingMessage()).setHeader('Vary', 'Origin');
  hot.find({ method: 'GET', url: '/', headers: {} }).send(response);
  t.is(response.getHeader('Vary'), 'Origin, Accept-Encoding');
});
