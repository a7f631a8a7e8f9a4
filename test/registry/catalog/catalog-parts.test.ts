import test from 'ava';
import { Event, KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import type { CatalogPart } from '../../../registry/catalog/catalog-parts.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';

const layout = rollcallLayout();

test('each part has the revision that changed it last, and wakes only its own subscribers', (t) => {
  const catalog = new Catalog([layout]);
  const woken: string[] = [];
  for (const part of ['definitions', 'nodes', 'instances'] as const) {
    catalog.changes.subscribeToPart(part, () => woken.push(part));
  }
  catalog.load(layout, [], 5);
  woken.length = 0;
  const key = (rest: string): Buffer => Buffer.from(`/rollcall/${rest}`);
  const cases: readonly (readonly [path: string, value: string | undefined, wakes: readonly CatalogPart[]])[] = [
    ['services/web/1', '{"address":"10.0.0.1","port":1,"tags":["a"]}', ['instances', 'definitions']],
    ['services/web/1', '{"address":"10.0.0.1","port":1,"tags":["a"],"status":"critical"}', ['instances']],
    ['services/web/1', '{"address":"10.0.0.1","port":1,"tags":["b"]}', ['instances', 'definitions']],
    ['nodes/host-a', '10.0.0.1', ['nodes']],
    ['nodes/host-a', '{"address":"10.0.0.1"}', []],
    ['nodes/host-a', '10.0.0.2', ['nodes']],
    ['services/web/1', undefined, ['instances', 'definitions']],
    ['nodes/host-a', undefined, ['nodes']],
  ];
  for (const [index, [path, value, wakes]] of cases.entries()) {
    const modRevision = 10 + index;
    const kv = KeyValue.create({ key: key(path), value: Buffer.from(value ?? ''), modRevision });
    catalog.apply(layout, [Event.create({ type: value === undefined ? 1 : 0, kv })], modRevision);
    t.deepEqual(woken.splice(0).sort(), [...wakes].sort(), `${path} ${value}`);
    for (const part of wakes) t.is(catalog.changes.ofPart(part), modRevision);
  }
  catalog.load(layout, [], 30);
  t.is(catalog.changes.ofPart('nodes'), 30, 'a deletion may have been missed');
  catalog.load(layout, [], 3);
  t.is(catalog.changes.ofPart('nodes'), 3, 'the store was wiped');
});
