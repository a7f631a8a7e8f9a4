// `rollcall run` without credentials, on a cluster with authentication and beside a real agent.

import { join } from 'node:path';
import anyTest, { type ExecutionContext, type TestFn } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, type Running, serverArgs, spawnRollcall, startRollcall } from '../harness/rollcall.ts';

interface Cluster {
  readonly endpoint: string;
  readonly credentials: string;
  readonly ends: (() => void | Promise<void>)[];
}

interface Stored {
  readonly status: string;
  readonly port: number;
}

const test = (anyTest as TestFn<Cluster>).serial;
type Test = ExecutionContext<Cluster>;

const idle = ['--', process.execPath, '-e', 'console.log(process.pid); setInterval(() => {}, 1000)'];
const server = `
  const { ROLLCALL_ADDRESS } = process.env;
  const server = require('node:net').createServer((socket) => socket.on('error', () => {}).resume());
  server.listen(Number(process.argv[1]), '127.0.0.1', () => console.log(process.pid, ROLLCALL_ADDRESS, server.address().port));`;

test.before(async (t) => {
  const ends: Cluster['ends'] = [];
  const scope = { teardown: (end: Cluster['ends'][number]) => void ends.unshift(end) };
  const [client, peer] = (await freePorts(2)) as [number, number];
  const directory = memoryDirectory(scope);
  t.context = { endpoint: `http://127.0.0.1:${client}`, credentials: join(directory, 'credentials'), ends };
  await startRollcall(scope, [...serverArgs(join(directory, 'data'), { client, peer }), '--bcrypt-cost=4']);
  const setup = ['auth', 'setup', '--dir', t.context.credentials];
  for (const args of [setup, [...setup, '--agent=host-a', '--services=web,job,twin'], ['auth', 'enable']]) {
    t.like(await runToEnd(['--endpoints', t.context.endpoint, ...args]), { exitCode: 0 });
  }
});

test.after.always(async (t) => {
  for (const end of t.context.ends) await end();
});

function as({ context: { credentials, endpoint } }: Test, user: string): string[] {
  return ['--endpoints', endpoint, '--user', user, '--password-file', join(credentials, user)];
}

function startAgent(t: Test, port: number, ...more: string[]): Promise<Running> {
  const place = [`--http-addr=127.0.0.1:${port}`, '--node=host-a', '--advertise=127.0.0.1'];
  return startRollcall(t, ['agent', ...as(t, 'rollcall-agent-host-a'), ...place, ...more]);
}

/** The command that it wraps must print its pid first. */
async function wrap(t: Test, args: readonly string[], env: Record<string, string> = {}): Promise<Running> {
  const wrapper = spawnRollcall(t, ['run', ...args], env);
  await wrapper.waitFor('\n');
  t.teardown(() => {
    try {
      process.kill(Number.parseInt(wrapper.stdout, 10), 'SIGKILL');
    } catch {
      // It has ended with its wrapper.
    }
  });
  return wrapper;
}

async function instances(t: Test, service: string): Promise<Stored[]> {
  const get = ['get', '--prefix', '--print-value-only', `/rollcall/services/${service}/`];
  const { stdout } = await runToEnd([...as(t, 'root'), ...get]);
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as Stored]));
}

function becomes(t: Test, service: string, expected: string): Promise<true> {
  const statuses = async (): Promise<string> => (await instances(t, service)).map(({ status }) => status).join();
  return eventually(`${service} to be "${expected}"`, async () => (await statuses()) === expected);
}

function says(wrapper: Running, text: string): Promise<true> {
  return eventually(
    () => `"${text}" in:\n${wrapper.stderr}`,
    () => wrapper.stderr.includes(text),
  );
}

test('an agent with a user registers the process, which is drained before it stops', async (t) => {
  const port = await freePort();
  await startAgent(t, port);
  const flags = '--service=web --tag=v2 --meta=a.b=c --weight=0 --priority=2 --zone=z1 --drop-expired --drain=1h';
  const command = ['--interval=200ms', '--', process.execPath, '-e', server, String(await freePort())];
  const wrapper = await wrap(t, [...flags.split(' '), ...command], { CONSUL_HTTP_ADDR: `127.0.0.1:${port}` });
  await says(wrapper, 'web can be resolved');
  const [, address, listening] = wrapper.stdout.trim().split(' ');
  t.is(address, '127.0.0.1');
  t.like((await instances(t, 'web'))[0], {
    ...{ status: 'passing', node: 'host-a', address, port: Number(listening), tags: ['v2'], meta: { 'a.b': 'c' } },
    ...{ weight: 0, priority: 2, zone: 'z1', dropExpired: true },
  });
  t.regex(wrapper.stderr, /check critical -> passing/);
  wrapper.kill('SIGTERM');
  await becomes(t, 'web', 'draining');
  t.is(wrapper.child.exitCode, null, 'the process goes on');
  t.like(await wrapper.end('SIGTERM'), { code: 143 });
  await becomes(t, 'web', '');
});

