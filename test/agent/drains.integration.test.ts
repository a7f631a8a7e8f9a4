// How long a drain lasts, with real agents that have not joined, on Debian's etcd.

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { memoryDirectory, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { put } from './agent-host.ts';
import { startFakeEngine } from './docker/fake-engine.ts';
import { RegistryEtcd } from './registry-etcd.ts';

const test = withTools('etcd');

async function site(t: ExecutionContext) {
  const etcd = await RegistryEtcd.start(t);
  const endpoints = `--endpoints=${etcd.endpoint}`;
  const [dataDir, configDir] = [memoryDirectory(t), memoryDirectory(t)];
  // The keeper, which stays while the agent is away.
  await startRollcall(t, ['dns', endpoints, '--listen=127.0.0.1:0', '--ttl=0s']);
  const below = async (kind: string, revision = 0): Promise<string[]> =>
    Object.keys(await etcd.keys(`/rollcall/${kind}/`, revision)).map((key) => key.replace(`/rollcall/${kind}/`, ''));
  const becomes = async (kind: string, ...expected: string[]): Promise<void> => {
    let found = '';
    await eventually(
      () => `${kind}: ${expected}, not ${found}`,
      async () => {
        found = `${(await below(kind)).map((key) => key.replace(/~[^~]*$/, ''))}`;
        return found === `${expected}`;
      },
    );
  };
  return {
    etcd,
    endpoints,
    dataDir,
    becomes,
    file: join(configDir, 'web.yaml'),
    define: (fields: object) =>
      writeFileSync(join(configDir, 'web.yaml'), JSON.stringify({ service: 'web', checks: [], ...fields })),
    agent: (...more: string[]) =>
      startRollcall(t, [
        ...['agent', endpoints, '--http-addr=127.0.0.1:0', '--node=a', '--advertise=192.0.2.1'],
        ...[`--data-dir=${dataDir}`, `--config-dir=${configDir}`, ...more],
      ]),
    async run(command: string): Promise<string> {
      const { exitCode, stderr, stdout } = await runToEnd([endpoints, ...command.split(' ')]);
      t.is(exitCode, 0, stderr);
      return stdout;
    },
    /** The instances that were registered without a mark at any revision since this one. */
    async offeredSince(start: number): Promise<string[]> {
      const offered = new Set<string>();
      for (let [revision, end] = [start, await etcd.revision()]; revision <= end; revision++) {
        const marks = await below('registry/drained', revision);
        for (const key of await below('services', revision)) if (!marks.includes(key)) offered.add(key);
      }
      return [...offered];
    },
  };
}

test('a drain outlasts every stop and what changes meanwhile, and ends with the definition', async (t) => {
  const { agent, becomes, define, etcd, file, offeredSince, run } = await site(t);
  define({ id: 'x', port: 80 });
  let running = await agent();
  await becomes('services', 'web/a~x');
  await run('service drain web x');
  const start = await etcd.revision();
  for (const [signal, service, port] of [
    ['SIGINT', 'web', 80],
    ['SIGINT', 'web', 81],
    ['SIGTERM', 'web', 82],
    ['SIGKILL', 'shop', 83],
  ] as const) {
    await running.end(signal);
    define({ id: 'x', service, port });
    running = await agent();
    await eventually('its new port', async () =>
      `${Object.values(await etcd.keys('/rollcall/services/'))}`.includes(`"port":${port}`),
    );
    await becomes('services', `${service}/a~x`);
  }
  t.deepEqual(await offeredSince(start), []);
  await becomes('registry/drained', 'shop/a~x', 'shop/a~x');

  await running.end('SIGINT');
  rmSync(file);
  await agent();
  await becomes('registry/drained');
});

test('the drains of a host follow it to its new name, also with the default ids, and leave a copy alone', async (t) => {
  const { agent, becomes, dataDir, define, etcd, offeredSince, run } = await site(t);
  define({ port: 80 });
  const first = await agent();
  await becomes('services', 'web/a~a-web-80');
  await run('service drain web a-web-80');
  await run('node drain a');
  const start = await etcd.revision();
  await first.end('SIGTERM');
  const second = await agent('--node=b');
  await becomes('services', 'web/b~b-web-80');
  await becomes('registry/drained-nodes', 'b');
  t.deepEqual(await offeredSince(start), []);

  await second.end('SIGINT');
  const copy = memoryDirectory(t);
  cpSync(dataDir, copy, { recursive: true });
  await agent('--node=c', `--data-dir=${copy}`);
  await run('service wait web c-web-80');
  await becomes('registry/drained-nodes', 'b');

  await run('node drain b --undo');
  await run('service drain web b-web-80 --undo');
  await agent('--node=b');
  await run('service wait web b-web-80');
});

test('the drain of a container outlasts its restart at another port, and ends with its removal', async (t) => {
  const { agent, becomes, etcd, offeredSince, run } = await site(t);
  const engine = await startFakeEngine(t);
  const at = (port: number) => ({ name: 'shop', ports: { '80/tcp': `0.0.0.0:${port}` }, env: ['SERVICE_NAME=web'] });
  engine.set(at(8080));
  await agent(`--docker=unix://${engine.path}`);
  await becomes('services', 'web/a~a:shop:80');
  await run('service drain web a:shop:80');
  const start = await etcd.revision();
  engine.die('shop');
  await becomes('services');
  engine.run(at(8081));
  await becomes('services', 'web/a~a:shop:80');
  t.deepEqual(await offeredSince(start), []);
  engine.die('shop');
  engine.emit('shop', 'destroy');
  await becomes('registry/drained');
});

test('a drain outlasts a "run" that is killed or whose program crashes, but not one that is stopped', async (t) => {
  const { becomes, endpoints, etcd, offeredSince, run } = await site(t);
  const flags = [endpoints, '--node=a', '--service=web', '--id=x', '--address=192.0.2.1', '--check=none', '--drain=0s'];
  // The command ends with its wrapper.
  const wrap = (port: number) =>
    spawnRollcall(t, [
      'run',
      ...flags,
      `--port=${port}`,
      '--lease-ttl=3s',
      '--',
      'sh',
      '-c',
      'while kill -0 $PPID; do sleep 0.2; done',
    ]);
  const first = wrap(80);
  await run('service wait web x');
  await run('service drain web x');
  const start = await etcd.revision();
  await first.end('SIGKILL');
  await becomes('services');
  const crashes = ['run', ...flags, '--port=82', '--', 'sh', '-c', 'sleep 2; kill -9 $$'];
  t.like(await spawnRollcall(t, crashes).ended, { code: 137 });
  await becomes('services');
  const second = wrap(81);
  await becomes('services', 'web/a~x');
  t.deepEqual(await offeredSince(start), []);
  await second.end('SIGTERM');
  await becomes('registry/drained');
  const third = wrap(80);
  await run('service wait web x');
  await third.end('SIGTERM');
});

test('a copy offers no address of its original, and a reset keeps only what is true of every copy', async (t) => {
  const { agent, becomes, dataDir, define, etcd } = await site(t);
  define({ id: 'file', address: '192.0.2.1', port: 80 });
  const original = await agent();
  const api = `${await original.readyUrl()}/v1/agent`;
  const Check = { TCP: '192.0.2.1:80', Interval: '1h', Status: 'passing' };
  for (const fields of [{ ID: 'address', Address: '192.0.2.1' }, { ID: 'check', Check }, { ID: 'shared' }])
    await put(`${api}/service/register`, { Name: 'web', Port: 80, ...fields });
  await put(`${api}/maintenance?enable=true`);
  await original.end('SIGINT');
  // Both agents run on one machine, whose interfaces lack that address.
  const machine = join(dataDir, 'node.json');
  writeFileSync(machine, JSON.stringify({ ...JSON.parse(readFileSync(machine, 'utf8')), addresses: ['192.0.2.1'] }));
  const plain = memoryDirectory(t);
  cpSync(dataDir, plain, { recursive: true });
  const statuses = async (): Promise<string> =>
    `${(await etcd.instances()).filter((it) => !it.includes('check')).toSorted()}`;

  const copy = await agent('--node=b', '--advertise=192.0.2.2', `--data-dir=${plain}`);
  await put(`${await copy.readyUrl()}/v1/agent/maintenance?enable=false`);
  await eventually(
    'its instances',
    async () => (await statuses()) === 'web/address critical,web/file critical,web/shared passing',
  );
  await copy.end('SIGINT');

  writeFileSync(join(dataDir, 'of-a-later-release.json'), '{}');
  const { stderr } = await runToEnd(['node', 'reset', `--data-dir=${dataDir}`]);
  t.regex(stderr, /removed the service address.*\n.*removed the service check/);
  t.deepEqual(readdirSync(dataDir).toSorted(), ['definitions.json', 'format', 'node.json', 'registrations.log']);
  await agent('--node=c', '--advertise=192.0.2.3');
  await becomes('services', 'web/c~file', 'web/c~shared');
  t.is(await statuses(), 'web/file critical,web/shared passing');

  const other = memoryDirectory(t);
  writeFileSync(join(other, 'letter.txt'), '');
  t.regex((await runToEnd(['node', 'reset', `--data-dir=${other}`])).stderr, /is not the data directory of a host/);
  t.deepEqual(readdirSync(other), ['letter.txt']);
});
