// Data that earlier releases wrote opens whole. Each file in fixtures/ is from one of the scripts
// whose names begin with `write-`.

import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { silentLogger } from '../../common/log.ts';
import { dataFormat } from '../../common/runtime/disk/data-format.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { openRegistryCopy } from '../../registry/follow/registry-copy.ts';
import { historiesIn } from '../../registry/kv/kept-records.ts';
import { signInRecords } from '../../registry/records/access/sign-in-records.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { holdRecords } from '../../registry/records/leases/held-record.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { execute, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';
import { echo, surprises } from '../intentions/programs.ts';
import { dial, resolve } from '../virtual/virtual-world.ts';
import { extracted, named } from './fixture-files.ts';
import { database, outputsOf, startCore, startHosts, users } from './guarded-site.ts';
import { base64, Installation, plain } from './installation.ts';
import { type JoinedExpected, namespaceFlags } from './joined-site.ts';
import { accessData, agentData, type Expected, history, loginData, routingData, storeData } from './stored-data.ts';
import { ports, type VirtualExpected, VirtualSite, virtualNames } from './virtual-site.ts';

async function unpacked(t: ExecutionContext, name: string): Promise<{ at: Installation; expected: Expected }> {
  const { directory, expected } = await extracted<Expected>(t, name);
  const at = await Installation.at(t, { bin: rollcallBin, directory });
  at.rootPassword = expected.rootPassword;
  return { at, expected };
}

async function holdsStore(
  t: ExecutionContext,
  at: Installation,
  expected: Expected,
  isRestored = false,
): Promise<void> {
  const hasUsers = expected.rootPassword !== undefined;
  const found = (await storeData(at, expected.revisions)) as { hash: number };
  const stored = expected.store as { now: { key: string }[] };
  // A restore ends all sign-ins. The hash covers them, so it is known only if there were none.
  const now = stored.now.filter(({ key }) => !isRestored || !atob(key).startsWith(signInRecords.prefix));
  t.deepEqual<object, object>(found, now.length === stored.now.length ? stored : { ...stored, now, hash: found.hash });
  const anonymous = await at.request('server', 'POST /v3/kv/range', { key: base64('/data/last') });
  t.is(anonymous.status === 200, !hasUsers);
  const member = join(at.directory, 'server/member');
  t.is(readFileSync(join(member, 'format'), 'utf8'), `${dataFormat}\n`);
}

for (const name of named('format-')) {
  test(`${name}: a core node and an agent go on where they were killed`, async (t) => {
    const { at, expected } = await unpacked(t, name);
    await at.start('server');
    await holdsStore(t, at, expected);
    if (expected.history !== undefined) t.deepEqual(await history(at), expected.history);
    if (expected.routing !== undefined) t.like(await routingData(at), expected.routing as object);
    await at.start('agent');
    t.deepEqual(await agentData(at), expected.agent);
    const { access, logins } = expected;
    if (access !== undefined) t.like(await accessData(at, access.headers), access.data as object);
    if (logins !== undefined) t.like(await loginData(at, access!.headers, logins.secret), logins.data as object);
    // The lease of the old agent lasts for an hour.
    const services = async () => (await at.rows('/rollcall/services/')).map(({ key }) => plain(key).split('/')[3]);
    await eventually('each instance is there once', async () => (await services()).join() === 'api,fixed,paused,ttl');
  });

  test(`${name}: its snapshot is restored`, async (t) => {
    const { at, expected } = await unpacked(t, name);
    const data = join(at.directory, 'server');
    rmSync(data, { recursive: true });
    const peer = `http://${at.address('peer')}`;
    const flags = [`--data-dir=${data}`, `--initial-cluster=default=${peer}`, `--initial-advertise-peer-urls=${peer}`];
    t.like(await at.run('snapshot', 'restore', join(at.directory, 'snapshot.db'), ...flags), { code: 0 });
    await at.start('server');
    await holdsStore(t, at, expected, true);
  });
}

/** Holds and copies end with time, so no process would use them any more. */
async function savedCopy(directory: string, expected: Expected) {
  const values = { dataDir: directory, staleFor: Infinity, endpoints: [expected.endpoint], discoverySrv: '' };
  const copy = await openRegistryCopy({
    values,
    service: { ...new ModelEtcd().service, clusterId: undefined },
    clock: realClock,
    random: seededRandom(1),
    log: silentLogger,
  });
  const saved = (await copy!.read(defaultPrefix, true))!;
  const services = saved.entries.flatMap(({ reading }) =>
    reading.kind === 'instance' ? reading.instance.service : [],
  );
  return { ...saved, services: services.sort() };
}

for (const name of named('format-').filter((each) => !each.startsWith('format-1'))) {
  test(`${name}: the saved copy of the registry and the record of a hold are read`, async (t) => {
    const { at, expected } = await unpacked(t, name);
    const { services } = await savedCopy(join(at.directory, 'dns'), expected);
    t.deepEqual(services, ['api', 'fixed', 'paused', 'silent', 'ttl']);
    await at.start('server');
    const [hold] = await at.rows('/rollcall/registry/held/', expected.revisions.last);
    t.like(holdRecords.parse(Buffer.from(hold!.value!, 'base64')), { holder: 'agent' });
  });
}

test('0.2.0: a saved copy of only the services in use is read, with policies and datacenters', async (t) => {
  const { at, expected } = await unpacked(t, 'format-2-2ae0336b.tar.gz');
  const { services, isWhole, routing } = await savedCopy(join(at.directory, 'proxy'), expected);
  t.deepEqual([services, isWhole], [['api'], false]);
  t.regex(JSON.stringify(routing), /dc2.*127\.0\.0\.1:1/);
  t.regex(JSON.stringify(routing), /api.*failover/);
});

test('0.3.0: a usage report is read', async (t) => {
  const { at, expected } = await unpacked(t, 'format-2-0.3.0.tar.gz');
  await at.start('server');
  const rows = await at.rows('/rollcall/usage/', expected.revisions.last);
  const uses = rows.flatMap(({ value = '' }) => usageRecords.parse(Buffer.from(value, 'base64'))?.uses ?? []);
  t.true(uses.some(({ name, how }) => name === 'api' && how === 'api'));
});

const mayUnshare = spawnSync('unshare', [...namespaceFlags, 'true']).status === 0;
const inNamespace = testUnless(mayUnshare ? missingTools('ip') : 'unshare may not make a network namespace');

for (const name of named('joined-')) {
  inNamespace.serial(`${name}: core nodes, hosts, ACLs, a query and a sync go on where they were killed`, async (t) => {
    const { directory, expected } = await extracted<JoinedExpected>(t, name);
    const script = [process.execPath, join(import.meta.dirname, 'open-joined-fixture.ts'), directory];
    const { code, stdout, stderr } = await execute('unshare', [...namespaceFlags, ...script], { timeoutMs: 200_000 });
    t.is(code, 0, stderr);
    const { ofCores, ofHost } = JSON.parse(stdout) as JoinedExpected;
    t.deepEqual(ofCores, expected.ofCores);
    t.like(ofHost, expected.ofHost as object);
  });
}

const isolated = testUnless(missingIsolation('curl'));
/** Each port sends its own number. */
const instances = `Promise.all(process.argv.slice(1).map((port) => new Promise((listens) =>
  net.createServer((socket) => socket.on('error', () => {}).end(port)).listen(port, '127.0.0.1', listens)))).then(() => console.log('ready'))`;

for (const name of named('virtual-')) {
  isolated.serial(`${name}: names keep their virtual addresses, and the token of a login its rights`, async (t) => {
    // The machine has a /dev/shm of its own.
    const { directory, expected } = await extracted<VirtualExpected>(t, name, temporaryDirectory(t));
    const site = await VirtualSite.at(t, { bin: rollcallBin, directory });
    await site.machine.start([process.execPath, '-e', instances, ...Object.values(ports).map(String)]).waitFor('ready');
    await site.startCore();
    await site.startHost();
    await site.answered('GET /v1/query/writer/execute', '');

    // Before any query: an address comes from the hash of its name, so a query would hide a lost table.
    for (const [virtual, address] of Object.entries(expected.addresses)) {
      t.is(await dial(site.machine, address), String(virtualNames[virtual]), virtual);
    }
    t.deepEqual(await resolve(site.machine, ...Object.keys(expected.addresses)), Object.values(expected.addresses));
    const rights = await site.loginRights(expected.login);
    t.like(rights, expected.rights as object);
    t.like(rights, { services: { web: 200, db: 403 }, keys: { app: 200, other: 403 } });
  });
}

for (const name of named('guarded-')) {
  testUnless(missingIsolation('ss', 'curl')).serial(
    `${name}: an intention, rules, roles and earlier values stay`,
    async (t) => {
      const { directory, expected } = await extracted(t, name, temporaryDirectory(t));
      const world = await startCore(t, join(directory, 'core'), '24h');
      t.like(await outputsOf(world), expected.outputs);
      const { kvs } = JSON.parse(
        await world.run(`get --prefix /rollcall-kv/versions/ --rev=${expected.revision} -w json`),
      );
      const [history] = historiesIn(
        kvs.map(({ key, mod_revision }) => ({ key: plain(key), modRevision: mod_revision })),
      ).values();
      t.is(plain(kvs.find(({ key }) => plain(key).startsWith(history.values[0].name)).value), 'blue');
      const asAnn = (command) => world.attempt(`--user=ann:ann ${command}`);
      t.like(await asAnn('service rules set db --slow-start=1s'), { code: 0 });
      t.regex((await asAnn('service rules set web --slow-start=1s')).stderr, /denied/);

      // Without the core, only the files of guards and hosts can decide.
      await world.core.end('SIGKILL');
      const { app, data } = await startHosts(world, directory);
      await echo(data.machine, [database.port]);
      const calls = (passes) => [{ ...database, passes }];
      t.deepEqual(await surprises(app.machine, calls(true), users.billing), []);
      t.deepEqual(await surprises(app.machine, calls(false), users.stranger), []);
      t.deepEqual(await surprises(world.machine, calls(false)), []);
      await world.startCore();
      await app.sees('db', 1);
      await world.run('intention revoke billing db --timeout=1m');
      t.deepEqual(await surprises(app.machine, calls(false), users.billing), []);
    },
  );
}