test('the agent may start later and lose its memory; a killed wrapper leaves the answers', async (t) => {
  const port = await freePort();
  const env = { ROLLCALL_JOIN: 'token', CONSUL_HTTP_ADDR: `http://127.0.0.1:${port}` };
  const wrapper = await wrap(t, ['--service=job', '--port=0', '--lease-ttl=2s', ...idle], env);
  await says(wrapper, 'the agent does not answer');
  const first = await startAgent(t, port);
  await becomes(t, 'job', 'passing');
  await first.end('SIGINT');
  t.deepEqual(await instances(t, 'job'), []);
  await startAgent(t, port);
  await becomes(t, 'job', 'passing');
  wrapper.kill('SIGKILL');
  await becomes(t, 'job', 'critical');
});

test('a refusal is explained once, and nothing is called passing until the cluster has it', async (t) => {
  const port = await freePort();
  await startAgent(t, port, '--http-token=0123456789abcdef0123');
  const flags = ['--service=cache', '--port=0', `--check=tcp:127.0.0.1:${port}`, '--interval=100ms', ...idle];
  const agent = `--agent=127.0.0.1:${port}`;
  const direct = ['--address=127.0.0.1', '--node=host-a'];
  const [noUser, noRight, noToken, throughAgent] = await Promise.all([
    wrap(t, ['--endpoints', t.context.endpoint, ...direct, ...flags]),
    wrap(t, [...as(t, 'rollcall-agent-host-a'), ...direct, ...flags]),
    wrap(t, [agent, ...flags]),
    wrap(t, [agent, ...flags], { CONSUL_HTTP_TOKEN: '0123456789abcdef0123' }),
  ]);
  const advice = 'rollcall auth setup --agent host-a --services cache';
  const reasons = new Map([
    [noUser, 'user name is empty'],
    [noRight, advice],
    [noToken, '--agent-token-file'],
    [throughAgent, advice],
  ]);
  for (const [wrapper, reason] of reasons) await says(wrapper, reason);
  for (const wrapper of reasons.keys()) t.notRegex(wrapper.stderr, /passing|can be resolved/);
  await runToEnd([...as(t, 'root'), ...advice.split(' ').slice(1), '--dir', t.context.credentials]);
  for (const wrapper of [noRight, throughAgent]) await says(wrapper, 'cache can be resolved');
  for (const [wrapper, reason] of reasons) t.is(wrapper.stderr.split(reason).length, 2, wrapper.stderr);
  for (const wrapper of [noUser, noToken]) t.notRegex(wrapper.stderr, /passing|can be resolved/);
});

test('of two wrappers with one id, the newer one stays registered; other requests are refused', async (t) => {
  const port = await freePort();
  await startAgent(t, port);
  const flags = [`--agent=127.0.0.1:${port}`, '--service=twin', '--id=one', '--check=none', '--lease-ttl=3s'];
  const older = await wrap(t, [...flags, '--port=8080', ...idle]);
  await says(older, 'can be resolved');
  await says(await wrap(t, [...flags, '--port=8081', ...idle]), 'can be resolved');
  await says(older, 'another process has registered the id');
  await older.end('SIGTERM');
  t.like(await instances(t, 'twin'), [{ port: 8081, status: 'passing' }]);
  const report = { service: { service: 'twin' }, ttl: '1m', isDraining: false, isFirst: true };
  for (const wrong of [{ ttl: 'soon' }, { service: { port: 1 } }, { check: { status: 'fine' } }, { isFirst: 1 }]) {
    const body = JSON.stringify({ ...report, ...wrong });
    t.is((await fetch(`http://127.0.0.1:${port}/run/abc`, { method: 'PUT', body })).status, 400, body);
  }
});

test('--address is that of the instance, whatever the agent advertises', async (t) => {
  const port = await freePort();
  await startAgent(t, port);
  const registered = async (address: string, number: number) => {
    const flags = ['--service=web', `--address=${address}`, `--port=${number}`, '--check=none', '--drain=0s'];
    await wrap(t, [...flags, ...idle], { CONSUL_HTTP_ADDR: `127.0.0.1:${port}` });
    return eventually('the instance', async () => (await instances(t, 'web')).find((it) => it.port === number));
  };
  t.like(await registered('127.0.0.9', 80), { address: '127.0.0.9', onHostAddress: undefined });
  t.like(await registered('127.0.0.1', 81), { address: '127.0.0.1', onHostAddress: true });
});

test('a second start leaves the registration with the first, whose HTTP check the agent knows of', async (t) => {
  const [agent, port] = await freePorts(2);
  await startAgent(t, agent);
  const flags = [`--agent=127.0.0.1:${agent}`, '--service=web', '--id=same', `--port=${port}`, '--check=http:/'];
  const web = `http.createServer((_, out) => out.end()).listen(${port}, () => console.log(process.pid))`;
  const first = await wrap(t, [...flags, '--drain=0s', '--', process.execPath, '-e', web]);
  await says(first, 'can be resolved');
  const stored = async () => (await instances(t, 'web')).filter((each) => each.port === port);
  const before = await stored();
  t.like(before, [{ status: 'passing', httpPorts: [port] }]);
  const second = await wrap(t, [...flags, ...idle]);
  await says(second, 'stays registered until this one listens');
  await second.end('SIGTERM');
  t.deepEqual(await stored(), before);
  await first.end('SIGTERM');
});
