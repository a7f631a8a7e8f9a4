// Containers against an engine on a real Unix socket.

import { readFile } from 'node:fs/promises';
import test, { type ExecutionContext } from 'ava';
import { type ContainerMemory, openContainerMemory } from '../../../agent/docker/container-memory.ts';
import { type ContainerService, Containers } from '../../../agent/docker/containers.ts';
import { containerEvent, type Engine } from '../../../agent/docker/engine.ts';
import { engineAt, explainConnectFailure } from '../../../agent/docker/engine-socket.ts';
import { inspectedContainer } from '../../../agent/docker/inspected-container.ts';
import { DataFiles } from '../../../agent/store/data-files.ts';
import { silentLogger } from '../../../common/log.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { eventually } from '../../harness/eventually.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { containerId, type FakeContainer, type FakeEngine, inspectResponse, startFakeEngine } from './fake-engine.ts';

const web: FakeContainer = { name: 'web', ports: { '80/tcp': '0.0.0.0:8080' } };
const db: FakeContainer = { name: 'db', image: 'postgres', ports: { '5432/tcp': '0.0.0.0:5432' } };

function follow(
  t: ExecutionContext,
  engine: FakeEngine,
  replaced: Partial<Engine> = {},
  memory?: ContainerMemory,
  internal = false,
) {
  const log = new RecordingLogger();
  const seen: { current: readonly ContainerService[]; problems: readonly string[] } = { current: [], problems: [] };
  const containers = new Containers({
    random: seededRandom(1),
    engine: { ...engineAt(engine.path, realClock), ...replaced },
    rules: { node: 'host-a', internal, explicit: false },
    clock: realClock,
    log,
    ...(memory === undefined ? {} : { memory }),
    onServices: (services) => {
      seen.current = services;
    },
    onProblems: (problems) => {
      seen.problems = problems;
    },
  });
  t.teardown(() => containers.close());
  const names = (): string =>
    seen.current
      .map(({ definition, health }) => `${definition.service}${health ? ` ${health.status}` : ''}`)
      .join(', ');
  const becomes = (expected: string) =>
    eventually(
      () => `"${expected}"; it is "${names()}"`,
      () => names() === expected,
    );
  return { log, containers, names, becomes, seen };
}

test('containers come and go with their events, and health with its own', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  const { becomes, containers, names } = follow(t, engine);
  await containers.firstListing;
  t.is(names(), 'nginx');
  t.true(engine.requests.indexOf('/events') < engine.requests.indexOf('/containers/json'), 'subscribes first');
  engine.run({ ...db, health: { status: 'starting' } });
  await becomes('postgres starting, nginx');
  engine.set({ ...db, health: { status: 'healthy' } });
  engine.emit('db', 'health_status: healthy');
  await becomes('postgres healthy, nginx');
  engine.die('web');
  await becomes('postgres healthy');
});

test('a paused container is not registered, because it cannot answer', async (t) => {
  const engine = await startFakeEngine(t);
  const { becomes, containers } = follow(t, engine);
  await containers.firstListing;
  engine.run(web);
  await becomes('nginx');
  engine.set({ ...web, isPaused: true });
  engine.emit('web', 'pause');
  await becomes('');
  engine.set(web);
  engine.emit('web', 'unpause');
  t.true(await becomes('nginx'));
});

test('a container that joins or leaves a network is read again', (t) => {
  const [id, network] = [containerId('web'), 'f'.repeat(64)];
  const event = (Type: string, Action: string, Actor: unknown) => containerEvent({ Type, Action, Actor });
  const ofDocker = { ID: network, Attributes: { container: id, name: 'front', type: 'bridge' } };
  const ofPodman = { ID: id, Attributes: { image: '', name: 'web', network: 'front', podId: '' } };
  t.deepEqual(event('network', 'disconnect', ofDocker), { id, isEnd: false });
  t.deepEqual(event('network', 'connect', ofPodman), { id, isEnd: false });
  t.is(event('network', 'destroy', ofDocker), undefined, 'the network, not the container');
  const labelled = { ID: id, Attributes: { container: 'a-label' } };
  t.deepEqual(event('container', 'die', labelled), { id, isEnd: true });
});

test('a container that the engine is slow to describe holds up no other', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  engine.set(db);
  const { container } = engineAt(engine.path, realClock);
  let isPublished = (): boolean => false;
  const { becomes, seen } = follow(t, engine, {
    container: async (id) => {
      if (id === containerId('db')) return new Promise(() => {});
      // This one is late as well, but it is described in the end.
      await eventually('a publication without both', () => isPublished());
      return container(id);
    },
  });
  const before = seen.current;
  isPublished = () => seen.current !== before;
  t.true(await becomes('nginx'));
});

