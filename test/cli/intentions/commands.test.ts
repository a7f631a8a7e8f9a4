// The commands for intentions, against a real core node.

import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { startCoreNode } from '../core-node.ts';
import { runToEnd } from '../verb-run.ts';
import { confirmed, guardedSite, sighting } from './guarded-site.ts';

test('allow and revoke keep unknown fields, and the last revocation opens nothing', async (t) => {
  const { put, run, stored } = await guardedSite(t);
  t.like(await run('intention allow Billing DB'), {
    exitCode: 0,
    stdout: 'intention of db: mode log, allowed billing\n',
  });
  t.is((await run('intention allow billing db')).stdout, 'intention of db: unchanged\n');
  await put('routing/intentions/db', { mode: 'enforce', callers: ['billing'], later: 1 });
  await Promise.all(['report', '127.0.2.0/24'].map((entry) => run(`intention allow ${entry} db`)));
  t.regex((await run('intention list')).stdout, /^db +enforce +127.0.2.0\/24, billing, report +0 +-$/m);
  t.regex((await run('intention revoke billing db')).stderr, /billing on app-1 still passes by the network 127.0.2.0/);
  t.regex((await run('intention revoke billing db')).stderr, /^Error: .* does not list billing/);
  await run('intention revoke report db');
  t.like(JSON.parse((await run('intention revoke 127.0.2.0/24 db -w json')).stdout), {
    service: 'db',
    unconfirmed: [],
  });
  t.deepEqual(await stored(), { mode: 'enforce', callers: [], networks: [], later: 1 });
  t.regex((await run('intention remove db')).stderr, /is enforced.*--force/);
  t.regex((await run('intention remove db --force --timeout=0s')).stderr, /db-1 has not confirmed.*is stored/s);
  t.is(await stored(), null);
});

test('bad input names its cause, and changes nothing', async (t) => {
  const { core, run } = await guardedSite(t);
  const causes = {
    'allow biling db': /no host declares.*--callers.*did you mean billing/,
    'allow billing dbb': /"dbb" does not exist.*did you mean db/,
    'allow * db': /no wildcards/,
    'allow billing *': /no wildcards/,
    'allow billing,report db': /one caller/,
    'allow 10.9.0 db': /not a network/,
    'allow 10.9.0.1/24 db': /did you mean 10.9.0.0\/24/,
    'allow 0.0.0.0/0 db --force': /covers everything/,
    'allow db 10.9.0.0/24': /is an address/,
    'mode db encrypt': /not a mode/,
    'mode db enforce --force': /has no intention/,
    'revoke billing db': /has no intention/,
    'remove db': /has no intention/,
  };
  for (const [line, cause] of Object.entries(causes)) {
    const { exitCode, stderr } = await run(`intention ${line}`);
    t.regex(stderr, cause, line);
    t.not(exitCode, 0, line);
  }
  t.is(await core.run('get', '--prefix', '/rollcall/routing/'), '');
  for (const line of ['db db', 'soon later --force'])
    t.regex((await run(`intention allow ${line}`)).stderr, /^Warning: no host declares/);
});

test('a cluster without joining takes no intention, but shows and removes one', async (t) => {
  const endpoints = `--endpoints=${await startCoreNode(t)}`;
  const run = (line: string) => runToEnd([endpoints, ...line.split(' ')]);
  t.regex((await run('intention allow billing db --force')).stderr, /does not use joining/);
  await run('put /rollcall/routing/intentions/db {"mode":"log"}');
  for (const line of ['list', 'show db', 'remove db']) t.is((await run(`intention ${line}`)).exitCode, 0, line);
});

