// `rollcall run` as its users run it: a separate process around a real command, against Debian's
// etcd.

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import anyTest, { type ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { type Running, rollcallBin, spawnProgram, spawnRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { RegistryEtcd } from './registry-etcd.ts';

const test = anyTest.serial;
const withEtcd = withTools('etcd').serial;

const nowhere = 'http://127.0.0.1:1';

/** A command that runs this script in node. */
function script(text: string): readonly string[] {
  return ['--', process.execPath, '-e', text];
}

function wrap(t: ExecutionContext, endpoint: string, args: readonly string[]): Running {
  const identity = ['--service', 'web', '--address', '127.0.0.1', '--node', 'host-a'];
  // A busy machine may keep a wrapper from renewing its lease for seconds.
  return spawnRollcall(t, ['run', '--endpoints', endpoint, ...identity, '--lease-ttl', '60s', ...args]);
}

function holds(etcd: RegistryEtcd, expected: readonly string[]): Promise<true> {
  const wanted = JSON.stringify(expected);
  return eventually(`etcd to hold ${wanted}`, async () => JSON.stringify(await etcd.instances()) === wanted);
}

withEtcd(
  'a process is registered while it runs, knows its registration, and takes it along when it ends',
  async (t) => {
    const etcd = await RegistryEtcd.start(t);
    const wrapper = wrap(t, etcd.endpoint, [
      ...['--port', '8080', '--check', 'none', '--tag', 'v2', '--tag', 'blue', '--meta', 'version=1.4'],
      ...['--weight', '10', '--priority', '2', '--drop-expired'],
      ...script(`
      const { PORT, ROLLCALL_SERVICE, ROLLCALL_INSTANCE_ID, ROLLCALL_ADDRESS } = process.env;
      process.on('SIGUSR2', () => process.exit(42));
      console.log([PORT, ROLLCALL_SERVICE, ROLLCALL_INSTANCE_ID, ROLLCALL_ADDRESS].join(' '));
      setInterval(() => {}, 1000);
    `),
    ]);
    await holds(etcd, ['web/host-a-web-8080 passing']);
    const [value] = Object.values(await etcd.keys('/rollcall/services/'));
    t.like(JSON.parse(value!), {
      weight: 10,
      priority: 2,
      dropExpired: true,
      ...{ service: 'web', localId: 'host-a-web-8080', address: '127.0.0.1', port: 8080, node: 'host-a' },
      ...{ tags: ['v2', 'blue'], meta: { version: '1.4' } },
    });
    await eventually('the process to be up', () => wrapper.stdout.endsWith('\n'));
    wrapper.kill('SIGUSR2');
    t.deepEqual(await wrapper.ended, { code: 42, signal: null });
    t.deepEqual(await etcd.instances(), []);
    t.is(wrapper.stdout, '8080 web host-a-web-8080 127.0.0.1\n', 'stdout belongs to the command');
  },
);

withEtcd('SIGTERM: the instance leaves the answers before the process gets the signal', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const wrapper = wrap(t, etcd.endpoint, [
    ...['--port', '8080', '--check', 'none', '--drain', '100ms'],
    ...script(`
      const body = JSON.stringify({ key: btoa('/rollcall/services/'), range_end: btoa('/rollcall/services0') });
      const ask = async () => (await (await fetch('${etcd.endpoint}/v3/kv/range', { method: 'POST', body })).json()).kvs;
      process.on('SIGTERM', async () => {
        const [{ value }] = await ask();
        console.log('at SIGTERM: ' + JSON.parse(atob(value)).status);
        process.exit(7);
      });
      setInterval(() => {}, 1000);
      console.log('up');
    `),
  ]);
  await holds(etcd, ['web/host-a-web-8080 passing']);
  await eventually('the process to be up', () => wrapper.stdout === 'up\n');
  wrapper.kill('SIGTERM');
  t.deepEqual(await wrapper.ended, { code: 7, signal: null });
  t.is(wrapper.stdout, 'up\nat SIGTERM: draining\n');
  t.deepEqual(await etcd.instances(), []);
});

withEtcd(
  'with a check the instance passes only when the check does; other signals go to the process as they are',
  async (t) => {
    const etcd = await RegistryEtcd.start(t);
    const port = await freePort();
    const wrapper = wrap(t, etcd.endpoint, [
      ...['--port', String(port), '--id', 'w1', '--check', 'http:/healthz', '--interval', '200ms'],
      ...script(`
      let code = 200;
      process.on('SIGUSR1', () => {
        require('node:http').createServer((q, r) => r.writeHead(q.url === '/healthz' ? code : 404).end()).listen(process.env.PORT, '127.0.0.1');
      });
      process.on('SIGHUP', () => (code = 500));
      setInterval(() => {}, 1000);
      console.log('up');
    `),
    ]);
    await eventually('the process to be up', () => wrapper.stdout === 'up\n');
    await holds(etcd, ['web/w1 critical']);
    wrapper.kill('SIGUSR1');
    await holds(etcd, ['web/w1 passing']);
    wrapper.kill('SIGHUP');
    await holds(etcd, ['web/w1 critical']);
    wrapper.kill('SIGINT');
    t.deepEqual(await wrapper.ended, { code: 130, signal: null }, 'killed by a signal: 128 plus its number');
    t.deepEqual(await etcd.instances(), []);
  },
);

withEtcd('a killed wrapper leaves its registration to the lease', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const wrapper = wrap(t, etcd.endpoint, [
    ...['--port', '8080', '--check', 'none', '--lease-ttl', '2s'],
    ...script('console.log(process.pid); setInterval(() => {}, 1000);'),
  ]);
  await holds(etcd, ['web/host-a-web-8080 passing']);
  const pid = Number(await eventually('the pid of the process', () => wrapper.stdout.trim() || undefined));
  t.teardown(() => process.kill(pid, 'SIGKILL'));
  wrapper.kill('SIGKILL');
  await holds(etcd, []);
  t.notThrows(() => process.kill(pid, 0), 'the process itself goes on');
});

