import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { storeWithin } from '../../../common/records/record-keys.ts';
import { parseJson } from '../../../common/runtime/json-in.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { hostRecords, joinTokenRecords } from '../../../registry/records/access/join-records.ts';
import { signInRecords } from '../../../registry/records/access/sign-in-records.ts';
import { declareRecord } from '../../../registry/records/declaration.ts';
import { intentionRecords } from '../../../registry/records/intentions/intention.ts';
import { kvRecords, sessionRecords } from '../../../registry/records/kv/kv-records.ts';
import { untilDeleted } from '../../../registry/records/lifetimes.ts';
import { recordKinds } from '../../../registry/records/record-kinds.ts';
import { rulesRecords } from '../../../registry/records/routing/service-rules.ts';
import { syncStatusRecords } from '../../../registry/records/sync/sync-records.ts';
import fc from '../../harness/fast-check.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const declared = (unreadable) =>
  declareRecord({
    key: 'pets/NAME',
    description: 'a pet',
    writers: ['operator'],
    lifetime: untilDeleted,
    schema: v.object({
      legs: v.optional(v.number('legs must be a number'), 4),
      tags: field.optionalList(field.text, 2),
    }),
    unreadable,
  });
const pets = declared('absent');

function cluster() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  return { clock, etcd, store: storeWithin(etcd.service, 1_000) };
}

test('a declaration gives the keys of its kind, also in another registry', (t) => {
  t.deepEqual([pets.prefix, pets.rest, pets.area], ['/rollcall/pets/', 'NAME', '/rollcall/pets/']);
  t.is(pets.nameOf(Buffer.from(pets.key('rex'))), 'rex');
  t.deepEqual(
    ['/a/', '/b/', undefined].map((root) => pets.under(root).key('rex')),
    ['/a/pets/rex', '/b/pets/rex', '/rollcall/pets/rex'],
  );
  t.is(kvRecords.under('/a/'), kvRecords);
  t.is(syncStatusRecords.key('prod.sync'), '/rollcall/registry/syncs/prod.sync/status');
});

test('the functions of a declaration work as callbacks', (t) => {
  const { format, key, nameOf, parse, read } = pets;
  t.is(nameOf(key('rex')), 'rex');
  t.is(parse(format({ legs: 3 })).legs, 3);
  t.deepEqual(read('{"legs":"x"}'), { problem: 'legs must be a number' });
});

test('an unreadable value is absent, empty or an error, as its declaration says', async (t) => {
  const { etcd, store } = cluster();
  etcd.putAll([
    [pets.key('bad'), '{"legs":"x"}'],
    [pets.key('hen'), '{"legs":2}'],
  ]);
  t.deepEqual(await pets.values(store), [{ legs: 2 }]);
  t.is(await pets.get(store, 'bad'), undefined);
  t.deepEqual(await declared('empty').values(store), [{ legs: 4 }, { legs: 2 }]);
  const refusal = { name: 'UnreadableRecord', message: 'legs must be a number' };
  await t.throwsAsync(declared('error').get(store, 'bad'), refusal);
  await t.throwsAsync(declared('error').list(store), refusal);
  await t.throwsAsync(
    declared('error').update(store, 'bad', () => ({ legs: 1 })),
    refusal,
  );
  t.is(await declared('error').get(store, 'missing'), undefined);
  t.is(etcd.values[pets.key('bad')], '{"legs":"x"}');
});

test('a list has all pages, and can be limited to some names', async (t) => {
  const { etcd, store } = cluster();
  etcd.putAll(['a1', 'a2', 'a3', 'b1'].map((name) => [pets.key(name), '{}']));
  const names = async (options) => (await pets.list(store, options)).map(({ name }) => name).join();
  t.deepEqual(
    [await names({ pageKeys: 1 }), await names({ below: 'a' }), await names({ limit: 2 })],
    ['a1,a2,a3,b1', 'a1,a2,a3', 'a1,a2'],
  );
  t.deepEqual([...(await pets.revisions(store, { below: 'b' }))], [['b1', etcd.revision]]);
});

test('a follower has the readable records, through puts and deletions', async (t) => {
  const { clock, etcd, store } = cluster();
  await pets.put(store, 'hen', { legs: 2 });
  const followed = pets.follow({ clock, random: seededRandom(1), service: etcd.service }, ({ record }) => record.legs);
  await clock.runFor(100);
  await pets.put(store, 'rex', { legs: 4 });
  etcd.put(pets.key('hen'), 'damaged');
  await clock.runFor(100);
  t.deepEqual([...followed.values], [['rex', 4]]);
  t.deepEqual([await pets.delete(store, 'rex'), await pets.delete(store, 'rex')], [true, false]);
  await clock.runFor(100);
  t.is(followed.values.size, 0);
  followed.close();
});

