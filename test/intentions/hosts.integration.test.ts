// Intentions from the command to the packet: real hosts, guards and kernels in a secured cluster.

import { readFileSync } from 'node:fs';
import { startFakeEngine } from '../agent/docker/fake-engine.ts';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { rollcall } from '../virtual/virtual-world.ts';
import { GuardedWorld } from './guarded-world.ts';
import { echo, isAlive, session, surprises } from './programs.ts';

const test = testUnless(missingIsolation('ss', 'curl', 'setpriv')).serial;
const [alice, bob, carol] = [1001, 70_002, 1003];
const [plain, virtual] = ['service', 'virtual'].map((kind) => ({ host: `db.${kind}.rollcall.internal`, port: 5432 }));
const everyWay = (passes) => [plain, { ...plain, isUdp: true }, virtual].map((call) => ({ ...call, passes }));
const keys = 'get --prefix --keys-only /rollcall/guard/';
const change = (world, words) => world.run(`intention ${words} --timeout=60s`);

test('users and containers pass by plain and virtual name as the intention says, and a revocation cuts only its own', async (t) => {
  const [world, engine] = [await GuardedWorld.create(t), await startFakeEngine(t)];
  engine.run({ name: 'job', env: ['SERVICE_NAME=batch'] });
  const flags = [`--callers=billing=${alice},report=${bob}`, `--docker=unix://${engine.path}`];
  const [data, app] = await Promise.all([world.join('data'), world.join('app', { flags, isVirtual: true })]);
  const [container, server] = [await app.container(), await echo(data.machine, [5432, 7000])];
  await data.machine.shell(`nft 'table inet wall { chain input { type filter hook input priority 0; policy drop;
    ct state established,related accept; iif lo accept; th dport { 5432, 7000 } accept; }; }'`);
  await data.register('db', 5432, { Check: { TCP: '127.0.0.1:5432', Interval: '1s' } });
  await Promise.all([app.sees('db', 1), world.shows(keys, /batch.*billing.*report/s)]);
  const open = (machine, name, user?) =>
    Promise.all([plain, virtual].map((place, at) => session(machine, name + at, place, user)));
  const sessions = {
    billing: await open(app.machine, 'billing', alice),
    report: await open(app.machine, 'report', bob),
    batch: await open(container, 'batch'),
  };

  await change(world, 'allow billing db');
  const refusal = await world.attempt('intention mode db enforce --timeout=60s');
  t.is(refusal.code, 1);
  for (const name of ['report', 'batch']) {
    t.regex(refusal.stdout + refusal.stderr, new RegExp(`intention allow ${name} db`));
    await change(world, `allow ${name} db`);
  }
  await change(world, 'mode db enforce');
  t.deepEqual(await surprises(app.machine, everyWay(true), alice), []);
  t.deepEqual(await surprises(container, everyWay(true)), []);
  t.deepEqual(await surprises(app.machine, [...everyWay(false), { ...plain, port: 7000, passes: true }], carol), []);
  t.deepEqual(await surprises(world.machine, [{ host: data.address, port: 5432, passes: false }]), []);

  await world.core.end('SIGKILL');
  await Promise.all(
    [data, app].map(async (each) => {
      await each.guard.end('SIGKILL');
      await each.host.restart();
      await each.startGuard();
    }),
  );
  t.deepEqual(await surprises(app.machine, everyWay(false), carol), []);
  await world.startCore();
  for (const each of Object.values(sessions).flat()) t.true(await isAlive(each));

  for (const name of ['report', 'batch']) {
    await change(world, `revoke ${name} db`);
    await Promise.all(sessions[name].flatMap(({ ended }, at) => [ended, server.waitFor(`ended ${name}${at}`)]));
  }
  t.deepEqual(
    [await surprises(app.machine, everyWay(false), bob), await surprises(container, everyWay(false))],
    [[], []],
  );
  for (const each of sessions.billing) t.true(await isAlive(each));

  await app.machine.run([...app.guardCommand, 'open']);
  await world.shows('doctor', /app.*open|open.*app/);
  t.deepEqual(await surprises(app.machine, everyWay(true), bob), []);
});

