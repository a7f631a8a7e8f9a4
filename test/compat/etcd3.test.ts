// The npm package `etcd3` (the client for TypeScript programs) over the network: each of its
// features with a core node, and everything that it holds while the server that it is connected to
// is killed with kill -9.

import test, { type ExecutionContext } from 'ava';
import { Etcd3 } from 'etcd3';
import { clientTargets } from '../harness/client-target.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';

const hostsOf = new WeakMap<Etcd3, { readonly hosts: string }>();

async function connected(t: ExecutionContext): Promise<Etcd3> {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  const hosts = `127.0.0.1:${client}`;
  const etcd = new Etcd3({ hosts });
  hostsOf.set(etcd, { hosts });
  t.teardown(() => etcd.close());
  return etcd;
}

test('puts, gets, deletes and compares', async (t) => {
  const etcd = await connected(t);
  await etcd.put('colour/sky').value('blue');
  await etcd.put('colour/grass').value('green');
  t.is(await etcd.get('colour/sky').string(), 'blue');
  t.deepEqual(await etcd.getAll().prefix('colour/').strings(), { 'colour/sky': 'blue', 'colour/grass': 'green' });
  const result = await etcd
    .if('colour/sky', 'Value', '==', 'blue')
    .then(etcd.put('colour/sky').value('red'))
    .else(etcd.put('colour/sky').value('wrong'))
    .commit();
  t.true(result.succeeded);
  t.is(await etcd.get('colour/sky').string(), 'red');
  t.is((await etcd.delete().prefix('colour/')).deleted, '2');
  t.is(await etcd.get('colour/sky').string(), null);
});

test('authenticates as a user', async (t) => {
  const etcd = await connected(t);
  const role = await etcd.role('app').create();
  await role.grant({ permission: 'Readwrite', range: etcd.range({ prefix: 'app/' }) });
  await etcd.user('root').create('secret');
  await etcd.user('root').addRole('root');
  const user = await etcd.user('anna').create('password');
  await user.addRole('app');
  await etcd.auth.authEnable();
  const { hosts } = hostsOf.get(etcd)!;
  const anna = new Etcd3({ hosts, auth: { username: 'anna', password: 'password' } });
  t.teardown(() => anna.close());
  await anna.put('app/a').value('1');
  t.is(await anna.get('app/a').string(), '1');
  await t.throwsAsync(() => anna.put('other').value('1').exec(), { message: /permission denied/ });
  await t.throwsAsync(() => etcd.get('app/a').string(), { message: /user name is empty/ });
});

test('watches a prefix', async (t) => {
  const etcd = await connected(t);
  const watcher = await etcd.watch().prefix('w/').create();
  const seen: string[] = [];
  watcher.on('put', (kv) => seen.push(`put ${kv.key} ${kv.value}`));
  watcher.on('delete', (kv) => seen.push(`delete ${kv.key}`));
  await etcd.put('w/a').value('1');
  await etcd.put('x').value('not watched');
  await etcd.delete().key('w/a');
  await eventually(
    () => seen.join(),
    () => seen.length >= 2,
  );
  t.deepEqual(seen, ['put w/a 1', 'delete w/a']);
  await watcher.cancel();
});

test('keeps a lease alive and takes its keys away with it', async (t) => {
  const etcd = await connected(t);
  const lease = etcd.lease(5);
  await lease.put('leased').value('here');
  t.is(await etcd.get('leased').string(), 'here');
  await lease.keepaliveOnce();
  await lease.revoke();
  t.is(await etcd.get('leased').string(), null);
});

test('a lock is held by one at a time', async (t) => {
  const etcd = await connected(t);
  const first = etcd.lock('resource').ttl(10);
  await first.acquire();
  await t.throwsAsync(async () => {
    await etcd.lock('resource').ttl(10).acquire();
  });
  await first.release();
  const second = etcd.lock('resource').ttl(10);
  await t.notThrowsAsync(async () => {
    await second.acquire();
  });
  await second.release();
});

test('an election has one leader, and the next one follows', async (t) => {
  const etcd = await connected(t);
  const election = etcd.election('chair', 10);
  const first = election.campaign('anna');
  await nextEvent(first, 'elected');
  t.is(await election.leader(), 'anna');
  const second = election.campaign('bert');
  await Promise.all([nextEvent(second, 'elected'), first.resign()]);
  t.is(await election.leader(), 'bert');
  await second.resign();
});

/** The library's calls fail until it notices the loss; programs that use it retry. */
async function answers(etcd: Etcd3): Promise<boolean> {
  return etcd.get('any').then(
    () => true,
    () => false,
  );
}

for (const [title, start] of clientTargets)
  test.serial(`watch, lease, lock and leadership survive a kill of the connected server: ${title}`, async (t) => {
    t.timeout(240_000);
    const target = await start(t);
    const etcd = new Etcd3({ hosts: [...target.endpoints] });
    t.teardown(() => etcd.close());
    const seen: string[] = [];
    const watcher = await etcd.watch().prefix('w/').create();
    watcher.on('put', ({ key, value }) => seen.push(`PUT ${key} ${value}`));
    await etcd.put('w/a').value('1');
    await eventually('the first event', () => seen.length === 1);
    const lease = etcd.lease(30);
    let renewals = 0;
    lease.on('keepaliveSucceeded', () => renewals++);
    await lease.put('leased').value('here');
    const lock = etcd.lock('resource').ttl(30);
    await lock.acquire();
    const election = etcd.election('chair', 30);
    const first = await election.campaign('anna').wait();
    const lost: unknown[] = [];
    lease.on('lost', (error) => lost.push(error));
    first.on('error', (error) => lost.push(error));

    await target.interrupt();
    await eventually('etcd3 gets an answer', () => answers(etcd));
    const renewalsBefore = renewals;
    await etcd.put('w/end').value('');
    await eventually(
      () => seen.join(),
      () => seen.at(-1) === 'PUT w/end ',
    );
    t.deepEqual(seen, ['PUT w/a 1', ...target.events, 'PUT w/end ']);
    await eventually('the lease is renewed again', () => renewals > renewalsBefore);
    t.is(await etcd.get('leased').string(), 'here');
    await lease.revoke();
    t.is(await etcd.get('leased').string(), null);
    await t.throwsAsync(() => etcd.lock('resource').acquire(), { message: /Failed to acquire a lock/ });
    await lock.release();
    await t.notThrowsAsync(() => etcd.lock('resource').do(() => undefined));
    t.is(await election.leader(), 'anna');
    const observer = await election.observe();
    const next = election.campaign('bert');
    await first.resign();
    await next.wait();
    await eventually('bert leads', () => observer.leader() === 'bert');
    await observer.cancel();
    await next.resign();
    await watcher.cancel();
    t.deepEqual(lost, []);
  });