test('an update keeps the fields of later releases, and deletes a record that has none left', async (t) => {
  const { etcd, store } = cluster();
  etcd.put(pets.key('rex'), '{"later":{"a":1},"legs":4,"tags":["x"]}');
  const { after, before } = await pets.update(store, 'rex', () => ({ legs: 3, tags: undefined }));
  t.deepEqual([before, after], [{ legs: 4, tags: ['x'] }, { legs: 3 }]);
  t.is(etcd.values[pets.key('rex')], '{"later":{"a":1},"legs":3}');
  await pets.put(store, 'hen', { legs: 2 });
  await pets.update(store, 'hen', () => ({ legs: undefined }));
  t.false(pets.key('hen') in etcd.values);
});

test('an update writes nothing that is the same, or that nobody could read', async (t) => {
  const { etcd, store } = cluster();
  const revision = etcd.put(pets.key('rex'), '{"legs":4}');
  await pets.update(store, 'rex', () => ({ legs: 4 }));
  await pets.update(store, 'rex', () => undefined);
  await t.throwsAsync(
    pets.update(store, 'rex', () => ({ legs: 'many' })),
    { name: 'InvalidUpdate' },
  );
  t.is(etcd.revision, revision);
  await pets.update(store, 'rex', () => ({ legs: 4 }), { isAlwaysWritten: true });
  t.is(etcd.revision, revision + 1);
});

test('an update starts again after a conflict, as often as its limit allows', async (t) => {
  const { etcd, store } = cluster();
  const racing = (races) => (stored) => {
    if (races-- > 0) etcd.put(pets.key('rex'), `{"legs":${10 + races}}`);
    return { legs: (stored?.record.legs ?? 0) + 100 };
  };
  t.is((await pets.update(store, 'rex', racing(4))).after.legs, 110);
  await t.throwsAsync(pets.update(store, 'rex', racing(5)), { message: 'others keep changing /rollcall/pets/rex' });
  t.is(etcd.values[pets.key('rex')], '{"legs":10}');
});

test('fields are cut to their limits, and keep names that objects inherit', (t) => {
  t.deepEqual(pets.parse(JSON.stringify({ tags: ['a'.repeat(300), 7, 'c'] })).tags, ['a'.repeat(255), '']);
  const text = '{"constructor":1,"__proto__":2,"wrong":"x"}';
  t.deepEqual(Object.entries(parseJson(field.dictionary(v.number()), text)), [
    ['constructor', 1],
    ['__proto__', 2],
  ]);
  t.is(JSON.stringify(parseJson(field.extensible({ wrong: field.count }), text)), text.replace('"x"', '0'));
});

test('a damaged credential grants nothing, and a damaged host keeps its name', (t) => {
  for (const damage of [{ revokedMs: 'yesterday' }, { expiresMs: null }, { usesMax: '1' }, { kind: 'root' }])
    t.is(joinTokenRecords.parse(JSON.stringify({ kind: 'host', digest: 'd', ...damage })), undefined);
  t.is(signInRecords.parse('{"kind":"limited link","name":"a","expiresMs":9,"roles":"viewer"}'), undefined);
  t.like(hostRecords.parse('{"key":7,"services":"*","kv":"yes"}'), { key: '', services: [], kv: false });
  t.throws(() => intentionRecords.parse('{"mode":"enforce","callers":"all"}'), { name: 'UnreadableRecord' });
});

test('no value makes a reader throw, and a kind that is empty when unreadable always has a record', async (t) => {
  const names = [
    'name',
    'node',
    'kind',
    'service',
    'entries',
    'uses',
    'mode',
    'urls',
    'split',
    'seen',
    'remotes',
    'at',
  ];
  const values = fc.oneof(
    fc.json(),
    fc.dictionary(fc.constantFrom(...names), fc.jsonValue()).map(JSON.stringify),
    fc.string(),
  );
  await fc.assert(
    fc.property(values, (value) => {
      for (const kind of recordKinds) {
        const parsed = kind.read(Buffer.from(value), 'a/b');
        if (kind !== rulesRecords && kind !== intentionRecords && kind !== sessionRecords) kind.parse(value, 'a/b');
        if ('problem' in parsed) t.is(typeof parsed.problem, 'string');
      }
    }),
  );
});

test('every declaration is among the kinds, and no two have the same key', (t) => {
  const directory = join(import.meta.dirname, '../../../registry/records');
  const texts = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => readFileSync(join(directory, name), 'utf8'));
  t.is(texts.join().match(/= declare(Record|Key)\(/g).length, recordKinds.length);
  t.is(new Set(recordKinds.map(({ prefix }) => prefix)).size, recordKinds.length);
});