test('containers that end while the engine lists them are no failures of it', async (t) => {
  const engine = await startFakeEngine(t);
  const gone = '{"cause":"no such container","message":"no container with ID 4f found","response":500}';
  for (let index = 0; index < 20; index++) {
    engine.set({ name: `short-${index}`, raw: (response) => response.writeHead(500).end(gone) });
  }
  engine.set(web);
  const { containers, log, names } = follow(t, engine);
  await containers.firstListing;
  t.is(names(), 'nginx');
  t.deepEqual(log.texts.join('\n').match(/cannot read|does not answer/g), null);
});

test('where Podman omits the ports that an image exposes, the image is asked once', async (t) => {
  const engine = await startFakeEngine(t);
  engine.podmanVersion = '4.9.3';
  engine.image = (response) => response.end('{"Config": {"ExposedPorts": {"80/tcp": {}}}}');
  engine.set({ name: 'web', networkMode: 'host' });
  engine.set({ name: 'shop', networkMode: 'host' });
  const { becomes } = follow(t, engine);
  await becomes('nginx, nginx');
  engine.run({ name: 'late', networkMode: 'host' });
  await becomes('nginx, nginx, nginx');
  t.true(engine.requests.filter((path) => path.startsWith('/images/')).length <= 2, 'two at the same time');
});

test('a proxy that refuses requests about images costs only their ports', async (t) => {
  const engine = await startFakeEngine(t);
  engine.podmanVersion = '5.2.5';
  engine.image = (response) => response.writeHead(403).end('forbidden');
  engine.set(web);
  const { containers, names } = follow(t, engine);
  await containers.firstListing;
  t.is(names(), 'nginx');
});

test('what an operator should correct is reported while it lasts', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set({ ...web, env: ['SERVICE_CHECK_TTL=soon'] });
  const { containers, seen } = follow(t, engine);
  const report = (expected: RegExp) => eventually(`${expected}`, () => expected.test(seen.problems.join('\n')));
  await containers.firstListing;
  t.regex(seen.problems.join('\n'), /^container web: SERVICE_CHECK_TTL: [^\n]*soon[^\n]*$/);
  await engine.stop();
  await report(/^container engine: connect ENOENT .*\ncontainer web: /);
  engine.set(web);
  await engine.start();
  t.true(await report(/^$/));
});

test('a refused socket is reported with what the agent needs', (t) => {
  const refused = Object.assign(new Error('connect EACCES /run/docker.sock'), { code: 'EACCES' });
  t.regex(explainConnectFailure(refused).message, /^connect EACCES .*needs the group of this socket/);
});

test('what the events did not say is found by the next listing', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  const { becomes, containers } = follow(t, engine);
  await containers.firstListing;
  engine.set(db);
  engine.forget('web');
  engine.send(`${'x'.repeat(600_000)}\nnot JSON\n`);
  t.true(await becomes('postgres'));
});

test('a container with a steady stream of events is registered nevertheless', async (t) => {
  const engine = await startFakeEngine(t);
  const { becomes } = follow(t, engine);
  // Each request about the container makes the next event, before the response.
  engine.run({
    ...web,
    raw: (response) => {
      engine.emit('web', 'start');
      setTimeout(() => response.end(JSON.stringify(inspectResponse(web))), 50);
    },
  });
  t.true(await becomes('nginx'));
});

test('an engine that restarts or answers nonsense removes nothing', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  const { becomes, containers, log, names } = follow(t, engine);
  await containers.firstListing;
  await engine.stop();
  await eventually(
    'a warning',
    () => log.of('warn', 'the container engine does not answer; its containers stay registered').length === 1,
  );
  t.is(names(), 'nginx');
  engine.list = (response) => response.writeHead(200).end('{"message": "starting"}');
  await engine.start();
  await eventually('a listing', () => engine.requests.filter((path) => path === '/containers/json').length >= 3);
  t.is(names(), 'nginx');
  engine.list = undefined;
  engine.set(db);
  await becomes('postgres, nginx');
  t.is(log.of('info', 'the container engine answers again').length, 1);
});

test('one container whose state cannot be read does not affect the others', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set({ name: 'broken', raw: (response) => response.writeHead(500).end('locked') });
  engine.set({ name: 'huge', raw: (response) => response.writeHead(200).end(`"${'x'.repeat(3_000_000)}"`) });
  engine.set(web);
  const { becomes, log, containers } = follow(t, engine);
  await containers.firstListing;
  await becomes('nginx');
  const texts = log.texts.join('\n');
  t.regex(texts, /status 500: locked/);
  t.regex(texts, /more than 1048576 bytes/);
  engine.set({ ...web, raw: (response) => response.writeHead(500).end() });
  engine.run(db);
  engine.emit('web', 'start');
  await becomes('postgres, nginx');
});