test('neither a registration, a check nor the proxy is a way around an intention, and holds work', async (t) => {
  const world = await GuardedWorld.create(t);
  const proxy = ['--proxy-http-listen=8080', '--proxy-http-allow-host=localhost'];
  const [data, app] = await Promise.all([
    world.join('data', { flags: [...proxy, '--lease-ttl=5s'] }),
    world.join('app', {
      flags: [...proxy, '--callers=report,billing'],
      tokenFlags: ['--services=report,web'],
      hasGuard: false,
    }),
  ]);
  const program = `process.setuid(${carol}); http.createServer((_, answer) => answer.end('secret')).listen(8000, () => console.log('ready'))`;
  await Promise.all([
    data.machine.start([process.execPath, '-e', program]).waitFor('ready'),
    echo(data.machine, [22, 7000]),
  ]);
  await data.register('web', 8000, { Check: { HTTP: `http://${data.address}:8000/`, Interval: '1s' } });
  await data.register('cache', 7000);
  await Promise.all([app.sees('web', 1), world.shows(keys, /callers\/report/)]);
  await world.shows('doctor', /token does not allow these callers: billing/);
  await change(world, 'allow report web');
  await change(world, 'mode web enforce');
  const get = (from, url) =>
    from.machine.shell(`curl -s -m 20 --noproxy '' -x 127.0.0.1:8080 -w ' %{http_code}' ${url}`);
  const named = (service) => `http://${service}.service.rollcall.internal/`;
  t.is(await get(app, named('web')), 'secret 200');
  const locally = (user) => data.machine.run(['setpriv', `--reuid=${user}`, 'curl', '-s', 'http://localhost:8000/']);
  t.like([await locally(carol), await locally(bob)], [{ stdout: 'secret' }, { code: 7 }], 'only its own user passes');

  for (const port of [22, 53, 7000]) await data.register('web', port, { ID: `web-${port}` });
  await app.register('web', 8000);
  await data.register('alias', 8000, { Address: 'localhost' });
  const Checks = ['127.0.0.1', 'localhost'].map((host) => ({ HTTP: `http://${host}:8000/`, Interval: '1s' }));
  await data.register('spy', 1, { Checks });
  await world.shows(
    'intention show web',
    /port 22 belongs to SSH.*port 53 belongs to SSH or Rollcall.*port 7000 belongs to cache/s,
  );
  await Promise.all([app.sees('web', 1), data.sees('alias', 1)]);
  t.deepEqual(
    await surprises(
      world.machine,
      [22, 7000].map((port) => ({ host: data.address, port, passes: true })),
    ),
    [],
  );
  for (const url of [named('web'), named('alias'), 'http://localhost:8000/'])
    t.regex(await get(data, url), /intention of web.* 403$/s);
  await eventually(
    'both checks are refused',
    async () => (await data.api('agent/checks')).split('intention of web').length === 3,
  );

  data.host.process.kill('SIGSTOP');
  await world
    .shows('get --prefix --keys-only /rollcall/registry/held/web/', /data~web~/)
    .finally(() => data.host.process.kill('SIGCONT'));
  await change(world, 'revoke report web');
  await eventually('the proxy refuses', async () => (await get(app, named('web'))).endsWith('403'));
  t.notRegex(app.host.process.output(), /cannot reach an instance/);
});

