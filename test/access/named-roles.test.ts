// The roles viewer, operator and editor on a secured cluster: on the page with a password, on the page with a
// link, and on the command line. Also how access is listed and ended.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { recordKinds } from '../../registry/records/record-kinds.ts';
import { eventually } from '../harness/eventually.ts';
import { foundCluster } from '../harness/joined-cluster.ts';
import { spawnRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { holderRows, modeRow } from './acl/records.ts';
import { idOf, peopleOf, putInstance, startHost } from './people.ts';

const keys = { app: `${kvRecords.prefix}app/`, other: `${kvRecords.prefix}other/`, plain: '/config/' };

test.serial('a role allows the same for a password, a link and a command', async (t) => {
  t.timeout(300_000);
  const [core] = await foundCluster(t, 1);
  const { byLink, byPassword, runAs } = peopleOf(core);
  for (const service of ['web', 'web2']) await putInstance(core, service, 'vm');
  const expected = {
    viewer: 'see',
    operator: 'see,drain web,drain web2',
    'operator:web': 'see,drain web',
    'editor:app/': 'read app,write app',
    'editor:/config/': 'read plain,write plain',
    'editor:*': 'read app,write app,read other,write other',
  };
  for (const [at, [role, allowed]] of Object.entries(expected).entries()) {
    const name = `person${at}`;
    const pages = [await byPassword(name, role), await byLink('access', 'grant', name, role, '--link')];
    const done: string[][] = [[], [], []];
    const attempt = async (what: string, request: string, ...command: string[]) => {
      const [method, path] = request.split(' ');
      for (const [way, page] of pages.entries())
        if ((await page(`/ui/data/${path}`, method)).status === 200) done[way]!.push(what);
      if ((await runAs(name, ...command)).exitCode === 0) done[2]!.push(what);
    };
    await pages[0]!('/ui/data/stream');
    await attempt('see', 'GET service/web', 'service', 'show', 'web');
    for (const service of ['web', 'web2']) {
      await attempt(
        `drain ${service}`,
        `POST instance/drain?service=${service}&slot=${service}-on-vm`,
        'service',
        'drain',
        service,
        `${service}-on-vm`,
      );
      const rules = await runAs(name, 'service', 'rules', 'set', service, `--max-connections=${at + 1}`);
      t.is(rules.exitCode === 0, allowed.split(',').includes(`drain ${service}`), `${role}: ${rules.stderr}`);
      await core.run('del', '--prefix', '/rollcall/registry/drained/');
    }
    await attempt(
      'remove',
      'POST instance/remove?service=web&slot=web-on-vm',
      'service',
      'deregister',
      'web',
      'web-on-vm',
    );
    for (const [what, prefix] of Object.entries(keys)) {
      await attempt(`read ${what}`, `GET key?key=${idOf(prefix + name)}`, 'get', prefix + name);
      await attempt(`write ${what}`, `POST key/save?key=${idOf(prefix + name)}&revision=0`, 'put', prefix + name, 'x');
    }
    t.deepEqual(done.map(String), [allowed, allowed, allowed], role);
    t.regex((await pages[1]!('/ui/data/stream')).text, role.startsWith('editor') ? /"keys":"write"/ : /"keys":"none"/);
  }
  for (const command of [
    'service list',
    'service history web',
    'service resolve web',
    'service callers web',
    'explain web',
    'node list',
    'service policy show',
  ]) {
    t.like(await runAs('person0', ...command.split(' ')), { exitCode: 0 }, command);
  }
  t.regex((await runAs('person0', 'service', 'rules', 'show')).stdout, /max-connections/);

  t.like(await runAs('person3', 'earlier-values', 'purge', 'app/person3'), { exitCode: 0 });
  t.regex((await runAs('person3', 'earlier-values', 'purge', 'other/person5')).stderr, /permission denied/);

  const written = [];
  for (const { prefix, rest } of recordKinds)
    if ((await runAs('person1', 'put', prefix + rest, '{}')).exitCode === 0) written.push(prefix.split('/')[3]);
  // A request for traffic reports needs a lease, which this `put` lacks.
  t.deepEqual(written.sort(), ['drained', 'drained-nodes', 'rules'], 'an operator writes nothing that has an address');
  await putInstance(core, 'old', 'vm', { status: 'draining' });
  const operator = await byLink('access', 'grant', 'otto', 'operator', '--link');
  t.like(await operator('/ui/data/instance/resume?service=old&slot=old-on-vm', 'POST'), { status: 403 });
  for (const role of [
    'admin',
    'editor',
    'editor:',
    'editor:/',
    'editor:/rollcall/services/',
    'editor:a/*',
    'operator:*',
    'viewer:web',
  ]) {
    await t.throwsAsync(core.run('access', 'grant', 'person0', role), { message: /Error: ".*": / });
  }
});

test.serial('one command lists all access of a person or a host, and one ends it', async (t) => {
  t.timeout(300_000);
  const log = join(temporaryDirectory(t), 'audit.log');
  const [core] = await foundCluster(t, 1, `--audit-log=${log}`);
  const { byLink, byPassword, runAs } = peopleOf(core);
  const listed = async (name: string) =>
    JSON.parse(await core.run('access', 'list', name, '-w', 'json')).map(({ kind, rights }) => `${kind} ${rights}`);
  const pages = [
    await byPassword('anna', 'viewer', 'editor:a/'),
    await byLink('access', 'grant', 'anna', 'editor:b/', '--link'),
  ];
  const bob = await byPassword('bob', 'viewer');
  await core.run('dashboard', 'link', '--for=anna');
  for (const description of ['anna', 'hanna'])
    await core.run('acl', 'create-token', '--policy=global-management', `--description=${description}`);
  for (const key of ['b/x', 'a/x'])
    await pages[1]!(`/ui/data/key/save?key=${idOf(kvRecords.key(key))}&revision=0`, 'POST');
  for (const line of [/"user":"anna","link":true.*data\/b\/x.*"OK"/, /"user":"anna","link":true.*data\/a\/x.*DENIED/]) {
    await eventually(`${line} in the audit log`, () => line.test(readFileSync(log, 'utf8')));
  }

  await core.run('access', 'revoke', 'anna', 'editor:a/');
  t.deepEqual(await listed('anna'), [
    'user viewer',
    'session viewer',
    'session editor:b/',
    'link read',
    'ACL token policy:global-management',
  ]);
  await core.run('access', 'revoke', 'anna');
  t.deepEqual(await listed('anna'), []);
  for (const page of pages) t.like(await page('/ui/data/events'), { status: 401 });
  t.not((await runAs('anna', 'service', 'list')).exitCode, 0);
  t.is((await listed('hanna')).length, 1);
  t.like(await bob('/ui/data/events'), { status: 200 });

  await core.run('user', 'delete', 'bob');
  await core.run('user', 'add', 'bob:another');
  await eventually('the end of the session', async () => (await listed('bob')).length === 1);
  await core.run('acl', 'create-token', '--policy=global-management', '--description=made by Bob for backups');
  await t.throwsAsync(core.run('access', 'revoke', 'bob'), {
    message: /made by Bob.* stays; "rollcall access revoke [\da-f-]{36}"/,
  });
  await t.throwsAsync(core.run('access', 'revoke', 'root'), { message: /so it stays/ });

  await startHost(t, core, 'vm');
  t.deepEqual(await listed('vm'), ['host service:*,kv,acl,queries', 'join token service:*,kv,acl,queries']);
  await t.throwsAsync(core.run('access', 'revoke', 'vm'), { message: /join-token revoke.*ended the host/s });
  t.deepEqual(await listed('vm'), []);
});

test.serial('on a host, the name with which a service was registered decides who drains it', async (t) => {
  t.timeout(300_000);
  const [core] = await foundCluster(t, 1);
  const rows = [
    ...holderRows('owner', 'write service team/db', 'read node *'),
    ...holderRows('other', 'write service team-db', 'read node *'),
  ];
  for (const row of [...rows, modeRow('enforce')]) await core.run('put', ...row);
  const { visit } = await startHost(t, core, 'vm');
  await visit('owner')('/v1/agent/service/register', 'PUT', '{"Name":"team/db","ID":"one"}');
  await core.hasInstances('team-db/vm');
  const slot = (await core.run('get', '--prefix', '--keys-only', '/rollcall/services/')).trim().split('/').at(-1);
  for (const verb of ['drain', 'resume']) {
    const path = `/ui/data/instance/${verb}?service=team-db&slot=${slot}`;
    t.like(await visit('other')(path, 'POST'), { status: 403 });
    t.like(await visit('owner')(path, 'POST'), { status: 200 });
  }
});

test.serial('a viewer watches a service, and is told that other datacenters are hidden', async (t) => {
  t.timeout(300_000);
  const [core] = await foundCluster(t, 1);
  const { byPassword, runAs } = peopleOf(core);
  await byPassword('vera', 'viewer');
  await core.run('put', '/rollcall/routing/datacenters/dc2', '{"urls":["http://127.0.0.1:1"]}');
  await core.run('service', 'policy', 'set', 'ledger', '--failover=dc2');
  for (const command of ['explain ledger', 'service resolve ledger', 'service resolve ledger --datacenter=dc2']) {
    const { stderr, stdout } = await runAs('vera', ...command.split(' '));
    t.regex(stdout + stderr, /may not read other datacenters/, command);
    t.notRegex(stdout + stderr, /does not exist|does not know|there is no datacenter/, command);
  }
  t.notRegex((await runAs('vera', 'doctor')).stdout, /unknown datacenter/);

  const flags = core.flags().filter((flag) => /^--(endpoints|cacert)/.test(flag));
  const watch = spawnRollcall(t, [
    'service',
    'watch',
    'web',
    '--user=vera:password',
    '--dial-timeout=20s',
    '--command-timeout=30s',
    ...flags,
  ]);
  let count = 0;
  await eventually(watch.output, () =>
    putInstance(core, 'web', `vm${count++}`).then(() => /registered/.test(watch.output())),
  );
  await core.run('service', 'rules', 'set', 'web', '--balance=least');
  await eventually(watch.output, () => /least/.test(watch.output()));
});

test.serial('a purge of a prefix hides revisions too, and an online restore does not undo it', async (t) => {
  t.timeout(300_000);
  const [core] = await foundCluster(t, 1);
  const { byPassword, runAs } = peopleOf(core);
  const page = await byPassword('edda', 'editor:app/');
  const [kept, unkept, backup] = [`${keys.app}kept`, `${keys.app}unkept`, join(temporaryDirectory(t), 'backup.db')];
  for (const key of [kept, unkept]) await core.run('put', key, 'leaked');
  const revision = (await page(`/ui/data/key/revision?key=${idOf(kept)}`)).text;
  await page(`/ui/data/key/save?key=${idOf(kept)}&revision=${revision}`, 'POST', 'new');
  await core.run('put', unkept, 'new');
  await core.run('snapshot', 'save', backup);
  t.like(await runAs('edda', 'earlier-values', 'purge', '--prefix', 'app/'), { stdout: 'Kept values deleted: 1\n' });
  await core.run('snapshot', 'restore', backup, '--online', '--yes');
  for (const key of [kept, unkept])
    t.deepEqual(JSON.parse((await page(`/ui/data/key?key=${idOf(key)}`)).text).earlier, []);
  t.notRegex(await core.run('get', '--prefix', '/'), /leaked/);
});
