// What hosts and syncs of a secured cluster may do with ACLs and prepared queries.

import test from 'ava';
import { HostIdentity, type JoinedHostOptions } from '../../../access/join/host-identity.ts';
import { exchange } from '../../../access/trust/join-exchange.ts';
import { mayWrite } from '../../../common/client/may-write.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { aclModeRecord, denialRecords, tokenUseRecords } from '../../../registry/records/access/acl-records.ts';
import { hostRecords } from '../../../registry/records/access/join-records.ts';
import { queryRecords } from '../../../registry/records/routing/prepared-query.ts';
import { holderRows, modeRow } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { call, foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

async function rightsOf(host: Machine, { endpoint }: Machine): Promise<string[]> {
  const client = host.client([endpoint]);
  const keys = {
    acl: aclModeRecord.key(),
    queries: `${queryRecords.prefix}x`,
    'foreign denials': `${denialRecords.prefix}other~host`,
  };
  const rights: string[] = [];
  for (const [name, key] of Object.entries(keys)) if (await mayWrite(client, key, call())) rights.push(name);
  return rights;
}

test.serial('a host changes ACLs and queries only if its token or an operator allows it', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const plain = await (await hostNode(t, 'plain')).start(await core.token());
  const admin = await (await hostNode(t, 'admin')).start(await core.token('--acl', '--queries'));
  t.deepEqual(await rightsOf(plain, core), []);
  t.deepEqual(await rightsOf(admin, core), ['acl', 'queries']);
  t.regex(await core.run('join-token', 'list'), /ACL +QUERIES\n.* no +no\n.* yes +yes\n$/s);

  await core.run('auth', 'setup', '--agent=plain', '--queries');
  t.deepEqual(await rightsOf(plain, core), ['queries']);
  await core.run('auth', 'setup', '--agent=plain', '--acl');
  t.deepEqual(await rightsOf(plain, core), ['acl', 'queries']);

  await t.throwsAsync(core.run('auth', 'setup', '--acl'), { message: /--acl needs --agent/ });
  await t.throwsAsync(core.run('auth', 'setup', '--queries'), { message: /--queries needs --agent/ });
  await t.throwsAsync(core.run('auth', 'setup', '--agent=consul.sync', '--acl'), { message: /a sync may not/ });
  await t.throwsAsync(core.token('--sync=consul', '--acl'), { message: /a sync may not/ });
  const planned = await core.run('auth', 'setup', '--agent=consul.sync', '--queries', '--dry-run');
  t.regex(planned, /consul.sync: may write \/rollcall\/routing\/queries\//);
  t.notRegex(planned, /acl/);
});

test.serial('a host that joined before ACLs gets the right to its reports by itself', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'old')).start(await core.token('--services=web'));
  const stored = JSON.parse(await core.run('get', '--print-value-only', hostRecords.key('old'))) as object;
  await core.run('put', hostRecords.key('old'), JSON.stringify({ ...stored, acl: undefined, queries: undefined }));
  for (const prefix of [tokenUseRecords.key(''), `${denialRecords.prefix}old~`]) {
    await core.run('role', 'revoke-permission', '--prefix', 'rollcall-agent-old', prefix);
  }
  await host.register('web');
  await core.hasInstances('web/old');

  for (const row of [...holderRows('shop', 'read service web'), modeRow('enforce')]) await core.run('put', ...row);
  await host.logs(/ACLs are enforced/);
  const { status } = await fetch(`http://${host.endpoint}/v1/agent/self`, { headers: { 'x-consul-token': 'shop' } });

  t.is(status, 403);
  await eventually('both reports', async () =>
    /denied\/old~.*tokens\/shop/s.test(await core.run('get', '--prefix', '--keys-only', '/rollcall/acl-use/')),
  );
  t.deepEqual(await rightsOf(host, core), []);
});

test.serial('a sync may change queries for as long as its newest token allows it', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const rightsAfter = async (...flags: string[]): Promise<string> => {
    const token = (await core.token('--sync=consul', ...flags)).slice('--join='.length);
    const values = {
      join: token,
      joinFile: '',
      endpoints: [],
      user: '',
      password: '',
      passwordFile: '',
      dataDir: memoryDirectory(t),
    };
    const environment = { clock: realClock, random: systemRandom, log: silentLogger, exchange };
    await HostIdentity.open({ ...environment, node: 'consul.sync', values } as unknown as JoinedHostOptions);
    return core.run('role', 'get', 'rollcall-agent-consul.sync');
  };
  t.notRegex(await rightsAfter(), /queries|acl/);
  t.regex(await rightsAfter('--queries'), /routing\/queries/);
  t.notRegex(await rightsAfter(), /queries|acl/);
});