test('a change waits for the hosts, and names those that do not confirm it', async (t) => {
  const { core, report, run, stored } = await guardedSite(t);
  await report('db-1', { guard: 'away', confirmed: [] });
  await report('app-1', { confirmed: [] });
  await core.run('del', '/rollcall/nodes/app-1');
  const late = await run('intention allow billing db --timeout=100ms');
  t.is(late.exitCode, 1);
  t.regex(late.stderr, /node forget app-1.*\n.*db-1 has not confirmed: its guard does not answer.*\n.*is stored/);
  t.deepEqual(JSON.parse((await run('intention show db -w json')).stdout).unconfirmed, ['app-1', 'db-1']);
  await report('db-1', { confirmed: [{ ...confirmed(1)[0]!, obstacle: 'a connection cannot be closed' }] });
  t.regex(
    (await run('intention mode db log --timeout=0s')).stderr,
    /db-1 has not confirmed: a connection cannot be closed\n/,
  );

  const waiting = run('intention allow report db --timeout=1m');
  await eventually('the change', async () => (await stored()).callers.length === 2);
  await report('db-1', { guard: 'open' });
  await core.run('del', '/rollcall/guard/callers/billing/app-1');
  t.is((await waiting).exitCode, 0);
  t.regex((await waiting).stderr, /^Warning: db-1: it is open/);
});