test('a container is guarded at all its ports, and a caller loses its access with its token or its host', async (t) => {
  const [world, engine] = [await GuardedWorld.create(t), await startFakeEngine(t)];
  engine.run({ name: 'pg', env: ['SERVICE_NAME=db'], ports: { '80/tcp': '0.0.0.0:5432' } });
  const [data, ...apps] = await Promise.all([
    world.join('data', { flags: [`--docker=unix://${engine.path}`] }),
    ...['one', 'two'].map((node) => world.join(node, { flags: ['--callers=report'], hasGuard: false })),
  ]);
  const server = await echo(await data.container(), [80]);
  await data.machine.shell(
    `nft 'table ip nat { chain in { type nat hook prerouting priority -100; tcp dport 5432 dnat to 172.17.0.2:80; };
      chain own { type nat hook output priority -100; fib daddr type local tcp dport 5432 dnat to 172.17.0.2:80; }; }'`,
  );
  await world.machine.shell(`ip route add 172.17.0.0/24 via ${data.address}`);
  const both = (passes) => [
    { host: data.address, port: 5432, passes },
    { host: '172.17.0.2', port: 80, passes },
  ];
  await Promise.all([world.shows(keys, /report\/one.*report\/two/s), ...apps.map((app) => app.sees('db', 1))]);
  t.deepEqual(await surprises(world.machine, both(true)), []);
  await change(world, 'allow report db');
  await change(world, 'mode db enforce');
  t.deepEqual(await surprises(world.machine, both(false)), []);
  await echo(data.machine, [6432, 9187]);
  engine.run({
    name: 'pg2',
    env: ['SERVICE_NAME=db'],
    ports: { '80/tcp': '0.0.0.0:6432', '9187/tcp': '0.0.0.0:9187' },
  });
  const suffixed = (passes) => [6432, 9187].map((port) => ({ host: data.address, port, passes }));
  await world.shows(keys, /~6432.*~9187/s);
  t.deepEqual(
    [await surprises(world.machine, suffixed(false)), await surprises(apps[0].machine, suffixed(true))],
    [[], []],
  );
  const [one, two] = await Promise.all(apps.map(({ machine }, at) => session(machine, `app${at}`, plain)));

  const token = (await world.run('join-token create --services=web')).trim();
  apps[0].host.argv = [...apps[0].host.argv, `--join=${token}`];
  await apps[0].host.restart();
  await Promise.all([one.ended, server.waitFor('ended app0')]);
  t.true(await isAlive(two));
  await apps[1].host.stop();
  t.true(await isAlive(two));
  await world.run('node forget two --force');
  await Promise.all([two.ended, server.waitFor('ended app1')]);
  t.notRegex(await world.run(keys), /two|callers\/report/);
});

test('a short job does not block enforce, a renamed host keeps what it has seen, and a removed one opens nothing', async (t) => {
  const [world, engine] = [await GuardedWorld.create(t), await startFakeEngine(t)];
  const [app, ...both] = await Promise.all([
    world.join('app', { flags: [`--callers=billing=${alice}`, `--docker=unix://${engine.path}`] }),
    world.join('data'),
    world.join('brief', { tokenFlags: ['--ephemeral'] }),
  ]);
  const [[data, brief], container] = [both, await app.container()];
  const calls = (passes) => both.map(({ address: host }) => ({ host, port: 5432, passes }));
  await Promise.all(both.flatMap((each) => [echo(each.machine, [5432]), each.register('db', 5432)]));
  await change(world, 'allow billing db --force');
  await world.shows(keys, /billing.*db\/brief.*db\/data/s);
  await change(world, 'allow batch db --force');
  for (const from of [world.machine, container]) await surprises(from, calls(true).slice(0, 1));
  engine.run({ name: 'job', env: ['SERVICE_NAME=batch'] });
  await world.shows(keys, /batch/);
  engine.die('job');
  await world.shows('intention show db', /allow 10.0.0.1 db/);
  await data.machine.shell('nft flush ruleset');
  data.host.argv = [...data.host.argv, '--node=renamed'];
  await data.host.restart();
  await world.shows('intention show db', /10.0.0.1, seen .* by renamed/);
  await change(world, 'allow 10.0.0.1 db');
  await change(world, 'mode db enforce');

  const open = await Promise.all(calls(true).map((place) => session(app.machine, 'alice', place, alice)));
  await Promise.all([brief.host.stop(), world.run('node forget renamed --force')]);
  await eventually('the caller has stopped filtering', async () => {
    await world.run('del --prefix /rollcall/guard/places/db/~');
    return !(await app.machine.shell('nft list ruleset')).includes('5432');
  });
  await eventually('bob is refused', async () => (await surprises(app.machine, calls(false), bob)).length === 0);
  for (const each of open) t.true(await isAlive(each));
});