withEtcd('without a cluster the process runs all the same, and is registered when the cluster comes', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  await etcd.kill();
  const wrapper = wrap(t, etcd.endpoint, [
    ...['--port', '8080', '--check', 'none'],
    ...script("console.log('up'); setInterval(() => {}, 1000);"),
  ]);
  await eventually('the process to be up', () => wrapper.stdout === 'up\n');
  await etcd.restart();
  await holds(etcd, ['web/host-a-web-8080 passing']);
  wrapper.kill('SIGTERM');
  t.deepEqual(await wrapper.ended, { code: 143, signal: null });
});

withEtcd('a server that goes into the background stays registered until it ends', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const server = "require('http').createServer((_, r) => r.end()).listen(0, () => console.log(process.pid))";
  const start = `
    const { spawn } = require('child_process');
    spawn(process.execPath, ['-e', ${JSON.stringify(server)}], { detached: true, stdio: 'inherit' }).unref();`;
  for (const stop of ['wrapper', 'server']) {
    const wrapper = wrap(t, etcd.endpoint, ['--drain', '10ms', ...script(start)]);
    await eventually('the registration', async () => (await etcd.instances()).join().endsWith(' passing'));
    if (stop === 'wrapper') wrapper.kill('SIGTERM');
    else process.kill(Number(wrapper.stdout));
    t.deepEqual(await wrapper.ended, { code: 0, signal: null });
    t.deepEqual(await etcd.instances(), []);
    // A process that has ended has no environment, even if nobody has looked after it.
    t.is(await readFile(`/proc/${wrapper.stdout.trim()}/environ`, 'utf8').catch(() => ''), '');
  }
});

test('exit codes pass through although there is no cluster', async (t) => {
  const cases: readonly (readonly [command: readonly string[], code: number])[] = [
    [['true'], 0],
    [['sh', '-c', 'exit 3'], 3],
    [['sh', '-c', 'kill -9 $$'], 137],
  ];
  for (const [command, code] of cases) {
    const wrapper = wrap(t, nowhere, ['--port', '8080', '--', ...command]);
    t.deepEqual(await wrapper.ended, { code, signal: null }, command.join(' '));
  }
});

