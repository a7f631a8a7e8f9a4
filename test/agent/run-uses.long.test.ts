// `rollcall run` with real programs: what `--uses` gives them, and what the registry says about them, with an agent and
// without one.

import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, rollcallBin, spawnProgram, spawnRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { startHttpInstance } from '../proxy/xds/http-instance.ts';
import { portsOfUses } from '../proxy/xds/table-clients.ts';
import { startXdsSite } from '../proxy/xds/xds-site.ts';

const ways = {
  'with an agent': ({ api }) => [`--agent=${api}`],
  'without an agent': ({ endpoint }) => [`--endpoints=${endpoint}`],
};
const programs = join(root, 'test/clients/programs');

withTools('go', 'python3').serial('ten rolling deploys and a restart of the host lose no request', async (t) => {
  t.timeout(300_000);
  const [site, built] = [await startXdsSite(t), join(temporaryDirectory(t), 'used')];
  t.like(await execute('go', ['build', '-o', built, join(programs, 'used.go')], { timeoutMs: 200_000 }), { code: 0 });
  const run = (flags, command) => spawnRollcall(t, ['run', `--agent=${site.api}`, ...flags, '--', ...command]);
  // It ends at once at SIGTERM, so only the drain protects its requests.
  const deploy = async (name) => {
    const server = `http.createServer((_, it) => setTimeout(() => it.end('${name}'), 20)).listen(process.env.PORT)`;
    const flags = ['--service=prices', `--port=${await freePort()}`, '--check=http:/', '--drain=2s'];
    const started = run(flags, [process.execPath, '-e', server]);
    t.teardown(() => started.end('SIGTERM'));
    return started;
  };
  let old = await deploy('v0');
  await site.must('service wait prices');
  const node = [process.execPath, join(root, 'test/clients/used-client.ts')];
  const clients = [
    ...[node, ['/usr/bin/python3', join(programs, 'used.py')], [built]].map((command) =>
      run(['--service=shop', '--port=0', '--drain=0s', '--uses=prices'], command),
    ),
    spawnProgram(t, node, { CONSUL_HTTP_ADDR: site.api }),
  ];
  t.teardown(() => Promise.all(clients.map((client) => client.end('SIGTERM'))));
  const allGet = (name) => Promise.all(clients.map((client) => client.waitFor(`${name}\n`)));
  const goOn = async () => {
    const before = clients.map(({ stdout }) => stdout.length);
    await eventually('further requests', () => clients.every(({ stdout }, at) => stdout.length > before[at] + 60));
  };
  await allGet('v0');
  for (let version = 1; version <= 10; version++) {
    const next = await deploy(`v${version}`);
    await allGet(`v${version}`);
    await old.end('SIGTERM');
    old = next;
    if (version % 4 !== 0) continue;
    await site.host.end(version === 4 ? 'SIGTERM' : 'SIGKILL');
    await goOn();
    await site.startHost();
  }
  await goOn();
  t.deepEqual(
    clients.map(({ stdout }) => stdout.match(/^error.*/gm)),
    [null, null, null, null],
  );
});

