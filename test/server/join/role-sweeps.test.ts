// The size of a joined host's role while its service names turn over, on a real node with a simulated clock.

import test from 'ava';
import { agentUser, joinedHostAccess, rootAccess } from '../../../access/etcd-roles/wanted-access.ts';
import { permissionsIn, sparePermissions } from '../../../access/identity/unused-permissions.ts';
import { JoinStore } from '../../../access/join/join-store.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { hostRecords } from '../../../registry/records/access/join-records.ts';
import { instancePrefix } from '../../../registry/records/layouts/instance-slot.ts';
import { grantServices } from '../../../server/join/host-role.ts';
import { lookAfterMs, RoleSweeps } from '../../../server/join/role-sweeps.ts';
import { TestNode } from '../../harness/test-node.ts';

const jobs = (first: number, count: number): string[] => Array.from({ length: count }, (_, i) => `job-${first + i}`);

/** The host `a` has a token for `job-*`. */
async function joinedHost(record = {}) {
  const { clock, node, service } = await TestNode.open({ clientCertAuth: true });
  const call = () => outgoingCall({ peer: 'test', certificateName: 'root' });
  const store = new JoinStore(service, call);
  const done = <T>(work: T | Promise<T>): Promise<T> => clock.outcome(Promise.resolve(work));
  const write = (key: string, value = '') =>
    service.put(m.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }), call());
  await done(store.grant(rootAccess));
  await done(service.authEnable(m.AuthEnableRequest.create(), call()));
  await done(write(hostRecords.key('a'), JSON.stringify({ key: 'k', tokenId: 't', services: ['job-*'], ...record })));
  const environment = { clock, log: silentLogger, random: seededRandom(1) };
  const parts = { ...environment, node, store, foreignPrefixes: [], onLargeRole: (name) => sweeps.note(name) };
  const sweeps: RoleSweeps = new RoleSweeps(parts);
  return {
    clock,
    store,
    write,
    entries: () => node.raft.log.appliedIndex,
    ask: (services: string[], guarded?: string[]) =>
      done(grantServices(parts, { node: 'a', key: 'k', from: '', services, guarded })),
    grant: (names: string[]) => done(store.grant(joinedHostAccess('a', names, { kv: false, foreignPrefixes: [] }))),
    run: (names: string[]) => done(Promise.all(names.map((name) => write(`${instancePrefix(name, 'a')}1`)))),
    permissions: async () => (await done(store.permissionsOf(agentUser('a'))))!,
    async names() {
      return permissionsIn(await this.permissions(), 'a').map(({ name }) => name);
    },
  };
}

test('a role gives back the rights to the names that its host no longer uses, for intentions too', async (t) => {
  const host = await joinedHost();
  await host.ask(['job-live'], undefined);
  await host.ask([], ['job-live']);
  await host.run(['job-live']);
  await host.clock.outcome(host.write('/rollcall/guard/callers/job-live/a'));
  const atFirst = await host.permissions();

  for (let day = 0; day < 3; day++) {
    await host.ask(jobs(day * 20, 20));
    await host.ask([], jobs(day * 20, 20));
    await host.clock.runFor(lookAfterMs * 1.5);
    t.is((await host.names()).length, 42, 'the host may not have written yet');
    await host.clock.runFor(lookAfterMs);
    t.deepEqual(await host.permissions(), atFirst);
  }
});

test('what an operator has granted stays, and so does the right to a service with a held instance', async (t) => {
  const host = await joinedHost({ granted: { services: ['job-granted'], kv: false } });
  await host.grant(['db', 'job-granted', 'job-held', ...jobs(0, sparePermissions + 1)]);
  await host.clock.outcome(host.write('/rollcall/registry/held/job-held/a~1'));

  await host.ask(['job-held']);
  await host.clock.runFor(lookAfterMs * 2.5);

  t.deepEqual(await host.names(), ['db', 'job-granted', 'job-held']);
});

test('an instance that is written just before its right goes keeps that right', async (t) => {
  const host = await joinedHost();
  await host.ask(jobs(0, 20));
  await host.ask(['job-0']);
  const revoke = host.store.revoke.bind(host.store);
  host.store.revoke = async (...call) => {
    await host.write(`${instancePrefix('job-7', 'a')}1`);
    return revoke(...call);
  };

  await host.clock.runFor(lookAfterMs * 2.5);

  t.deepEqual(await host.names(), ['job-7']);
});

test('at the limit, a request takes back only what it needs, and is refused only if all names are in use', async (t) => {
  const host = await joinedHost();
  await host.grant(jobs(0, 1_200));
  await host.run(jobs(0, 1_198));

  const before = host.entries();
  t.deepEqual((await host.ask(['job-new'])).refused, []);

  t.is(host.entries() - before, 2);
  t.deepEqual(
    (await host.names()).filter((name) => !jobs(0, 1_198).includes(name)),
    ['job-1199', 'job-new'],
  );
  await host.run(['job-1199', 'job-new']);
  await t.throwsAsync(host.ask(['job-more']), { message: 'a host that has joined can run at most 1200 services' });
});
