// What an operator sees of a host that lacks a right, and what `node forget` leaves of it.

import test from 'ava';
import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import { denialRecords } from '../../registry/records/access/acl-records.ts';
import { agentMemoryRecords } from '../../registry/records/nodes/agent-memory.ts';
import { kindOf } from '../../registry/records/record-kinds.ts';
import { readerRecords } from '../../registry/records/reports/reader-record.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';

test.serial('doctor and the metrics name a task that is denied, until the right is granted', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'a')).start(await core.token());
  await host.register('web');
  const keys = async () => (await core.run('get', '--prefix', '--keys-only', '/rollcall')).split('\n').filter(Boolean);
  await eventually('its reports', async () => (await keys()).includes(`${usageRecords.prefix}a~host`));
  t.deepEqual(
    (await keys()).filter((key) => kindOf(key) === undefined),
    [],
  );

  const own = [agentUser('a'), '--prefix', '/rollcall/answering/host-on-a~'];
  const lease = (await keys()).find((key) => key.startsWith(readerRecords.prefix))!;
  await core.run('del', lease);
  await core.run('role', 'revoke-permission', ...own);
  await core.run('node', 'drain', 'a', '--timeout=1s').catch(() => {});
  const doctor = () => core.run('doctor').catch((error) => error.message);
  const finding = /tasks: a has been unable to confirm drains for \w+: .*permission denied\n.*rollcall auth setup/;
  await eventually('doctor names the task', async () => finding.test(await doctor()));
  const metrics = async () => (await fetch(`http://${host.endpoint}/metrics`)).text();
  t.regex(await metrics(), /^rollcall_task_failing_seconds\{error="PERMISSION_DENIED",task="confirm drains"\} [1-9]/m);
  for (const task of ['register the instances', 'save the ACLs', 'save checks.json', 'read the member list']) {
    t.true((await metrics()).includes(`{error="",task="${task}"} 0\n`), task);
  }

  await core.run('auth', 'setup', '--agent=a');
  await eventually('it works again', async () => (await keys()).includes(lease) && !/tasks:/.test(await doctor()));

  for (const key of [
    `${denialRecords.prefix}a~host`,
    `${denialRecords.prefix}ab~host`,
    agentMemoryRecords.key('a'),
    agentMemoryRecords.key('ab'),
  ]) {
    await core.run('put', key, '{}');
  }
  await core.run('node', 'forget', 'a', '--force');
  const ofNodes = (await keys()).filter((key) => kindOf(key)?.lifetime.withHost && /\/ab?(~|$)/.test(key));
  t.deepEqual(ofNodes, [`${denialRecords.prefix}ab~host`, agentMemoryRecords.key('ab')]);
});

test.serial('doctor names a host that may not read the registry and the ACLs, until it may', async (t) => {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  const host = await (await hostNode(t, 'a')).start(await core.token());
  await host.register('web');
  await core.hasInstances('web/a');
  await core.run('role', 'revoke-permission', agentUser('a'), '--prefix', '/rollcall/');
  await core.run('put', '/rollcall/services/db/1', '127.0.0.9:80');
  await core.run('acl', 'enable', '--force');
  const doctor = () => core.run('doctor').catch((error) => error.message);
  for (const task of ['read the registry', 'read the ACLs']) {
    await eventually(task, async () => (await doctor()).includes(`tasks: a has been unable to ${task}`));
  }
  t.notRegex(host.process.output(), /the cluster is unavailable/);
  await core.run('role', 'grant-permission', agentUser('a'), '--prefix', 'read', '/rollcall/');
  await eventually('it reads again', async () => !/tasks:/.test(await doctor()));
  t.is((await fetch(`http://${host.endpoint}/v1/kv/x`, { method: 'PUT', body: '1' })).status, 403);
});
