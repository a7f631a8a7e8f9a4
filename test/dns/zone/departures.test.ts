import test from 'ava';
import { accessOf } from '../../../access/acl/access.ts';
import { Rights } from '../../../access/acl/rights.ts';
import { TestZone } from '../harness/zone-view.ts';

const [noError, noName] = [0, 3];
const key = '/rollcall/services/db/a';
const primary = { address: '10.0.0.1', port: 5432, tags: ['primary'] };

function rcodesOf(zone: TestZone, names: readonly string[]) {
  return names.map((name) => {
    const { answer, rcode } = zone.ask(name, 'SRV');
    return answer.length > 0 ? 'answered' : rcode;
  });
}

test('a name that has lost its last instance is empty for one or two periods, and then unknown', (t) => {
  const zone = new TestZone({ registry: { [key]: primary } });
  const names = ['db.service', '_db._tcp.service', 'primary.db.service', 'other.db.service', 'a.db.instance'];

  zone.delete(key);
  zone.catalog.departures.endPeriod();

  t.deepEqual(rcodesOf(zone, names), [noError, noError, noError, noName, noName]);
  zone.catalog.departures.endPeriod();
  t.deepEqual(rcodesOf(zone, names), Array(5).fill(noName));
});

test('a tag that its last instance has given up is empty too', (t) => {
  const zone = new TestZone({ registry: { [key]: primary } });

  zone.put(key, { ...primary, tags: [] });

  t.deepEqual(rcodesOf(zone, ['primary.db.service', 'db.service']), [noError, 'answered']);
});

test('a client does not learn that a service has left which it could not see', (t) => {
  const zone = new TestZone({ registry: { [key]: primary } });
  zone.rights = { current: () => accessOf({ mode: 'enforce', rules: new Rights([]) }) };

  zone.delete(key);

  t.deepEqual(rcodesOf(zone, ['db.service']), [noName]);
});

test('a named port is empty after its last instance, whichever instances have left before', (t) => {
  const other = '/rollcall/services/db/b';
  const zone = new TestZone({
    registry: { [key]: primary, [other]: { ...primary, ports: [{ name: 'admin', port: 9 }] } },
  });

  zone.delete(key);
  zone.delete(other);

  t.deepEqual(rcodesOf(zone, ['db.service.admin.port', 'db.service.other.port']), [noError, noName]);
});
