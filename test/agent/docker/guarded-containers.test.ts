// What intentions learn of containers, from an engine on a real Unix socket. The forms of the
// responses are those of Podman 4.3.1, and of Docker's API documentation.

import test, { type ExecutionContext } from 'ava';
import { type ContainerMemory, openContainerMemory } from '../../../agent/docker/container-memory.ts';
import { Containers } from '../../../agent/docker/containers.ts';
import type { Engine } from '../../../agent/docker/engine.ts';
import { engineAt } from '../../../agent/docker/engine-socket.ts';
import { inspectedContainer } from '../../../agent/docker/inspected-container.ts';
import { DataFiles } from '../../../agent/store/data-files.ts';
import { silentLogger } from '../../../common/log.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { GuardedContainer } from '../../../network/intentions/callers.ts';
import { eventually } from '../../harness/eventually.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { containerId, type FakeContainer, type FakeEngine, inspectResponse, startFakeEngine } from './fake-engine.ts';

const db: FakeContainer = { name: 'db', env: ['SERVICE_NAME=db'], ports: { '5432/tcp': '0.0.0.0:15432' } };
const inApps: FakeContainer = { ...db, networkMode: 'apps', address: '10.0.1.5' };
const stopping = { Status: 'stopping', Running: false };

interface Setting {
  readonly internal?: boolean;
  readonly hostAddress?: () => string;
  readonly memory?: ContainerMemory;
  readonly replaced?: Partial<Engine>;
}

async function follow(t: ExecutionContext, engine: FakeEngine, setting: Setting = {}) {
  const { hostAddress = () => '10.9.0.1', internal = false, memory, replaced } = setting;
  const seen = { guarded: [] as readonly GuardedContainer[], registered: [] as string[], rounds: 0 };
  const containers = new Containers({
    random: seededRandom(1),
    engine: { ...engineAt(engine.path, realClock), ...replaced },
    rules: { node: 'host-a', internal, explicit: false, hostAddress },
    clock: realClock,
    log: silentLogger,
    ...(memory && { memory }),
    onServices: (services) => {
      seen.registered = services.map(({ definition }) => definition.service);
    },
    onGuarded: (all) => {
      seen.guarded = all;
      seen.rounds++;
    },
  });
  t.teardown(() => containers.close());
  await containers.firstListing;
  /** Waits for the publication that follows a change. */
  const after = async (change: () => void): Promise<void> => {
    const { rounds } = seen;
    change();
    await eventually('a publication', () => seen.rounds > rounds);
  };
  const gaps = () => seen.guarded.flatMap((it) => it.gaps ?? []);
  const offers = () => seen.guarded.flatMap((it) => it.offers).map(({ host, port }) => `${host}:${port}`);
  return { after, containers, gaps, offers, seen };
}

function dataFiles(t: ExecutionContext): DataFiles {
  const directory = temporaryDirectory(t);
  const files = new DataFiles({
    random: seededRandom(1),
    disk: realDisk,
    directory,
    clock: realClock,
    log: silentLogger,
  });
  t.teardown(() => files.close());
  return files;
}

for (const Driver of ['macvlan', 'ipvlan', 'overlay', 'weaveworks/net-plugin', undefined]) {
  test(`an instance in a network with the driver ${Driver} has a gap, and its ports are still offered`, async (t) => {
    const engine = await startFakeEngine(t);
    engine.networks.set('apps', { Driver });
    engine.set(inApps);
    const [published, internal] = [await follow(t, engine), await follow(t, engine, { internal: true })];
    t.like(published.gaps(), [{ service: 'db', instance: { host: '', port: 15432 } }]);
    t.like(internal.gaps(), [{ service: 'db', instance: { host: '10.0.1.5', port: 5432 } }]);
    t.regex(published.gaps()[0]!.text, /^container db is in the .*network "apps".*: /);
    t.deepEqual(published.offers(), ['10.0.1.5:5432']);
  });
}

