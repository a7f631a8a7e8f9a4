// What the other commands say about intentions, and who may read and change them.

import { join } from 'node:path';
import test from 'ava';
import { ownAdmission } from '../../../cli/explain/own-admission.ts';
import { nodesByAddress } from '../../../network/intentions/refusals.ts';
import { noReport } from '../../../network/intentions/review.ts';
import { eventually } from '../../harness/eventually.ts';
import { hostNode } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { runToEnd } from '../verb-run.ts';
import { confirmed, guardedSite, sighting } from './guarded-site.ts';

test('explain names the command that admits this machine, and all commands skip an unguarded instance', async (t) => {
  const { addUnguarded, run } = await guardedSite(t);
  await run('intention allow billing db');
  const { stdout } = await run('explain db');
  t.regex(stdout, /would refuse you, as 127.0.0.1\n.*"rollcall intention allow 127.0.0.1 db"/);
  t.notRegex(stdout, /refuses connections/, 'nothing listens, so a probe would have failed');
  await addUnguarded();
  await run('intention mode db enforce --force');
  t.regex((await run('explain db')).stdout, /1 of 2 available.*no guard protects.*rollcall guard.*REFUSES you/s);
  t.regex((await run('service resolve db')).stdout, /^127.0.1.1:\d+\n$/);
  t.like(JSON.parse((await run('service list -w json')).stdout), [{ passing: 1, total: 2 }]);
  await run('intention allow 127.0.0.1 db');
  t.true(JSON.parse((await run('explain db -w json')).stdout).intention.isAdmitted);
});

test('on a machine with a guard, explain tells users apart, and shows root who was refused', (t) => {
  const addresses = ['127.0.2.1'];
  const report = {
    ...noReport,
    guard: 'running',
    addresses,
    callers: [{ name: 'billing', isWhole: false, users: [1000], containers: [] }],
    seen: [sighting('user', '1001', 'bob')],
  } as const;
  const caller = { name: 'billing', node: 'app-1', addresses, isWhole: false, filters: confirmed(), revision: 1 };
  const records = { callers: [caller], places: [], reports: new Map([['app-1', report]]) };
  const ask = (userId: number, ...callers: string[]) =>
    ownAdmission(
      {
        service: 'db',
        intention: { mode: 'enforce', callers, networks: [] },
        records,
        owners: nodesByAddress(records, []),
      },
      { node: 'another-name', addresses, sources: addresses, userId },
      Date.now(),
    );
  t.deepEqual(
    [0, 1000, 1001].map((id) => ask(id, 'billing').isAdmitted),
    [true, true, false],
  );
  t.is(ask(0, 'billing').refused[0]?.who, 'user bob on app-1');
  t.is(ask(1000).refused[0]?.advice, 'run "rollcall intention allow billing db"');
});

test('doctor reports each weakness once, and unlimited tokens only if there are intentions', async (t) => {
  const { addUnguarded, core, put, report } = await guardedSite(t);
  await core.token();
  // Doctor asks the resolver of this machine only if an instance serves.
  await core.run('del', '/rollcall/services/db/one');
  const doctor = async () => (await runToEnd([...core.flags(), 'doctor'])).stdout;
  t.notRegex(await doctor(), /intention/);
  await put('routing/intentions/db', { mode: 'enforce' });
  await put('routing/intentions/web', { mode: 'strict' });
  await addUnguarded();
  await report('db-1', { guard: 'open' });
  await report('app-1', { guard: 'away' });
  await report('app-2', { guard: 'away' });
  await put('nodes/app-2', { address: '127.0.3.1', problems: ['its guard does not answer'] });
  for (const port of [5432, 5433]) await put(`guard/places/db/dead~127.0.3.1~${port}`, {});
  const text = await doctor();
  for (const part of [
    'node forget dead',
    'db-1: it is open',
    'app-1: ',
    'app-2: ',
    'of db: two on db-2',
    'web cannot be read',
    'may claim any caller',
  ])
    t.is(text.split(part).length, 2, part);
});

test('an instance with a gap is not guarded, although readers still get it', async (t) => {
  const { core, put, report, run } = await guardedSite(t);
  // Doctor asks the resolver of this machine only if an instance serves.
  const ports = [
    { name: 'sql', port: 5432, isDefault: true },
    { name: 'admin', port: 5433 },
  ];
  await put('services/db/one', {
    node: 'db-1',
    address: '127.0.1.1',
    port: 5432,
    ports,
    isGuarded: true,
    status: 'critical',
  });
  await put('routing/intentions/db', { mode: 'log', networks: ['127.0.0.1'] });
  const [gap] = confirmed(undefined, ['it is in a macvlan network']);
  await report('db-1', { confirmed: [{ ...gap!, exposed: ['127.0.1.1 5433'] }] });
  for (const line of ['mode db enforce', 'mode db enforce --force', 'show db', 'list']) {
    const { exitCode, stderr, stdout } = await run(`intention ${line}`);
    t.regex(stdout + stderr, /one at \S+ (which )?is not guarded \(db-1: it is in a macvlan network\)/, line);
    t.notRegex(stdout + stderr, /skip/, line);
    t.is(exitCode, line === 'mode db enforce' ? 1 : 0, line);
  }
  t.like(JSON.parse((await run('intention show db -w json')).stdout).instances, [
    { isGuarded: false, isSkipped: false },
  ]);
  const { stdout } = await run('doctor');
  t.regex(stdout, /of db: one on db-1; readers still get them/);
  t.notRegex(stdout, /rollcall-guard|macvlan/);
  await core.run('del', '/rollcall/services/db/one');
  t.notRegex((await run('doctor')).stdout, /intention is guarded/);
  await report('db-1');
  t.regex((await run('doctor')).stdout, /intention is guarded/);
});

