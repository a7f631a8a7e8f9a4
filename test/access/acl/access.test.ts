// What each mode makes of rules, and of a credential that nobody knows.

import test from 'ava';
import { type AccessFacts, accessOf } from '../../../access/acl/access.ts';
import { Rights, toRead, toWrite } from '../../../access/acl/rights.ts';
import { rule } from './records.ts';

const grant = (text: string, ...datacenters: string[]) => ({ ...rule(text), from: '', datacenters });
const web = new Rights([grant('read service web')]);
const needs = { web: toRead('service', 'web'), db: toRead('service', 'db'), acl: toWrite('acl') };

const cases: [AccessFacts['mode'], Rights | undefined, allowed: string][] = [
  ['off', undefined, 'web,db,acl'],
  ['log-only', web, 'web,db'],
  ['log-only', undefined, 'web,db'],
  ['enforce', web, 'web'],
  ['enforce', undefined, ''],
  ['unread', web, ''],
];
for (const [mode, rules, allowed] of cases) {
  test(`in the mode ${mode}, ${rules ? 'a reader of web' : 'a stranger'} gets [${allowed}], however a door asks`, (t) => {
    const { isRefused, lack, may, sees } = accessOf({ mode, rules });
    for (const ask of [may, sees, (need) => lack(need) === undefined]) {
      t.is(
        Object.entries(needs)
          .flatMap(([name, need]) => (ask(need) ? name : []))
          .join(),
        allowed,
      );
    }
    t.is(isRefused, allowed === '');
  });
}

test('a rule for another datacenter decides only there, and still changes the digest', (t) => {
  const everywhere = [grant('read service *'), grant('read node *')];
  const rights = new Rights([...everywhere, grant('deny service db', 'DC2')], 'dc1');
  const places = [undefined, 'dc1', 'dc2', 'dc3'];
  t.deepEqual(
    places.map((place) => rights.decide(toRead('service', 'db', place)).isAllowed),
    [true, true, false, true],
  );
  t.deepEqual(
    places.map((place) => rights.showsAll(place)),
    [true, true, false, true],
  );
  t.not(rights.digest, new Rights(everywhere, 'dc1').digest);
});