test('one network that cannot be guarded is enough, also without an address or as that of a pod', async (t) => {
  const engine = await startFakeEngine(t);
  engine.networks.set('lan', { Driver: 'macvlan' });
  const networks = { bridge: { IPAddress: '172.17.0.2' }, lan: { IPAddress: '' } };
  engine.set({ ...db, networks });
  const pod = `container:${containerId('infra')}`;
  engine.set({
    ...db,
    name: 'member',
    env: ['SERVICE_NAME=member'],
    networkMode: pod,
    host: { IpcMode: pod },
    networks,
  });
  const { gaps } = await follow(t, engine);
  t.deepEqual(
    gaps().map(({ service }) => service),
    ['db', 'member'],
  );
});

test('bridges and the modes without a network have no gap, and the default bridges need no description', async (t) => {
  const engine = await startFakeEngine(t);
  engine.networks.set('apps', { Driver: 'bridge' });
  for (const name of ['apps', 'bridge', 'podman']) engine.set({ ...db, name, networkMode: name });
  for (const name of ['host', 'slirp4netns', 'pasta']) engine.set({ ...db, name, networkMode: name, address: '' });
  const { gaps, seen } = await follow(t, engine);
  t.is(seen.registered.length, 6);
  t.deepEqual(gaps(), []);
  t.deepEqual(seen.guarded.flatMap(({ callers }) => callers).length, 3, 'a caller needs an address');
});

test("a bridge with the host's address is its LAN, unless that is the gateway", async (t) => {
  const engine = await startFakeEngine(t);
  engine.networks.set('apps', { Driver: 'bridge' });
  const v6 = { GlobalIPv6Address: 'fd00::5', GlobalIPv6PrefixLen: 64, IPv6Gateway: 'fd00::1' };
  engine.set({ ...inApps, networks: { apps: { IPAddress: '10.0.1.5', IPPrefixLen: 24, Gateway: '10.0.1.1', ...v6 } } });
  let host = '10.9.0.1';
  const { containers, gaps } = await follow(t, engine, { hostAddress: () => host });
  const hasGap = (address: string): boolean => {
    host = address;
    containers.hostMoved();
    return gaps().length > 0;
  };
  t.deepEqual(['10.9.0.1', '10.0.1.1', 'fd00::1', '10.0.1.7', 'fd00::7'].filter(hasGap), ['10.0.1.7', 'fd00::7']);
});

test('a network that cannot be read keeps its verdict, and a new one of the same name gets its own', async (t) => {
  const engine = await startFakeEngine(t);
  engine.networks.set('apps', { Driver: 'bridge' });
  engine.set(inApps);
  let isBroken = false;
  const { network } = engineAt(engine.path, realClock);
  const replaced = { network: (id: string) => (isBroken ? Promise.reject(new Error('status 500')) : network(id)) };
  const { after, gaps, seen } = await follow(t, engine, { replaced });
  isBroken = true;
  await after(() => engine.run(inApps));
  await after(() => engine.run({ ...inApps, name: 'second' }));
  t.deepEqual([seen.registered, gaps()], [['db', 'db'], []]);
  isBroken = false;
  engine.networks.set('apps', { Driver: 'macvlan' });
  engine.run(inApps);
  t.true(await eventually('a gap', () => gaps().length > 0));
});

test('the address behind docker_gwbridge calls and is guarded, but is not routed', async (t) => {
  const engine = await startFakeEngine(t);
  const behindGateway = (address: string) =>
    engine.networks.set('docker_gwbridge', {
      Containers: { [containerId('db')]: { IPv4Address: address, IPv6Address: '' } },
    });
  engine.networks.set('apps', { Driver: 'overlay' });
  behindGateway('172.18.0.2/16');
  engine.set(inApps);
  const { after, offers, seen } = await follow(t, engine, { internal: true });
  t.like(seen.guarded, [
    { addresses: ['10.0.1.5'], isRouted: true, callers: ['db'] },
    { addresses: ['172.18.0.2'], isRouted: false, callers: ['db'] },
  ]);
  t.true(offers().includes('172.18.0.2:5432'));
  behindGateway('172.18.0.3/16');
  await after(() => engine.run(inApps));
  engine.networks.delete('docker_gwbridge');
  await after(() => engine.run(inApps));
  t.deepEqual(seen.guarded[1]?.addresses, ['172.18.0.3']);
});