test('the history has each change with its author, and a restore takes intentions only by name', async (t) => {
  const { core, put, run, stored } = await guardedSite(t);
  const history = () => core.run('service', 'history', 'db');
  await core.logs(/now the keeper/);
  await run('intention allow billing db');
  const file = join(memoryDirectory(t), 'backup');
  await core.run('snapshot', 'save', file);
  await run('intention mode db enforce');
  await run('intention revoke billing db');
  await eventually('the last entry', async () => (await history()).includes('revoked billing'));
  t.is((await history()).match(/intention-changed +service db .* on \S+$/gm)?.length, 3);
  t.regex((await run(`snapshot restore ${file} --online --yes`)).stderr, /intentions of the backup are left out/);
  t.deepEqual((await stored()).callers, []);
  for (const [service, mode] of [
    ['new', 'enforce'],
    ['open', 'log'],
  ])
    await put(`routing/intentions/${service}`, { mode });
  for (const flag of ['--dry-run', '--yes']) {
    const { stderr } = await run(`snapshot restore ${file} --online ${flag} --prefix /rollcall/routing/intentions/`);
    t.deepEqual(stderr.match(/(?<=weakens the intention of ).*/g), ['db: mode log (was enforce)', 'new: removed']);
  }
  const offline = await runToEnd(['snapshot', 'restore', file, `--data-dir=${file}.restored`]);
  t.is(offline.stderr.match(/^Warning: the intentions of the backup apply.*rollcall doctor/gm)?.length, 1);
  t.deepEqual((await stored()).callers, ['billing']);
});

test('operators and ordinary users read intentions, and a change needs the grant that its refusal names', async (t) => {
  const { addUnguarded, core, run } = await guardedSite(t);
  const host = await (await hostNode(t, 'host-a')).start(await core.token());
  await addUnguarded();
  const setup = [
    'intention allow billing db',
    'intention mode db enforce --force',
    'user add bob:a-long-password',
    'access grant bob operator',
  ];
  for (const line of setup) await core.run(...line.split(' '));
  const asBob = (line: string) => run(`--user=bob:a-long-password ${line}`);
  const hostSettings = (): never => {
    throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
  };
  for (const line of ['intention list', 'intention show db', 'intention verify db', 'service resolve db']) {
    const expected = await run(line);
    t.deepEqual(await asBob(line), expected);
    t.deepEqual(await runToEnd(line.split(' '), { hostSettings, agent: host.endpoint }), expected);
  }
  const [, grant] = /grant USER deployer:db.*"rollcall (role grant-permission [^"]+)"/.exec(
    (await asBob('intention allow report db')).stderr,
  )!;
  for (const line of ['role add ROLE', grant!, 'user grant-role bob ROLE']) await core.run(...line.split(' '));
  t.like(await asBob('intention allow report db'), { exitCode: 0, stderr: '' });
});

test('the commands state the limit for programs of another machine, and report an obstacle', async (t) => {
  const { report, run } = await guardedSite(t);
  const limit = /every program on app-1 can get in through a load balancer/;
  await run('intention allow report db');
  await report('app-1', {
    obstacles: [
      { caller: 'billing', text: 'it is absent', advice: 'add it' },
      { caller: 'batch', text: 'it is rootless', advice: 'name its user', isIdle: true },
    ],
  });
  t.notRegex((await run('intention show db')).stdout, /limits|absent/);
  await run('intention allow billing db');
  const [shown, enforced] = [await run('intention show db'), await run('intention mode db enforce')];
  t.is(enforced.exitCode, 0);
  for (const text of [shown.stdout, enforced.stderr]) {
    t.regex(text, limit);
    t.regex(text, /billing on app-1: it is absent; add it/);
  }
  t.regex(JSON.parse((await run('intention show db -w json')).stdout).limits.join(), limit);
  t.regex((await run('intention verify db', { testPort: async () => 'dead' })).stderr, limit);
  const { stdout } = await run('doctor');
  t.regex(stdout, /warning +intentions.*billing on app-1: it is absent/);
  t.notRegex(stdout, /rootless/);
  const stderr = 'Warning: batch on app-1: it is rootless; name its user\n';
  t.like(await run('intention allow batch db'), { exitCode: 0, stderr });
});