test('neither a host that is removed while it is down, nor a separate proxy of root, lets a refused user in', async (t) => {
  const world = await GuardedWorld.create(t);
  const directory = temporaryDirectory(t);
  const [app, ...both] = await Promise.all([
    world.join('app', { flags: [`--callers=billing=${alice}`], directory }),
    ...['data', 'reused'].map((node) => world.join(node)),
  ]);
  const [data, reused] = both;
  const calls = (passes) => both.map(({ address: host }) => ({ host, port: 5432, passes }));
  const servers = await Promise.all([...both.map(({ machine }) => echo(machine, [5432])), echo(data.machine, [7000])]);
  await Promise.all([...both.map((each) => each.register('db', 5432)), data.register('cache', 7000)]);
  await change(world, 'allow billing db --force');
  await world.shows(keys, /billing.*db\/data.*db\/reused/s);

  await app.machine.shell(`mount -t tmpfs tmpfs /run && ln -s ${directory} /run/rollcall-guard`);
  const routes = ['--route=127.0.0.1:6000=db', '--route=127.0.0.1:6001=cache', '--listen-addr=127.0.0.1:6002'];
  const proxy = app.machine.start([...rollcall, 'proxy', ...routes], world.admin);
  await proxy.waitFor('ready');
  const relayed = (passes) => [passes, true].map((passes, at) => ({ host: '127.0.0.1', port: 6000 + at, passes }));
  t.deepEqual(await surprises(app.machine, relayed(true), bob), [], 'the mode log refuses nobody');
  await change(world, 'mode db enforce --force');
  await eventually('the proxy refuses', async () => (await surprises(app.machine, relayed(false), bob)).length === 0);
  await Promise.all([proxy.end('SIGKILL'), app.guard.end('SIGTERM')]);
  const next = app.machine.start([...rollcall, 'proxy', ...routes], world.admin);
  await next.waitFor('ready');
  t.deepEqual(await surprises(app.machine, relayed(false), bob), [], 'it needs no running guard');
  await Promise.all([next.end('SIGKILL'), app.startGuard()]);

  await Promise.all(both.map(({ host }) => host.stop()));
  for (const node of ['data', 'reused']) await world.run(`node forget ${node} --force`);
  t.notRegex(await world.run(keys), /data|reused/);
  await change(world, 'allow 10.9.0.0/24 db');
  t.deepEqual(await surprises(app.machine, calls(false), bob), []);
  t.deepEqual(await surprises(app.machine, calls(true), alice), []);

  const left = async () => (await world.run(keys)).match(/~[\d.]+~/g)?.join() ?? '';
  await world.run(`put /rollcall/nodes/successor ${reused.address}`);
  await eventually('only the open port stays', async () => (await left()) === `~${data.address}~`);

  const probe = new URL('../../network/intentions/left-port-probe.ts', import.meta.url);
  const reachAt = async (address, port) => {
    const program = `import('${probe}').then((it) => it.leftPortReach('${address}', ${port})).then(console.log)`;
    return (await world.machine.run([process.execPath, '-e', program])).stdout.trim();
  };
  await servers[0].end('SIGKILL');
  t.is(await reachAt(data.address, 5432), 'alive', 'a guard without a TCP server may have one that uses UDP');
  t.is(await reachAt(data.address, 5433), 'dead', 'nothing is at this port');
  t.is(await reachAt('10.0.1.9', 5432), 'dead', 'no machine has this address');
});