test('SIGTERM reaches the process at once if nobody can have found it', async (t) => {
  const wrapper = wrap(t, nowhere, [
    ...['--port', '8080', '--drain', '1h'],
    ...script("process.on('SIGTERM', () => process.exit(9)); console.log('up'); setInterval(() => {}, 1000);"),
  ]);
  await eventually('the process to be up', () => wrapper.stdout === 'up\n');
  wrapper.kill('SIGTERM');
  t.deepEqual(await wrapper.ended, { code: 9, signal: null });
});

withEtcd('a second SIGTERM ends the drain', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const wrapper = wrap(t, etcd.endpoint, [
    ...['--port', '8080', '--check', 'none', '--drain', '1h'],
    ...script("process.on('SIGTERM', () => process.exit(9)); console.log('up'); setInterval(() => {}, 1000);"),
  ]);
  await holds(etcd, ['web/host-a-web-8080 passing']);
  await eventually('the process to be up', () => wrapper.stdout === 'up\n');
  wrapper.kill('SIGTERM');
  await holds(etcd, ['web/host-a-web-8080 draining']);
  wrapper.kill('SIGTERM');
  t.deepEqual(await wrapper.ended, { code: 9, signal: null });
});

test('a command that cannot be started: 127 if it is not there, 126 if it cannot be run', async (t) => {
  const missing = wrap(t, nowhere, ['--port', '8080', '--', 'no-such-command']);
  t.deepEqual(await missing.ended, { code: 127, signal: null });
  t.regex(missing.stderr, /cannot start \\?"no-such-command\\?": not found/);
  const directory = wrap(t, nowhere, ['--port', '8080', '--', '/tmp']);
  t.deepEqual(await directory.ended, { code: 126, signal: null });
  t.regex(directory.stderr, /cannot start \\?"\/tmp\\?": not executable/);
});

test('wrong usage starts nothing and names the flag', async (t) => {
  const cases: readonly (readonly [args: readonly string[], line: RegExp])[] = [
    [['--port', '8080'], /nothing to run: expected -- CMD/],
    [['--port', '8080', '--service', 'a b', '--', 'true'], /--service: "a b" cannot be a DNS label/],
    [
      ['--port', '8080', '--check', 'ping', '--', 'true'],
      /--check: expected http:\/PATH, an http URL, tcp, tcp:HOST:PORT, grpc or none, got "ping"/,
    ],
    [['--port', '8080', '--check', 'tcp:x', '--', 'true'], /--check: expected HOST:PORT/],
    [['--port', '8080', '--meta', 'x', '--', 'true'], /--meta: expected name=value, got "x"/],
  ];
  for (const [args, line] of cases) {
    const wrapper = wrap(t, nowhere, args);
    t.deepEqual(await wrapper.ended, { code: 2, signal: null }, args.join(' '));
    t.regex(wrapper.stderr, line);
  }
});

