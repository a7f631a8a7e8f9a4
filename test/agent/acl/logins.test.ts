// Logins and changes of ACLs on a full disk, or after a full store. login.long.test.ts has logins on real hosts.

import test from 'ava';
import { readAcls } from '../../../access/acl/acl-reads.ts';
import { HostAcls } from '../../../access/acl/host-acls.ts';
import { AclChanges } from '../../../agent/acl/acl-changes.ts';
import { AclStore } from '../../../agent/acl/acl-store.ts';
import { Logins } from '../../../agent/acl/logins.ts';
import { silentLogger } from '../../../common/log.ts';
import type { Disk } from '../../../common/runtime/disk/disk.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { aclKey } from '../../../registry/records/access/acl-records.ts';
import { ProblemList } from '../../../registry/records/nodes/problem-list.ts';
import { modeRow, tokenRow } from '../../access/acl/records.ts';
import { pemOf, rsaKey, sign } from '../../access/login/issuer.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { noNetwork } from '../../harness/no-network.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { DistantCluster } from '../publish/distant-cluster.ts';

test('a full disk refuses a login, and is a problem of the host until a login is saved', async (t) => {
  let isFull = true;
  const refuse = () => Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' }));
  const disk: Disk = { ...realDisk, makeDirectory: (path) => (isFull ? refuse() : realDisk.makeDirectory(path)) };
  const [clock, key, problems] = [new SimulatedClock(), rsaKey(), new ProblemList(undefined)];
  const { service } = new DistantCluster(clock);
  const parts = { clock, service, random: seededRandom(1), log: silentLogger, datacenter: 'dc1' };
  const reporter = { role: 'agent', node: 'a' };
  const acls = new HostAcls({ ...parts, disk, reporter, dataDir: memoryDirectory(t), readDefaults: () => ({}) });
  t.teardown(() => acls.logins.close());
  const config = { JWTValidationPubKeys: pemOf(key) };
  for (const [list, fields] of [
    ['methods', { name: 'ci', displayName: '', locality: '', tokenLifeMs: 0, config }],
    ['bindings', { method: 'ci', selector: '', bindType: 'service', bindName: 'web' }],
  ] as const) {
    const row = { key: aclKey(list, 'ci'), value: JSON.stringify({ id: 'ci', description: '', ...fields }) };
    acls.rules.table.apply(row.key, { ...row, createRevision: 1, modRevision: 1 });
  }
  const logins = new Logins({
    ...noNetwork,
    ...parts,
    acls,
    problems,
    store: new AclStore({ node: 'a', ...parts, rules: acls.rules }),
  });
  const body = { AuthMethod: 'ci', BearerToken: await sign(key, { iat: Math.floor(clock.wallMs() / 1000) }) };
  const shown = () => [...problems.bySubject.values()].flat();
  const problem = '--data-dir: cannot save logins (ENOSPC), so it refuses them';

  const refusal = await t.throwsAsync(logins.logIn(body, 'a client', ['a']));

  t.like(refusal, { status: 500, message: 'nothing was changed, because this host cannot save it: ENOSPC' });
  t.deepEqual([shown(), acls.logins.size], [[problem], 0]);

  isFull = false;
  await t.throwsAsync(logins.logIn({ ...body, BearerToken: 'forged' }, 'a client', ['a']));
  t.deepEqual(shown(), [problem]);
  await logins.logIn(body, 'a client', ['a']);
  t.deepEqual([shown(), acls.logins.size], [[], 1]);
});

test('a host that has missed a revocation in a full store neither updates, copies nor obeys that token', async (t) => {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const [leaked, admin] = [tokenRow('leaked'), tokenRow('admin')];
  for (const row of [modeRow('enforce'), leaked, admin]) etcd.put(...row);
  const parts = { clock, service: etcd.service, random: seededRandom(1), log: silentLogger, node: 'a' };
  const rules = { table: await clock.outcome(readAcls(etcd.service)), onChange: () => () => {} };
  const acls = { rules, logins: new Map(), isOver: () => false };
  const changes = new AclChanges(new AclStore({ ...parts, rules }), acls, parts);
  const by = ([, value]) => ({
    body: {},
    client: ['test'],
    caller: { permit() {}, holder: { token: JSON.parse(value) } },
  });
  const { id } = JSON.parse(leaked[1]);
  const revision = etcd.delete(leaked[0]);

  for (const change of [
    () => changes.put('tokens', id, by(admin)),
    () => changes.clone(id, by(admin)),
    () => changes.put('tokens', '', by(leaked)),
    () => changes.remove('tokens', JSON.parse(admin[1]).id, by(leaked)),
  ]) {
    await t.throwsAsync(clock.outcome(change()));
    t.is(etcd.header().revision, revision);
  }
});