test('enforce names everything that speaks against it, and with --force what it cuts', async (t) => {
  const { addUnguarded, report, run, stored } = await guardedSite(t);
  await run('intention allow billing db');
  await addUnguarded();
  await report('db-1', {
    confirmed: confirmed(undefined, ['port 22 is never guarded']),
    seen: [sighting('address', '127.0.3.1')],
  });
  await report('app-1', {
    guard: 'open',
    seen: [sighting('user', '1001', 'bob;\u001b'), sighting('user', '1000', 'alice')],
  });
  const [refusal, shown] = [await run('intention mode db enforce --timeout=100ms'), await run('intention show db')];
  for (const text of [refusal.stderr, shown.stdout]) {
    t.regex(text, /two at \S+ is not guarded \(db-2: it has no guard/);
    t.regex(text, /db-1: port 22 is never guarded/);
    t.regex(text, /app-1: it is open/);
    t.regex(text, /127.0.3.1 \(app-2\).*"rollcall intention allow report db"/s);
    t.true(text.includes("add 'NAME=bob;\\u001b' to --callers on app-1"));
    t.notRegex(text, /alice/);
  }
  t.deepEqual([refusal.exitCode, (await stored()).mode], [1, 'log']);
  t.regex((await run('intention mode db enforce --force')).stderr, /this cuts 127.0.3.1.*readers now skip two/s);
  t.is((await stored()).mode, 'enforce');
});

test('enforce waits for what the guards have seen but not reported yet', async (t) => {
  const { put, report, run, stored } = await guardedSite(t);
  await run('intention mode db log');
  const revision = async (): Promise<number> => JSON.parse((await run('intention list -w json')).stdout)[0].revision;
  const before = await revision();
  await report('db-1', { confirmed: confirmed(before) });
  const enforcing = run('intention mode db enforce --timeout=1m');
  await eventually('the second write', async () => (await revision()) > before);
  await report('db-1', { seen: [sighting('address', '127.0.9.9')] });
  t.regex((await enforcing).stderr, /would cut 127.0.9.9/);
  await run('intention allow 127.0.9.9 db');
  const enforced = await run('intention mode db enforce');
  t.like(enforced, { exitCode: 0, stdout: 'intention of db: mode enforce (was log)\n' });
  t.regex(enforced.stderr, /^Warning: callers have been observed only since .*\n$/);
  await put('routing/intentions/db', { ...(await stored()), mode: 'log', createdMs: Date.now() - 86_400_000 });
  t.like(await run('intention mode db enforce'), { exitCode: 0, stderr: '' });
});

test('verify says what it could not test, and enforce fails if a stranger gets in', async (t) => {
  const { port, put, run } = await guardedSite(t);
  const tried: number[] = [];
  const answering = (reach) => ({
    testPort: async (_, at: number) => {
      tried.push(at);
      return reach;
    },
  });
  await run('intention allow billing db');
  t.like(await run('intention verify db', answering('alive')), { exitCode: 0 });
  t.regex((await run('intention verify db', answering('dead'))).stderr, /mode log, so everybody.*UDP.*down.*Error/s);
  const leak = await run('intention mode db enforce -w json', answering('alive'));
  t.regex(leak.stderr, /gets into one at.*\nError: the mode is stored/);
  t.like([leak, JSON.parse(leak.stdout)], [{ exitCode: 1 }, { after: { mode: 'enforce' } }]);
  const forced = await run('intention mode db enforce --force', answering('alive'));
  t.deepEqual([forced.exitCode, /Warning: .*gets into one/.test(forced.stderr)], [0, true]);
  for (const [reach, reason] of Object.entries({ unknown: /no result/, withheld: /only Linux/ })) {
    const { exitCode, stderr, stdout } = await run('intention verify db', answering(reach));
    t.regex(stdout, reason);
    t.deepEqual([exitCode, /no port of db could be tested/.test(stderr)], [1, true]);
  }

  const ports = [
    { name: 'sql', port: 1, isDefault: true },
    { name: 'admin', port: 2 },
    { name: 'dns', port: 3, protocol: 'udp' },
  ];
  const others = {
    down: { port: 4, checks: [{ id: 'tcp', status: 'critical', output: '' }] },
    many: { port: 1, ports },
    named: { port: 5, address: 'nowhere.invalid' },
    none: { port: 0 },
    private: { port: 6, address: '127.0.0.1' },
  };
  for (const [id, fields] of Object.entries(others))
    await put(`services/db/${id}`, { node: 'db-2', address: '127.0.1.2', ...fields });
  const { exitCode, stdout } = await run('intention verify db -w json', answering('dead'));
  t.is(exitCode, 69);
  t.deepEqual(
    JSON.parse(stdout).trials.map((it) => `${it.id} ${it.port}: ${it.observed ?? it.untested}`),
    [
      'down 4: it fails a check, so its silence proves nothing',
      'many 1: refused',
      'many 2: refused',
      'many 3: it uses UDP',
      'named 5: its name cannot be resolved',
      'none 0: it has no port',
      `one ${port}: refused`,
      'private 6: this machine has no route to it',
    ],
  );
  await run('intention allow 127.0.0.1 db');
  tried.length = 0;
  const allowed = await run('intention mode db enforce', answering('alive'));
  t.is(allowed.exitCode, 0);
  t.regex(allowed.stderr, /^Warning: every program on app-1 can get in through a load balancer [^\n]*\n$/);
  t.deepEqual(tried, [], 'an allowed machine tries nothing');
});

test('a deploy stops while a running host is not admitted at the new instance', async (t) => {
  const { core, put, run } = await guardedSite(t);
  const filter = (revision) =>
    put('guard/callers/billing/app-1', { addresses: ['127.0.2.1'], filters: [{ service: 'db', revision }] });
  await put('routing/intentions/db', { mode: 'enforce', callers: ['billing', 'report'] });
  await filter(JSON.parse(await core.run('get', 'none', '-w', 'json')).header.revision);
  await put('services/db/new', { node: 'db-2', address: '127.0.1.2', port: 80, isGuarded: true });
  await put('guard/places/db/db-2~127.0.1.2~80', {});
  t.is((await run('service wait db one --timeout=0s')).exitCode, 0);
  await put('services/db/hidden', { node: 'db-3', address: '127.0.1.3', port: 80, isGuarded: true, tags: ['old'] });
  await run('service split db old=0');
  for (const command of ['service wait db new --timeout=0s', 'service drain db one']) {
    const { exitCode, stderr } = await run(command);
    t.is(exitCode, 1);
    t.regex(stderr, /the callers on app-1 are not admitted there/);
  }
  await filter(1_000_000);
  for (const command of ['service wait db new', 'service drain db one']) t.is((await run(command)).exitCode, 0);
  t.regex((await run('service drain db new')).stderr, /Warning: the split hides every available instance of db/);
});
