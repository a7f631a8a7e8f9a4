// The rules of links and sessions, in simulated time.

import test from 'ava';
import { SignIns, sessionsOfUserMax, signInsMax } from '../../../access/login/sign-ins.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { signInRecords } from '../../../registry/records/access/sign-in-records.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const link = { kind: 'link', name: 'anna', mayWrite: false, ttlMs: 60_000 } as const;
const sessionOf = (name: string) => ({ ...link, kind: 'session', user: { name, passwordMark: '' } }) as const;

function open() {
  const [clock, etcd] = [new SimulatedClock(), new ModelEtcd()];
  return {
    clock,
    etcd,
    store: new SignIns({ service: etcd.service, call: outgoingCall, clock, random: seededRandom(1) }),
  };
}

test('of two browsers that use one link at once, one gets a session', async (t) => {
  const { store } = open();
  const found = await store.find(await store.add(link));
  const secrets = await Promise.all([1, 2].map(() => store.add({ ...link, kind: 'session' }, { link: found })));
  t.is(secrets.filter(Boolean).length, 1);
  t.deepEqual(
    (await store.list()).map(({ kind }) => kind),
    ['session'],
  );
});

test('a sign-in ends at its own time although its lease lives, and the cluster has no secret', async (t) => {
  const { clock, etcd, store } = open();
  const secret = await store.add(link);
  await clock.runFor(59_000);
  t.like(await store.find(secret), { name: 'anna' });
  await clock.runFor(1_000);
  t.is(await store.find(secret), undefined);
  t.is(etcd.rows.size, 1);
  t.false(JSON.stringify(etcd.values).includes(secret));
});

test('a user who signs in again and again ends only his own oldest sessions', async (t) => {
  const { store } = open();
  const [other, first, second] = [
    await store.add(sessionOf('anna')),
    await store.add(sessionOf('ben')),
    await store.add(sessionOf('ben')),
  ];
  for (let count = 1; count < sessionsOfUserMax; count++) await store.add(sessionOf('ben'));
  const found = await Promise.all([other, first, second].map((secret) => store.find(secret)));
  t.deepEqual(found.map(Boolean), [true, false, true]);
});

test('leaked links are refused, but a link can still be used, and a user can sign in', async (t) => {
  const { clock, etcd, store } = open();
  const found = await store.find(await store.add(link));
  const value = JSON.stringify({ ...link, expiresMs: clock.wallMs() + 1_000 });
  for (let at = 1; at < signInsMax; at++) etcd.put(signInRecords.key(at), value);
  etcd.put(`${signInRecords.prefix}broken`, '{');
  await t.throwsAsync(store.add(link), { message: /rollcall dashboard revoke/ });
  t.truthy(await store.add({ ...link, kind: 'session' }, { link: found }));
  t.truthy(await store.add(sessionOf('ben')));
  t.is(store.limit(() => signInsMax).largestHolder(), `links, for ${link.name}`);
});