withEtcd(
  'without flags, name and port come from the command, also when it moves, and nothing of it stays',
  async (t) => {
    const etcd = await RegistryEtcd.start(t);
    const directory = await mkdtemp(join(tmpdir(), 'rollcall-run-'));
    t.teardown(() => rm(directory, { recursive: true }));
    await writeFile(join(directory, 'package.json'), '{"name":"@shop/orders"}');
    const server = `
    const { createServer } = require('node:net');
    const open = () => {
      const server = createServer((socket) => socket.on('error', () => {}).resume());
      server.listen(0, '0.0.0.0', () => console.log(process.pid + ' ' + server.address().port));
      return server;
    };
    const first = open();
    process.on('SIGUSR2', () => first.close(open));
  `;
    await writeFile(join(directory, 'server.js'), server);
    // Like npm, the shell does not pass on the signal.
    const command = ['--', 'sh', '-c', `${process.execPath} server.js; true`];
    const flags = ['--address', '127.0.0.1', '--node', 'host-a', '--drain', '0s', '--interval', '200ms'];
    const rollcall = [process.execPath, rollcallBin, 'run', '--endpoints', etcd.endpoint, ...flags, ...command];
    const wrapper = spawnProgram(t, ['sh', '-c', `cd ${directory} && exec "$@"`, 'sh', ...rollcall]);
    const listens = (number: number) =>
      eventually(`port number ${number}`, () => {
        const lines = [...wrapper.stdout.matchAll(/^(\d+) (\d+)\n/gm)];
        return lines[number - 1]?.slice(1).map(Number);
      });
    const isAt = (port: number) =>
      eventually(`orders to be at ${port}`, async () => {
        const [value, ...others] = Object.values(await etcd.keys('/rollcall/services/orders/'));
        const instance = JSON.parse(value ?? '{}') as { port?: number; status?: string };
        return others.length === 0 && instance.port === port && instance.status === 'passing';
      });
    const [pid, port] = await listens(1);
    await isAt(port!);
    await eventually('the name in the terminal', () =>
      wrapper.stderr.includes(`orders can be resolved as orders.service.rollcall.internal (127.0.0.1:${port})`),
    );
    process.kill(pid!, 'SIGUSR2');
    const [, next] = await listens(2);
    await isAt(next!);
    wrapper.kill('SIGTERM');
    t.is((await wrapper.ended).code, 143);
    // It stays a zombie until the first process of the host looks.
    await eventually('the end of the server', () => {
      try {
        return !process.kill(pid!, 0);
      } catch {
        return true;
      }
    });
    t.deepEqual(await etcd.instances(), []);
  },
);

test('a command that does not end within --stop-timeout is killed', async (t) => {
  const stubborn = script(`process.on('SIGTERM', () => {}); console.log('running'); setInterval(() => {}, 1000);`);
  const wrapper = wrap(t, nowhere, ['--port', '0', '--drain', '0s', '--stop-timeout', '100ms', ...stubborn]);
  await eventually('the command runs', () => wrapper.stdout.includes('running'));
  t.like(await wrapper.end('SIGTERM'), { code: 137 });
});

withEtcd('a second start replaces the first only once it listens, and its end removes nothing', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const port = await freePort();
  const start = (tag: string, reusePort: boolean): Running =>
    wrap(t, etcd.endpoint, [
      ...['--port', `${port}`, '--tag', tag, '--drain', '0s', '--lease-ttl', '10m'],
      ...script(`
        process.on('SIGUSR2', () => net.createServer().listen({ port: ${port}, host: '127.0.0.1', reusePort: ${reusePort} }));
        console.log('up');
        setInterval(() => {}, 1000);
      `),
    ]);
  const listen = async (wrapper: Running): Promise<void> => {
    await eventually('the process to be up', () => wrapper.stdout === 'up\n');
    wrapper.kill('SIGUSR2');
  };
  const hasTag = (tag: string) =>
    eventually(`the tag ${tag}`, async () =>
      Object.values(await etcd.keys('/rollcall/services/'))
        .join()
        .includes(`"${tag}"`),
    );
  const passing = [`web/host-a-web-${port} passing`];
  const first = start('first', true);
  await listen(first);
  await holds(etcd, passing);
  const before = await etcd.revision();

  const failing = start('failing', false);
  await eventually('the warning', () => failing.stderr.includes('stays registered until this one listens'));
  await listen(failing);
  t.is((await failing.ended).code, 1);
  for (let revision = await etcd.revision(); revision >= before; revision--)
    t.deepEqual(await etcd.instances(revision), passing);

  const sharing = start('sharing', true);
  await listen(sharing);
  await hasTag('sharing');
  sharing.kill('SIGTERM');
  await sharing.ended;
  // Without its watch, the first would notice that at its audit, after ten minutes.
  await hasTag('first');
  await first.end('SIGTERM');
});
