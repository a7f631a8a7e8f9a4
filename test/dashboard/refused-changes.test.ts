import test from 'ava';
import { whyUnchangeable } from '../../dashboard/service-details.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { skydnsLayout } from '../../registry/records/layouts/foreign-layouts.ts';
import { rollcallLayout } from '../../registry/records/layouts/key-layout.ts';
import { keyValues } from '../dns/harness/zone-view.ts';

test('the dashboard says why it cannot drain an instance of another system, or put back one of a drained node', (t) => {
  const [own, skydns] = [rollcallLayout(), skydnsLayout('/skydns/')];
  const catalog = new Catalog([own, skydns]);
  const web = {
    '/rollcall/services/web/a': { address: '10.0.0.1', node: 'n' },
    '/rollcall/registry/drained-nodes/n': {},
  };
  catalog.load(own, keyValues(web), 5);
  catalog.load(skydns, keyValues({ '/skydns/api/1': { host: '10.0.0.2' } }), 5);
  t.regex(whyUnchangeable(catalog, { verb: 'drain', service: 'api', slot: '1' })!, /another system \(skydns\)/);
  t.regex(whyUnchangeable(catalog, { verb: 'resume', service: 'web', slot: 'a' })!, /rollcall node drain n --undo/);
  t.is(whyUnchangeable(catalog, { verb: 'drain', service: 'web', slot: 'a' }), undefined);
});