test('a restore opens no instance that is newer than its backup to a refused user, and doctor names what it has opened', async (t) => {
  const [directory, saved] = [temporaryDirectory(t), temporaryDirectory(t)];
  const world = await GuardedWorld.create(t, { directory });
  const app = await world.join('app', { flags: [`--callers=billing=${alice}`] });
  await change(world, 'allow billing db --force');
  await change(world, 'mode db enforce --force');
  await world.run(`snapshot save ${saved}/backup.db`);
  await app.register('cache', 6379);
  await change(world, 'allow billing cache --force');
  await change(world, 'mode cache enforce --force');
  const late = await world.join('late');
  const calls = (passes) => [{ host: late.address, port: 5432, passes }];
  const becomes = (passes) =>
    eventually(`passes: ${passes}`, async () => (await surprises(app.machine, calls(passes), alice)).length === 0);
  await Promise.all([echo(late.machine, [5432]), late.register('db', 5432)]);
  await app.sees('db', 1);
  await becomes(true);

  await Promise.all([late.host.stop(), world.core.end('SIGKILL')]);
  await world.machine.shell(
    `cp ${directory}/tls/ca.pem ${directory}/tls/ca-key.pem ${saved}; mkdir ${saved}/old; mv ${directory}/* ${saved}/old`,
  );
  await world.startCore(`--init-dir=${saved}`, `--from-backup=${saved}/backup.db`);
  await change(world, 'allow 10.9.0.0/24 db');
  await world.shows('doctor', /a restore has weakened the intention of cache: removed/);
  t.deepEqual(await surprises(app.machine, calls(false), bob), []);
  t.deepEqual(await surprises(app.machine, calls(true), alice), []);

  await late.host.start();
  await becomes(false);
  await Promise.all([late.host.stop(), world.core.end('SIGKILL')]);
  await late.host.start();
  await late.register('db', 5439, { ID: 'second' });
  await eventually('a new plan', async () => /\b5439\b/.test(await late.machine.shell('nft list ruleset')));
  t.deepEqual(await surprises(app.machine, calls(false), alice), [], 'it stays closed after a restart');
});

test('the port of `rollcall run` is guarded before its process starts', async (t) => {
  const world = await GuardedWorld.create(t);
  const directory = temporaryDirectory(t);
  const data = await world.join('data', { directory });
  await data.machine.shell(`mount -t tmpfs tmpfs /run && ln -s ${directory} /run/rollcall-guard`);
  for (const service of ['api', 'db']) await change(world, `allow 10.9.0.0/24 ${service} --force`);
  await change(world, 'mode api enforce --force');
  await data.register('db', 5432);
  await world.shows(keys, /places\/db/);
  const run = [...rollcall, ...'run --service=api --port=8031 -- nft list ruleset'.split(' ')];
  t.regex((await data.machine.run(run)).stdout, /8031/);

  const runAt = (port) => run.map((word) => word.replace('8031', port));
  await data.guard.end('SIGTERM');
  t.regex((await data.machine.run(runAt('8034'))).stderr, /has not confirmed that port 8034 is guarded/);
  const stopped = await data.machine.run(['timeout', '--preserve-status', '4', ...runAt('8037')]);
  t.deepEqual([stopped.stdout, /has not confirmed/.test(stopped.stderr)], ['', false], 'SIGTERM ends the wait');
  await data.startGuard();

  await change(world, 'allow billing new --force');
  await change(world, 'mode new enforce --force');
  await eventually('the host has saved it', async () =>
    readFileSync(`${directory}/host/intentions.json`, 'utf8').match(/"new".*enforce/),
  );
  await world.core.end('SIGKILL');
  await data.host.restart();
  t.regex((await data.machine.run(runAt('8035'))).stdout, /8035/, 'the host does not know its address now');
  const ofNew = runAt('8036').map((word) => word.replace('=api', '=new'));
  t.regex((await data.machine.run(ofNew)).stdout, /8036/, 'nor has it ever read the callers of this service');
});

test('the virtual name works where the plain one does: behind NAT, and at a machine that was opened', async (t) => {
  const world = await GuardedWorld.create(t);
  const [data, app] = await Promise.all([world.join('data'), world.join('app', { isVirtual: true, hasGuard: false })]);
  await Promise.all([echo(data.machine, [5432]), data.register('db', 5432)]);
  await app.sees('db', 1);
  await change(world, 'allow 10.0.0.1 db');
  await world.shows(keys, /places/);
  await change(world, 'mode db enforce');
  const agree = (passes) =>
    eventually(
      `both names: ${passes}`,
      async () => (await surprises(app.machine, everyWay(passes), alice)).length === 0,
    );
  await agree(false);
  await world.shows('intention show db', /seen .* by app/);
  await data.machine.run([...data.guardCommand, 'open']);
  await agree(true);
  await data.machine.run([...data.guardCommand, 'close']);
  await agree(false);
  await world.machine.shell(`nft 'table ip nat { chain out { type nat hook postrouting priority 100;
    ip saddr ${app.address} ip daddr ${data.address} snat to 10.0.0.1; }; }'`);
  await agree(true);
  t.pass();
});
