import test from 'ava';
import { Event, KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import type { Selection } from '../../../registry/catalog/selection.ts';
import type { UnreadableEntry } from '../../../registry/catalog/stored-entries.ts';
import { skydnsLayout } from '../../../registry/records/layouts/foreign-layouts.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { instanceLabel } from '../../../registry/records/names/dns-label.ts';

function keyValue(key: string | Buffer, value: string, modRevision = 1): KeyValue {
  return KeyValue.create({ key: Buffer.from(key), value: Buffer.from(value), modRevision });
}

function put(key: string | Buffer, value: string, modRevision = 1): Event {
  return Event.create({ type: 0, kv: keyValue(key, value, modRevision) });
}

function deletion(key: string | Buffer, modRevision = 1): Event {
  return Event.create({ type: 1, kv: keyValue(key, '', modRevision) });
}

const layout = rollcallLayout();
const web = (id: string) => `/rollcall/services/web/${id}`;

function catalogOf(entries: readonly KeyValue[]): { catalog: Catalog; unreadable: UnreadableEntry[] } {
  const unreadable: UnreadableEntry[] = [];
  const catalog = new Catalog([layout], { onUnreadable: (entry) => unreadable.push(entry) });
  catalog.load(layout, entries, 10);
  return { catalog, unreadable };
}

const instances = (selection: Selection | undefined) =>
  selection && [...selection.members()].map(({ instance }) => instance);
const idsIn = (selection: Selection | undefined) => instances(selection)?.map(({ id }) => id);
const ids = (catalog: Catalog, service = 'web') => idsIn(catalog.service(service)?.whole());

test('instances are found by service, tag, transport and id, passing ones apart', (t) => {
  const { catalog } = catalogOf([
    keyValue(web('a'), '{"address":"10.0.0.1","port":1,"tags":["V1.0","x"]}'),
    keyValue(web('b'), '{"address":"10.0.0.2","port":1,"tags":["x","x"],"status":"critical","protocol":"udp"}'),
    keyValue('/rollcall/services/Api_Gw/1', '10.0.0.3:80'),
    keyValue('/rollcall/nodes/Host-A', '10.0.0.9'),
  ]);
  const service = catalog.service('web');
  t.deepEqual(ids(catalog), ['a', 'b']);
  t.deepEqual(
    service?.whole().serving.map(({ instance }) => instance.id),
    ['a'],
  );
  t.deepEqual(idsIn(service?.byTag('v1-0')), ['a']);
  t.deepEqual(idsIn(service?.byTag('x')), ['a', 'b']);
  t.deepEqual(idsIn(service?.byTransport('udp')), ['b']);
  t.deepEqual(service?.byId('b').serving, []);
  t.is(service?.byId('nix').size, 0);
  t.is(catalog.service('api_gw')?.name, 'Api_Gw');
  t.is(catalog.node('host-a')?.address, '10.0.0.9');
});

test('a change moves only the versions it touches', (t) => {
  const { catalog } = catalogOf([
    keyValue(web('a'), '10.0.0.1:1'),
    keyValue(web('b'), '10.0.0.2:1'),
    keyValue('/rollcall/services/api/1', '10.0.0.3:80'),
  ]);
  const [webEntry, apiEntry] = [catalog.service('web')!, catalog.service('api')!];
  const before = { web: webEntry.version, api: apiEntry.version, all: catalog.version };
  catalog.apply(layout, [put(web('a'), '10.0.0.11:1')], 11);
  t.deepEqual(
    instances(webEntry.whole())
      ?.map(({ address }) => address)
      .toSorted(),
    ['10.0.0.11', '10.0.0.2'],
  );
  t.true(webEntry.version > before.web && catalog.version > before.all);
  t.is(apiEntry.version, before.api);
  t.is(catalog.revision, 11);
});

test('a service disappears with its last instance, and cached groups of it become outdated', (t) => {
  const { catalog } = catalogOf([keyValue(web('a'), '10.0.0.1:1')]);
  const entry = catalog.service('web')!;
  const version = entry.version;
  catalog.apply(layout, [deletion(web('a')), deletion(web('never-there'))], 11);
  t.is(catalog.service('web'), undefined);
  t.true(entry.version > version);
});

test('an unreadable value is reported once per write and does not affect other instances', (t) => {
  const { catalog, unreadable } = catalogOf([keyValue(web('a'), '10.0.0.1:1'), keyValue(web('bad'), '{', 7)]);
  t.deepEqual(ids(catalog), ['a']);
  t.is(unreadable.length, 1);
  t.like(unreadable[0], { key: web('bad'), modRevision: 7 });
  catalog.load(layout, [keyValue(web('a'), '10.0.0.1:1'), keyValue(web('bad'), '{', 7)], 12);
  t.is(unreadable.length, 1);
  catalog.apply(layout, [put(web('bad'), '[', 13)], 13);
  t.is(unreadable.length, 2);
  t.is(catalog.unreadableCount, 1);
  catalog.apply(layout, [put(web('bad'), '10.0.0.2:1', 14)], 14);
  t.is(catalog.unreadableCount, 0);
  t.deepEqual(ids(catalog), ['a', 'bad']);
  catalog.apply(layout, [put(web('a'), '', 15)], 15);
  t.deepEqual(
    [...catalog.unreadable()].map(({ key }) => key),
    [web('a')],
  );
  t.deepEqual(ids(catalog), ['bad']);
});

test('a load replaces only the instances of its own layout', (t) => {
  const skydns = skydnsLayout('/skydns/local/');
  const catalog = new Catalog([layout, skydns]);
  t.false(catalog.complete);
  catalog.load(layout, [keyValue(web('a'), '10.0.0.1:1'), keyValue('/rollcall/nodes/n', '10.0.0.9')], 10);
  t.false(catalog.complete);
  catalog.load(skydns, [keyValue('/skydns/local/web/1', '{"host":"10.0.0.2","port":1}')], 10);
  t.true(catalog.complete);
  t.deepEqual(ids(catalog), ['a', '1']);
  catalog.load(layout, [keyValue(web('b'), '10.0.0.3:1')], 3);
  t.deepEqual(ids(catalog), ['1', 'b']);
  t.is(catalog.node('n'), undefined);
  t.is(catalog.revision, 3);
});

test('keys that are no UTF-8 are kept apart', (t) => {
  const key = (octet: number) => Buffer.concat([Buffer.from(web('')), Buffer.of(octet)]);
  const { catalog } = catalogOf([keyValue(key(0xfe), '10.0.0.1:1'), keyValue(key(0xff), '10.0.0.2:1')]);
  t.is(ids(catalog)?.length, 2);
  catalog.apply(layout, [deletion(key(0xff))], 11);
  t.deepEqual(
    instances(catalog.service('web')?.whole())?.map(({ address }) => address),
    ['10.0.0.1'],
  );
});

test('two nodes with the same label do not replace each other', (t) => {
  const { catalog } = catalogOf([keyValue('/rollcall/nodes/A', '10.0.0.1'), keyValue('/rollcall/nodes/a', '10.0.0.2')]);
  catalog.apply(layout, [deletion('/rollcall/nodes/A')], 11);
  t.is(catalog.node('a')?.address, '10.0.0.2');
});

test('a label that two services share leads to the same one, in whichever order they arrive', (t) => {
  const entryOf = (service) =>
    keyValue(`/rollcall/services/${service}/1`, JSON.stringify({ service, address: '10.0.0.1', port: 1 }));
  for (const names of [
    ['a+b', 'a.b'],
    ['a-b', 'a+b'],
  ]) {
    for (const order of [names, names.toReversed()]) {
      const { serving } = catalogOf(order.map(entryOf)).catalog.service('a-b').named('a-b').whole();
      t.deepEqual(
        serving.map(({ instance }) => instance.service),
        [names[0]],
      );
    }
  }
});

test('once requested, groups follow every change, and each has its own version', (t) => {
  const value = (port: number, ...tags: string[]) => JSON.stringify({ address: '10.0.0.1', port, tags });
  const { catalog } = catalogOf([keyValue(web('a'), value(1, 'blue')), keyValue(web('b'), value(2, 'green'))]);
  const service = catalog.service('web')!;
  const [blue, green] = [service.byTag('blue'), service.byTag('green')];
  const before = { blue: blue.version, green: green.version };
  catalog.apply(layout, [put(web('a'), value(3, 'blue', 'new'))], 11);
  t.true(blue.version > before.blue);
  t.is(green.version, before.green);
  t.is(blue.serving[0]?.instance.port, 3);
  t.deepEqual(idsIn(service.byTag('new')), ['a']);
  catalog.apply(layout, [put(web('a'), value(3, 'green'))], 12);
  t.is(service.byTag('blue').size, 0);
  t.is(blue.size, 0);
  t.deepEqual(idsIn(service.byTag('green'))?.toSorted(), ['a', 'b']);
  catalog.apply(layout, [deletion(web('a'))], 13);
  t.deepEqual(idsIn(service.byTag('green')), ['b']);
  t.deepEqual(idsIn(service.byId('a')), []);
});

test('an id that several nodes use leads to all of them, and the label of each to one', (t) => {
  const value = (port: number) => JSON.stringify({ localId: 'api', address: '10.0.0.1', port });
  const { catalog } = catalogOf([keyValue(web('n1~api'), value(1)), keyValue(web('n2~api'), value(2))]);
  const service = catalog.service('web')!;
  const ports = (label: string) => instances(service.byId(label))?.map(({ port }) => port);
  t.deepEqual(ports('api'), [1, 2]);
  for (const { instance } of service.whole().members()) t.deepEqual(ports(instanceLabel(instance)), [instance.port]);
  const { version } = service.byId('api');
  catalog.apply(layout, [put(web('n3~api'), value(3)), deletion(web('n1~api'))], 11);
  t.deepEqual(ports('api'), [2, 3]);
  t.true(service.byId('api').version > version);
  catalog.apply(layout, [put(web('api'), '10.0.0.1:4')], 12);
  t.deepEqual(ports('api'), [4]);
  catalog.apply(layout, [deletion(web('api')), deletion(web('n2~api')), deletion(web('n3~api'))], 13);
  t.deepEqual(ports('api'), []);
});

test('a tag with dots is found as it was written and as one label, and makes the names above it exist', (t) => {
  const tags = ['V1.2', 'eu west.a', 'x..y', 'a.b.c.d.e.f.g.h.i'];
  const { catalog } = catalogOf([keyValue(web('a'), JSON.stringify({ address: '10.0.0.1', port: 1, tags }))]);
  const service = catalog.service('web')!;
  for (const name of ['v1.2', 'v1-2', 'eu-west.a', 'eu-west-a', 'x-y', 'a-b-c-d-e-f-g-h-i']) {
    t.is(service.byTag(name).size, 1, name);
  }
  for (const name of ['2', 'x..y', 'a.b.c.d.e.f.g.h.i', 'v1']) t.is(service.byTag(name).size, 0, name);
  t.is(service.byTag('.2').size, 1);
  t.is(service.byTag('.a').size, 1);
  t.is(service.byTag('.1.2').size, 0);
});

test('host names that stand for addresses are listed as long as a record has them', (t) => {
  const { catalog } = catalogOf([keyValue(web('a'), 'DB.example.com:1'), keyValue(web('b'), 'db.example.com:2')]);
  const version = catalog.hostNames.version;
  catalog.apply(layout, [put('/rollcall/nodes/n', '{"address":"db.example.com"}'), put(web('a'), '10.0.0.1:1')], 11);
  t.deepEqual([...catalog.hostNames], ['db.example.com']);
  t.is(catalog.hostNames.version, version);
  catalog.apply(layout, [deletion(web('b')), deletion('/rollcall/nodes/n')], 12);
  t.deepEqual([...catalog.hostNames], []);
  t.true(catalog.hostNames.version > version);
});

test('a service has the revision that touched it last, also when an instance or the whole service is gone', (t) => {
  const { catalog } = catalogOf([
    keyValue(web('a'), '10.0.0.1:1', 3),
    keyValue(web('b'), '10.0.0.2:1', 7),
    keyValue('/rollcall/services/api/1', '10.0.0.3:80', 5),
  ]);
  const revisions = () => ['web', 'api', 'none'].map((label) => catalog.serviceRevision(label));
  t.deepEqual(revisions(), [10, 10, 10], 'an instance may have been deleted just before the snapshot');
  catalog.apply(layout, [deletion(web('b'), 11)], 11);
  t.deepEqual(revisions(), [11, 10, 10]);
  catalog.apply(layout, [deletion(web('a'), 12)], 12);
  t.deepEqual(revisions(), [12, 10, 10]);
  catalog.apply(layout, [put('/rollcall/services/api/1', 'nonsense', 13)], 13);
  t.deepEqual(revisions(), [12, 13, 10]);
  catalog.apply(layout, [put(web('a'), '10.0.0.1:1', 14)], 14);
  t.deepEqual(revisions(), [14, 13, 10]);
});

test('the health of its instances does not change the definition of a service', (t) => {
  const { catalog } = catalogOf([keyValue(web('a'), '10.0.0.1:1', 3)]);
  const change = (value: string, revision: number): readonly number[] => {
    catalog.apply(layout, [put(web('a'), value, revision)], revision);
    return [catalog.serviceRevision('web'), catalog.definitionRevision('web')];
  };
  t.deepEqual(change('{"address":"10.0.0.1","port":1,"status":"critical"}', 11), [11, 10]);
  t.deepEqual(change('{"address":"10.0.0.1","port":2}', 12), [12, 12]);
  catalog.apply(layout, [deletion(web('a'), 13)], 13);
  t.is(catalog.definitionRevision('web'), 13);
  t.is(catalog.definitionRevision('none'), 10);
});

test('a node that moves touches the services on it, and one whose checks change does not', (t) => {
  const { catalog } = catalogOf([
    keyValue('/rollcall/nodes/n', '{"address":"10.0.0.1"}', 1),
    keyValue(web('a'), '{"address":"10.0.0.5","port":1,"node":"N"}', 3),
    keyValue('/rollcall/services/api/1', '{"address":"10.0.0.6","port":1,"node":"other"}', 3),
  ]);
  const change = (value: string, revision: number): readonly number[] => {
    catalog.apply(layout, [put('/rollcall/nodes/n', value, revision)], revision);
    return [catalog.serviceRevision('web'), catalog.definitionRevision('web'), catalog.serviceRevision('api')];
  };
  const checks = [{ id: 'disk', status: 'critical', output: '' }];
  t.deepEqual(change(JSON.stringify({ address: '10.0.0.1', checks }), 11), [10, 10, 10]);
  t.deepEqual(change('{"address":"10.0.0.2"}', 12), [12, 12, 10]);
  t.deepEqual(change('{"address":"10.0.0.2","meta":{"a":"b"}}', 13), [13, 13, 10]);
});

test('reading the store again finds deletions that were missed, and the revisions of a wiped store', (t) => {
  const { catalog } = catalogOf([keyValue(web('a'), '10.0.0.1:1', 3), keyValue(web('b'), '10.0.0.2:1', 7)]);
  catalog.load(layout, [keyValue(web('b'), '10.0.0.2:1', 7)], 20);
  t.is(catalog.serviceRevision('web'), 20);
  catalog.load(layout, [keyValue(web('b'), '10.0.0.2:1', 2)], 4);
  t.is(catalog.serviceRevision('web'), 4);
  t.is(catalog.serviceRevision('none'), 4);
});

test('a batch of changes calls the subscribers of the services that it touches once, after it was applied', (t) => {
  const { catalog } = catalogOf([keyValue(web('a'), '10.0.0.1:1')]);
  const calls: string[] = [];
  const stop = catalog.changes.subscribe('web', () => calls.push(`web ${catalog.service('web')?.size ?? 0}`));
  catalog.changes.subscribe('api', () => calls.push(`api ${catalog.service('api')?.size ?? 0}`));
  catalog.apply(layout, [put(web('b'), '10.0.0.2:1'), put(web('c'), '10.0.0.3:1')], 11);
  catalog.apply(layout, [put('/rollcall/services/api/1', '10.0.0.3:80')], 12);
  catalog.apply(layout, [put('/rollcall/nodes/n', '10.0.0.3'), deletion('/rollcall/services/other/1')], 13);
  t.deepEqual(calls, ['web 3', 'api 1']);
  stop();
  catalog.apply(layout, [deletion(web('a')), deletion('/rollcall/services/api/1')], 14);
  t.deepEqual(calls, ['web 3', 'api 1', 'api 0']);
});

test('once nodes are shown with instances, a node that goes or comes changes its services', (t) => {
  const node = '/rollcall/nodes/n';
  const { catalog } = catalogOf([
    keyValue(node, '10.0.0.1'),
    keyValue(web('a'), '{"address":"10.0.0.5","node":"n"}', 3),
  ]);
  catalog.node('n');
  catalog.apply(layout, [deletion(node, 11)], 11);
  t.is(catalog.serviceRevision('web'), 11);
  catalog.apply(layout, [put(node, '10.0.0.1', 12)], 12);
  t.is(catalog.serviceRevision('web'), 12);
});
