import { copyFile, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { readConsulRegistration } from '../../../agent/definitions/consul-registration.ts';
import type { ServiceDefinition } from '../../../agent/definitions/service-definition.ts';
import { restore } from '../../../agent/state/restore.ts';
import type { Registered } from '../../../agent/state/row.ts';
import { DataFiles } from '../../../agent/store/data-files.ts';
import { openLeaseJournal } from '../../../agent/store/lease-journal.ts';
import { SavedEntries } from '../../../agent/store/saved-entries.ts';
import { silentLogger } from '../../../common/log.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { dataHome } from '../../../common/runtime/disk/data-home.ts';
import { makeDirectory } from '../../../common/runtime/disk/durable-files.ts';
import { realDisk } from '../../../common/runtime/disk/real-disk.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { eventually } from '../../harness/eventually.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const defaults = { node: 'host-a' };

async function directory(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'rollcall-store-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

function filesIn(t: ExecutionContext, path: string, clock: Clock = realClock): DataFiles {
  const files = new DataFiles({ random: seededRandom(1), disk: realDisk, directory: path, clock, log: silentLogger });
  t.teardown(() => files.close());
  return files;
}

async function opened(t: ExecutionContext, dataDir: string, address01?: string) {
  const store = await SavedEntries.open({
    random: systemRandom,
    files: filesIn(t, dataDir),
    clock: realClock,
    ...(address01 === undefined ? {} : { address01 }),
  });
  t.teardown(() => store.close());
  const save = ({ definition, fields }: Registration) => store.set(`service ${definition.id}`, fields);
  return Object.assign(store, { save });
}

type Registration = Registered<ServiceDefinition>;

function loaded(store: SavedEntries) {
  const { parts, problems } = restore(store.all(), defaults);
  return {
    registrations: [...parts.values()].flatMap(({ api }) => api ?? []),
    nodeChecks: [...(parts.get('')?.apiChecks?.values() ?? [])],
    maintenance: [...parts].flatMap(([id, { maintenance }]) => (maintenance === undefined ? [] : [[id, maintenance]])),
    problems: [...store.problems, ...problems],
  };
}

function registration(body: unknown): Registration {
  const { fields, definition } = readConsulRegistration(body, defaults);
  return { fields, definition: definition! };
}

test('what was saved is loaded as it was, whatever its id looks like', async (t) => {
  const dataDir = await directory(t);
  const first = registration({ Name: 'web', ID: '../../etc/passwd', Port: 80, Check: { TTL: '5s' } });
  const second = (port: number): Registration =>
    registration({ Name: 'web', ID: 'ü b', Port: port, Tags: ['x'], Check: { TCP: '10.0.0.1:81', Interval: '5s' } });
  const store = await opened(t, dataDir);
  const since = 1_700_000_000_000;
  await Promise.all([
    store.save(first),
    store.save(second(81)),
    store.save(second(82)),
    store.set('check mem', { id: 'mem', name: 'Memory', ttl: '5s' }),
    store.set('maintenance ', { reason: 'reboot', since }),
  ]);
  const again = await opened(t, dataDir);
  const { registrations, nodeChecks, maintenance, problems } = loaded(again);
  t.deepEqual(problems, []);
  t.deepEqual(registrations, [first, second(82)]);
  t.deepEqual(
    nodeChecks.map(({ definition }) => definition.name),
    ['Memory'],
  );
  t.deepEqual([...maintenance], [['', { reason: 'reboot', since }]]);
  await again.set('service ../../etc/passwd', undefined);
  await again.set('service never there', undefined);
  t.deepEqual(loaded(await opened(t, dataDir)).registrations, [second(82)]);
});

test('no default is written down, so that it can change', async (t) => {
  const dataDir = await directory(t);
  const store = await opened(t, dataDir);
  await store.save(registration({ Name: 'worker', Check: { TTL: '5s' } }));
  const [{ fields }] = loaded(store).registrations as [Registration];
  t.deepEqual(fields, { service: 'worker', id: 'worker', checks: [{ id: 'service:worker', ttl: '5s' }] });
});

test('files of earlier versions are moved; an address that 0.1 filled in is dropped, a chosen one stays', async (t) => {
  const dataDir = await directory(t);
  const services = join(dataDir, 'services');
  await makeDirectory(services);
  for (const [id, address] of [
    ['default', '10.0.2.15'],
    ['chosen', '10.9.0.1'],
  ] as const) {
    const left = { service: 'web', id, address, port: 80, protocol: 'tcp', tags: [], meta: {}, weight: 1, priority: 1 };
    await writeFile(join(services, `${id}.json`), JSON.stringify(left));
  }
  await writeFile(join(services, 'half.json.tmp'), '{"serv');
  await writeFile(join(services, 'zz.json'), '{"service":');
  const addresses = async (address01: string): Promise<unknown> => {
    const { registrations, problems } = loaded(await opened(t, dataDir, address01));
    t.is(problems.length, 1);
    t.regex(problems[0]!, /^services\/zz.json: cannot be moved to the present format: /);
    return Object.fromEntries(registrations.map(({ definition: { id, address } }) => [id, address]));
  };
  const expected = { default: '', chosen: '10.9.0.1' };
  t.deepEqual(await addresses('10.0.2.15'), expected);
  t.deepEqual(await addresses('10.9.0.1'), expected, 'after the host has moved');
  t.deepEqual((await readdir(services)).sort(), ['half.json.tmp', 'zz.json'], 'what cannot be read is left alone');
});

test('an entry that is not valid is reported with its place, and costs the others nothing', async (t) => {
  const dataDir = await directory(t);
  const store = await opened(t, dataDir);
  await store.save(registration({ Name: 'web', Port: 80 }));
  await store.set('service bad', { service: 'bad', id: 'bad', port: 'x' });
  const { registrations, problems } = loaded(store);
  t.is(registrations.length, 1);
  t.deepEqual(problems, ['registrations.log: service bad: port: expected a whole number from 1 to 65535, got "x"']);
});

test('a registration may have fields that only another version knows', async (t) => {
  const store = await opened(t, await directory(t));
  await store.set('service web', { service: 'web', id: 'web', port: 80, color: 'green' });
  const { problems, registrations } = loaded(store);
  t.deepEqual([problems, registrations.map(({ definition }) => definition.port)], [[], [80]]);
});

test('what only another version can read costs neither the service nor its other checks', async (t) => {
  const store = await opened(t, await directory(t));
  const checks = [{ id: 'a', quic: ':1', status: 'critical' }, { id: 'b', ttl: '5s' }, 'c'];
  await store.set('service web', { service: 'web', id: 'web', port: 80, weight: 'heavy', tags: ['x'], checks });
  await store.set('check disk', { id: 'disk', name: 'Disk', smart: '/dev/sda' });
  const { nodeChecks, problems, registrations } = loaded(store);
  t.like(registrations[0]?.definition, { port: 80, weight: 1, tags: ['x'] });
  const seen = [...registrations[0]!.definition.checks, ...nodeChecks.map(({ definition }) => definition)];
  t.deepEqual(
    seen.map(({ id, schedule, target }) => [id, target.kind, schedule.initialStatus]),
    [
      ['b', 'ttl', 'critical'],
      ['a', 'unknown', 'critical'],
      ['unknown-3', 'unknown', 'critical'],
      ['disk', 'unknown', 'critical'],
    ],
  );
  t.is(problems.length, 4, problems.join('\n'));
});

test('a file that cannot be read is left alone; what it has returns when it can be', async (t) => {
  const dataDir = await directory(t);
  await (await opened(t, dataDir)).save(registration({ Name: 'old', Port: 1 }));
  const path = join(dataDir, 'registrations.log');
  // As with a wrong owner, which root would not notice.
  await rename(path, `${path}.away`);
  await mkdir(path);
  const clock = new SimulatedClock();
  const files = filesIn(t, dataDir, clock);
  const store = await SavedEntries.open({ random: systemRandom, files, clock });
  t.teardown(() => store.close());
  await store.set('service new', { service: 'new', id: 'new' });
  t.true(store.recover('service old', '{"recovered":true,"service":"old"}'));
  await store.withdraw('service old');
  t.deepEqual(store.unsaved?.entries, { 'service new': 'changed' }, 'a withdrawn guess is no removal');
  const names = (): unknown => loaded(store).registrations.map(({ definition }) => definition.id);
  t.deepEqual(names(), ['new']);
  t.regex(
    files.problems.join(),
    /^--data-dir: cannot read registrations.log \(EISDIR: illegal operation on a directory\)/,
  );
  let isMore = false;
  store.onChange = () => (isMore = true);
  await rm(path, { recursive: true });
  await rename(`${path}.away`, path);
  await eventually('the file to be read', () => clock.runFor(10_000).then(() => files.problems.length === 0));
  t.true(isMore);
  t.deepEqual(names(), ['old', 'new']);
  t.is(loaded(await opened(t, dataDir)).registrations.length, 2);
});

test('what cannot be written is kept, reported, and written later', async (t) => {
  const dataDir = await directory(t);
  const clock = new SimulatedClock();
  const files = filesIn(t, join(dataDir, 'a/b'), clock);
  const store = await SavedEntries.open({ random: systemRandom, files, clock });
  t.teardown(() => store.close());
  await store.set('service web', { service: 'web', id: 'web' });
  await files.write('checks.json', '{}');
  t.deepEqual(files.problems, [
    '--data-dir: cannot write registrations.log, checks.json (ENOENT: no such file or directory): ' +
      'a restart of the agent may lose the latest changes',
  ]);
  t.is(files.failing, 2);
  t.is(loaded(store).registrations.length, 1);
  await eventually('both files', () => clock.runFor(10_000).then(() => files.failing === 0));
  t.is(loaded(await opened(t, join(dataDir, 'a/b'))).registrations.length, 1);
  t.is(await files.read('checks.json'), '{}');
});

test('the lease journal remembers the last entry; a broken one is as good as none', async (t) => {
  const dataDir = await directory(t);
  const home = await dataHome(dataDir);
  const journal = await openLeaseJournal(filesIn(t, dataDir), { home, node: 'host-a' }, silentLogger);
  t.is(journal.last, undefined);
  const entry = { clusterId: 0xcdf818194e3a8c32n, leaseIds: [1n, 0x14cf07f939f1ca3cn], formerIds: [2n] };
  void journal.save({ ...entry, leaseIds: [1n] });
  await journal.save(entry);
  t.deepEqual((await openLeaseJournal(filesIn(t, dataDir), { home, node: 'host-a' }, silentLogger)).last, entry);
  for (const text of ['', '{', '{}', `{"clusterId":"x","home":"${home.id}","leaseIds":[]}`, 'null']) {
    await writeFile(join(dataDir, 'leases.json'), text);
    t.is((await openLeaseJournal(filesIn(t, dataDir), { home, node: 'host-a' }, silentLogger)).last, undefined, text);
  }
});

test('the lease journal of a copied data directory, or from before the host started again, is ignored', async (t) => {
  const [dataDir, copy] = [await directory(t), await directory(t)];
  const home = await dataHome(dataDir);
  const journal = await openLeaseJournal(filesIn(t, dataDir), { home, node: 'host-a' }, silentLogger);
  await journal.save({ clusterId: 7n, leaseIds: [1n] });
  await copyFile(join(dataDir, 'leases.json'), join(copy, 'leases.json'));
  t.is(
    (await openLeaseJournal(filesIn(t, copy), { home: await dataHome(copy), node: 'host-a' }, silentLogger)).last,
    undefined,
  );
  const rebooted = { ...home, id: `another boot:${home.id.split(':')[1]}` };
  t.is((await openLeaseJournal(filesIn(t, dataDir), { home: rebooted, node: 'host-a' }, silentLogger)).last, undefined);
  t.deepEqual((await openLeaseJournal(filesIn(t, dataDir), { home, node: 'host-a' }, silentLogger)).last?.leaseIds, [
    1n,
  ]);
});

test('the leases of a journal of format 1 belong to the node that it names', async (t) => {
  const dataDir = await directory(t);
  await writeFile(join(dataDir, 'leases.json'), '{"clusterId":"7","node":"host-a","leaseIds":["a"]}');
  const home = await dataHome(dataDir);
  const lastOf = async (node: string) =>
    (await openLeaseJournal(filesIn(t, dataDir), { home, node }, silentLogger)).last;
  t.deepEqual(await lastOf('host-a'), { clusterId: 7n, leaseIds: [10n], formerIds: [] });
  t.is(await lastOf('host-b'), undefined);
});

test('what a client has removed while the file lacked it is not recovered from the registry', async (t) => {
  const store = await opened(t, await directory(t));
  t.true(await store.set('maintenance web', undefined));
  t.deepEqual([store.recover('maintenance web', '{}'), store.recover('maintenance db', '{}')], [false, true]);
});

test('a guess that is withdrawn from a sound file does not return after a restart', async (t) => {
  const dataDir = await directory(t);
  const store = await opened(t, dataDir);
  t.true(store.recover('service web', '{"recovered":true,"service":"web"}'));
  t.true(await store.withdraw('service web'));
  t.is((await opened(t, dataDir)).all().size, 0);
});