test('a paused container is not registered, but keeps its rights and all its ports', async (t) => {
  const engine = await startFakeEngine(t);
  engine.set({ ...db, isPaused: true });
  engine.set({ ...db, name: 'on-host', networkMode: 'host', isPaused: true });
  const { offers, seen } = await follow(t, engine);
  t.deepEqual(seen.registered, []);
  t.deepEqual(seen.guarded[0]?.callers, ['db']);
  t.deepEqual(offers(), ['172.17.0.2:5432', '0.0.0.0:15432', '0.0.0.0:5432']);
});

for (const hasCgroups of [true, false]) {
  const how = hasCgroups ? 'with' : 'without';
  test(`a stopping container keeps its rights until it ends, through a restart of the agent ${how} cgroups`, async (t) => {
    const [engine, files] = [await startFakeEngine(t), dataFiles(t)];
    const memory = () => openContainerMemory(files, silentLogger);
    const replaced = { runsContainer: async () => hasCgroups };
    engine.set(db);
    const first = await follow(t, engine, { memory: await memory(), replaced });
    engine.list = (response) => response.end('[]');
    engine.set({ ...db, state: stopping });
    await eventually('the next listing', () => first.seen.registered.length === 0);
    t.like(first.seen.guarded, [{ addresses: ['172.17.0.2'], callers: ['db'] }]);
    await eventually('it to be saved', async () => (await memory()).last[0]?.isRunning === false);
    first.containers.close();
    const second = await follow(t, engine, { memory: await memory(), replaced });
    t.deepEqual([second.seen.registered, second.seen.guarded], [[], first.seen.guarded]);
    engine.set({ ...db, state: { Status: 'exited', Running: false, Pid: 0 } });
    t.true(await eventually('its end without an event', () => second.seen.guarded.length === 0));
  });
}

test('a container from a file of 0.5.0 is registered, and has a gap until its networks are known', async (t) => {
  const [engine, files] = [await startFakeEngine(t), dataFiles(t)];
  const { networks, variables, ...saved } = inspectedContainer(inspectResponse(db))!;
  await files.write('containers.json', JSON.stringify([{ ...saved, variables: [...variables] }]));
  engine.set({ ...db, raw: (response) => response.writeHead(500).end() });
  const memory = await openContainerMemory(files, silentLogger);
  const { gaps, seen } = await follow(t, engine, { memory, replaced: { runsContainer: async () => true } });
  t.deepEqual([seen.registered, gaps().length], [['db'], 1]);
  engine.run(db);
  t.true(await eventually('no gap', () => gaps().length === 0));
});

test('a name that got a suffix keeps its plain name for intentions, unless a port has that', async (t) => {
  const engine = await startFakeEngine(t);
  const ports = { '80/tcp': '0.0.0.0:5432', '80/udp': '0.0.0.0:5432', '9187/tcp': '0.0.0.0:9187' };
  engine.set({ name: 'books', env: ['SERVICE_NAME=ledger', 'SERVICE_9187_NAME=metrics'], ports });
  engine.set({ name: 'named', env: ['SERVICE_NAME=shop', 'SERVICE_80_NAME=shop'], ports });
  engine.set({ name: 'alone', env: ['SERVICE_NAME=web-80'], ports: { '80/tcp': '0.0.0.0:80' } });
  const { seen } = await follow(t, engine);
  t.deepEqual(
    seen.guarded.flatMap(({ plainNames }) => plainNames),
    [['ledger-80', 'ledger']],
  );
});

test('a rootless container has no address and is no caller, but its published port is registered', async (t) => {
  const described = inspectResponse(db);
  const NetworkSettings = { ...Object(described.NetworkSettings), SandboxKey: '/run/user/1500/netns/netns-1' };
  const raw = (response) => response.end(JSON.stringify({ ...described, NetworkSettings }));
  for (const [info, container] of [
    [{ Rootless: true }, db],
    [{ SecurityOptions: ['name=seccomp,profile=builtin', 'name=rootless'] }, db],
    [undefined, { ...db, raw }],
    [{ Rootless: false }, { ...db, networkMode: 'host' }],
  ] as const) {
    const engine = await startFakeEngine(t);
    engine.info = info;
    engine.set(container);
    const { seen } = await follow(t, engine);
    t.like(seen.guarded, [{ refusedCallers: { container: 'db', names: ['db'] } }]);
    t.deepEqual(
      seen.guarded.flatMap((it) => [...it.addresses, ...it.callers, ...it.offers]),
      [],
    );
    t.deepEqual(seen.registered, ['db']);
  }
});