test('while the engine is away, a container whose process has ended is removed', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  engine.set(db);
  let hasEnded = false;
  // Only the kernel can put a process into the control group of a container.
  const runsContainer = async (_: number, id: string) => id === containerId('web') && !hasEnded;
  const { becomes, containers, names } = follow(t, engine, { runsContainer });
  await containers.firstListing;
  t.is(names(), 'postgres, nginx');
  await engine.stop();
  hasEnded = true;
  await becomes('postgres');
});

test('containers stay registered if agent and engine restart together, unless their process has ended', async (t) => {
  const directory = temporaryDirectory(t);
  const files = new DataFiles({
    random: seededRandom(1),
    disk: realDisk,
    directory,
    clock: realClock,
    log: silentLogger,
  });
  t.teardown(() => files.close());
  const memory = (): Promise<ContainerMemory> => openContainerMemory(files, silentLogger);
  const engine = await startFakeEngine(t);
  engine.set({ ...web, env: ['SERVICE_NAME=shop'] });
  engine.set(db);
  const running = new Set([containerId('web'), containerId('db')]);
  const runsContainer = async (_: number, id: string) => running.has(id);
  const first = follow(t, engine, { runsContainer }, await memory());
  await first.becomes('postgres, shop');
  await eventually('both to be saved', async () => (await memory()).last.length === 2);
  first.containers.close();
  await engine.stop();
  running.delete(containerId('db'));
  const second = follow(t, engine, { runsContainer }, await memory());
  await second.containers.firstListing;
  t.is(second.names(), 'shop');
});

test('after a restart, remembered containers do not wait for an engine that hangs', async (t) => {
  const engine = await startFakeEngine(t);
  const container = inspectedContainer(inspectResponse(web))!;
  const memory = { last: [container], save: () => {} };
  const hanging = { runsContainer: async () => true, events: () => new Promise<never>(() => {}) };
  const { becomes } = follow(t, engine, hanging, memory);
  t.true(await becomes('nginx'));
});

test('a container that is not listed has ended if the engine says so, whatever its process does', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set(web);
  engine.set(db);
  const { becomes, containers } = follow(t, engine, { runsContainer: async () => true });
  await containers.firstListing;
  engine.list = (response) => response.end('[]');
  engine.forget('db');
  const { State, ...rest } = inspectResponse(web);
  const ended = { ...rest, State: { ...(State as object), Running: false } };
  engine.set({ ...web, raw: (response) => response.end(JSON.stringify(ended)) });
  t.true(await becomes('postgres'), 'an engine that has just started may not know it yet');
});

test('a process belongs to the container that its control group names', async (t) => {
  const groups = await readFile('/proc/self/cgroup', 'utf8').catch(() => '');
  const engine = engineAt('/nowhere', realClock);
  if (groups !== '') t.true(await engine.runsContainer(process.pid, groups.trim()));
  t.false(await engine.runsContainer(process.pid, containerId('web')));
  t.false(await engine.runsContainer(2 ** 30, ''));
});

test('with internal addresses, the networks that Docker 28 closes to other machines are reported', async (t) => {
  const engine = await startFakeEngine(t);
  const networks = [
    ['a', 'bridge', undefined, '0.0.0.0:80'],
    ['b', 'bridge', 'routed', ''],
    ['c', 'bridge', 'routed', '0.0.0.0:0'],
    ['d', 'bridge', 'nat-unprotected', ''],
    ['e', 'macvlan', undefined, ''],
  ] as const;
  for (const [Name, Driver, mode, place] of networks) {
    engine.networks.set(Name, { Name, Driver, Options: { 'com.docker.network.bridge.gateway_mode_ipv4': mode } });
    engine.set({ name: Name, image: Name, networkMode: Name, ports: { '80/tcp': place } });
  }
  const warnings = async (isInternal: boolean) => {
    const { becomes, seen } = follow(t, engine, {}, undefined, isInternal);
    await becomes(isInternal ? 'a, b, c, d, e' : 'a');
    return seen.problems.map((text) => text.split(' machines to ')[1]);
  };
  t.deepEqual(await warnings(true), []);
  engine.dockerVersion = '28.0.1';
  t.deepEqual(await warnings(false), []);
  t.deepEqual(await warnings(true), ['containers in the network "a"', 'unpublished ports in the network "b"']);
});