for (const [way, flagsOf] of Object.entries(ways)) {
  test(`${way}, --uses follows tags, aliases and rules for any protocol, and drains see its connections`, async (t) => {
    const site = await startXdsSite(t);
    const databases = {};
    for (const id of ['a', 'b']) {
      const server = createServer((socket) => socket.on('error', () => {}).on('data', () => socket.write(id)));
      await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
      t.teardown(() => server.close());
      databases[id] = (tags) => site.put('db', id, { port: server.address().port, tags });
      await databases[id](id === 'a' ? ['primary'] : []);
    }
    for (const id of ['stable', 'canary'])
      await site.put('web', id, { port: (await startHttpInstance(t, id)).port, tags: [id], protocol: 'http' });
    for (const words of ['alias set www web', 'split web canary=0', 'rules set web --tag-header=x-version'])
      await site.must(`service ${words}`);
    const ports = await portsOfUses(t, flagsOf(site), ['DB=primary.db', 'www', 'absent']);
    const get = async (headers) => (await fetch(`http://127.0.0.1:${ports.WWW}/0`, { headers })).text();
    const open = (port) => connect(port, '127.0.0.1').on('error', () => {});
    const ask = async (socket) => `${(await nextEvent(socket.write('?') && socket, 'data'))[0]}`;

    t.deepEqual([await get(), await get(), await get({ 'x-version': 'canary' })], ['stable', 'stable', 'canary']);
    t.is((await nextEvent(open(ports.ABSENT), 'error'))[0].code, 'ECONNREFUSED');
    const session = open(ports.DB);
    t.teardown(() => session.destroy());
    t.is(await ask(session), 'a');
    await eventually('the caller', async () => /shop \(route\)/.test((await site.run('service callers web')).stdout));

    const talking = setInterval(() => session.write('?'), 200);
    const drain = await site.run('service drain db a --timeout=3s').finally(() => clearInterval(talking));
    t.is(drain.code, 1);
    t.regex(drain.stderr, /db\/a/);
    await databases.b(['primary']);
    await eventually('the new primary', async () => {
      const socket = open(ports.DB);
      return (
        (await ask(socket)
          .catch(() => '')
          .finally(() => socket.destroy())) === 'b'
      );
    });
    session.destroy();
    await site.must('service drain db a');
  });

  test(`${way}, the record has the real check, and an orderly stop is a drain`, async (t) => {
    const [site, port] = [await startXdsSite(t), await freePort()];
    const run = (...rest) => spawnRollcall(t, ['run', ...flagsOf(site), `--port=${port}`, '--interval=200ms', ...rest]);
    const failing = run('--service=db', '--', 'sleep', '600');
    t.teardown(() => failing.end('SIGTERM'));
    await eventually('the advice', async () => /nothing listens/.test((await site.run('explain db')).stdout));
    await failing.end('SIGTERM');
    const web = run(
      '--service=web',
      '--check=http:/',
      '--drain=1s',
      '--',
      process.execPath,
      '-e',
      `http.createServer((_, it) => it.end()).listen(${port})`,
    );
    t.teardown(() => web.end('SIGTERM'));
    await site.must('service wait web');
    const [{ Checks }] = await (await fetch(`${site.api}/v1/health/service/web`)).json();
    t.like(
      Checks.find(({ CheckID }) => CheckID === 'http'),
      { Type: 'http', Output: '200 OK' },
    );
    await web.end('SIGTERM');
    const history = await eventually(
      'the history',
      async () => /passing > draining.*/s.exec((await site.run('service history web')).stdout)?.[0],
    );
    t.notRegex(history, /critical|maintenance/);
  });
}

test('a folder that is too large for the variables of a process is named', async (t) => {
  const site = await startXdsSite(t);
  for (let at = 0; at < 60; at++)
    await fetch(`${site.api}/v1/kv/many/K${at}`, { method: 'PUT', body: 'x'.repeat(120_000) });
  for (const flagsOf of Object.values(ways)) {
    const { code, stderr } = await execute(rollcallBin, [
      'run',
      ...flagsOf(site),
      '--service=job',
      '--port=0',
      '--env-from=many',
      '--',
      'true',
    ]);
    t.is(code, 1);
    t.regex(stderr, /--env-from many: the keys are too large/);
  }
});

test('--uses reaches another datacenter, and refuses an unknown one', async (t) => {
  const [here, there] = await Promise.all([startXdsSite(t), startXdsSite(t, ['--datacenter=dc2'])]);
  await there.put('web', 'far', { port: (await startHttpInstance(t, 'far')).port });
  await here.must(`datacenter add dc2 --urls ${there.endpoint}`);
  await eventually('the link', async () => (await fetch(`${here.api}/v1/rollcall/resolve/web?dc=dc2`)).ok);
  for (const flagsOf of Object.values(ways)) {
    const { WEB: port } = await portsOfUses(t, flagsOf(here), ['web.service.dc2.consul']);
    t.is(await eventually('an answer', async () => (await fetch(`http://127.0.0.1:${port}/0`)).text()), 'far');
  }
  const flags = [`--agent=${here.api}`, '--service=job', '--port=0', '--uses=web.service.dc9.consul'];
  const { code, stderr } = await execute(rollcallBin, ['run', ...flags, '--', 'true']);
  t.is(code, 1);
  t.regex(stderr, /--uses web: No path to datacenter/);
});

test('no flag replaces a key of --env-from silently', async (t) => {
  const site = await startXdsSite(t);
  for (const words of ['kv put app/PORT 1234', 'kv put app/DB_HOST far']) await site.must(words);
  const run = (...flags) =>
    execute(rollcallBin, ['run', `--agent=${site.api}`, '--service=job', '--env-from=app', ...flags, '--', 'true']);
  t.is((await run('--port=1234')).code, 0);
  t.regex((await run('--port=9000')).stderr, /a key sets PORT, which run itself sets to 9000/);
  t.regex((await run('--port=0', '--uses=db')).stderr, /a key sets DB_HOST.*another NAME=/);
});
