import test from 'ava';
import { Event, EventEventType, KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';

const layout = rollcallLayout();
const row = (key: string, value: object, modRevision = 1): KeyValue =>
  KeyValue.create({ key: Buffer.from(`/rollcall/${key}`), value: Buffer.from(JSON.stringify(value)), modRevision });
const instances = [
  row('services/db/guarded', { address: '10.0.0.1', port: 1, isGuarded: true }),
  row('services/db/plain', { address: '10.0.0.2', port: 1 }),
];
const serving = (catalog: Catalog): string =>
  catalog
    .service('db')!
    .whole()
    .serving.map(({ instance }) => instance.id)
    .sort()
    .join();

function loaded(): Catalog {
  const catalog = new Catalog([layout]);
  catalog.load(layout, instances, 1);
  return catalog;
}

/** Undefined removes the intention. Returns the serving instances, and the index for blocking queries. */
function setMode(catalog: Catalog, mode: string | undefined, revision: number): [string, number] {
  const type = mode === undefined ? EventEventType.DELETE : EventEventType.PUT;
  catalog.apply(layout, [Event.create({ type, kv: row('routing/intentions/db', { mode }, revision) })], revision);
  return [serving(catalog), catalog.serviceRevision('db')];
}

test('readers skip unguarded instances while an intention is enforced, and the index moves with that', (t) => {
  const catalog = loaded();
  t.deepEqual(setMode(catalog, 'log', 2), ['guarded,plain', 1]);
  t.deepEqual(setMode(catalog, 'enforce', 3), ['guarded', 3]);
  t.deepEqual(setMode(catalog, 'unreadable', 4), ['guarded', 3]);
  t.deepEqual(setMode(catalog, undefined, 5), ['guarded,plain', 5]);
});

test('a saved copy keeps the last readable intention, and its instances serve again without it', (t) => {
  const [first, next] = [loaded(), new Catalog([layout])];
  setMode(first, 'enforce', 2);
  setMode(first, 'unreadable', 3);
  next.routing.restore(first.routing.rows());
  next.restore(layout, [...first.entries()], 3);
  t.is(serving(next), 'guarded');
  next.load(layout, instances, 9);
  t.deepEqual([serving(next), next.serviceRevision('db')], ['guarded,plain', 9]);
});
