// `node test/upgrade/write-fixture.ts BIN FILE.tar.gz`: lets the release whose bin/rollcall is
// BIN fill the data directories of all roles, kills it, and packs them with a snapshot and with
// what it answered. It uses every feature that the release has.

import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { SignJWT } from 'jose';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import {
  execute,
  type Output,
  type Running,
  type Scope,
  spawnProgram,
  temporaryDirectory,
} from '../harness/rollcall.ts';
import { base64, Installation, withScope } from './installation.ts';
import { loginKeys, loginSetup } from './sample-requests.ts';
import {
  accessData,
  agentData,
  type Expected,
  history,
  leaseId,
  loginData,
  routingData,
  storeData,
} from './stored-data.ts';

await enterOwnNetwork();

const rootPassword = 'fixture';

async function must(command: Promise<Output>): Promise<void> {
  const { code, stderr } = await command;
  if (code !== 0) throw new Error(stderr);
}

/** Resolves with a revision in the history. */
async function fillStore(at: Installation): Promise<string> {
  await at.put('/data/history', 'compacted');
  await at.v3('kv/compaction', { revision: await at.put('/data/history', 'first') });
  await at.put('/data/deleted', 'x');
  const past = await at.put('/data/history', 'second');
  await at.put('/data/history', 'third');
  await at.v3('kv/deleterange', { key: base64('/data/deleted') });
  await at.put('/data/large', 'large'.repeat(2_000));
  await at.put('/data/empty-ü', '');
  await at.v3('lease/grant', { ID: leaseId, TTL: 36_000 });
  await at.put('/data/leased', 'x', { lease: leaseId });
  await at.put('/rollcall/services/fixed/fixed-1', '127.0.0.1:5432');
  await at.v3('auth/role/add', { name: 'reader' });
  await at.v3('auth/role/grant', { name: 'reader', perm: { key: base64('/data/'), range_end: base64('/data0') } });
  await at.v3('auth/user/add', { name: 'alice', options: { no_password: true } });
  await at.v3('auth/user/grant', { user: 'alice', role: 'reader' });
  return past;
}

async function fillAgent(at: Installation): Promise<void> {
  const register = (Name: string, more: object = {}) =>
    at.agent('PUT /v1/agent/service/register', { Name, ID: `${Name}-1`, Port: 8080, ...more });
  await register('api', { Tags: ['v2'], Meta: { version: '2' }, Weights: { Passing: 7 } });
  await register('ttl', { Check: { TTL: '1h' } });
  await register('paused');
  await register('gone');
  await eventually('the services', async () => (await at.rows('/rollcall/services/')).length === 5);
  await at.agent('PUT /v1/agent/service/deregister/gone-1');
  await eventually('the removal', async () => (await at.rows('/rollcall/services/gone/')).length === 0);
}

/** What came after the first release: maintenance, Consul's KV, drains and holds. */
async function fillLater(t: Scope, at: Installation, bin: string): Promise<void> {
  await at.agent('PUT /v1/agent/service/maintenance/paused-1?enable=true&reason=repairs');
  await at.agent('PUT /v1/kv/config/port?flags=42', '8080');
  const { ID } = await at.agent<{ ID: string }>('PUT /v1/session/create', { Name: 'holder', TTL: '24h' });
  await at.agent(`PUT /v1/kv/config/lock?acquire=${ID}`, 'mine');
  await must(at.cli('service', 'drain', 'fixed', 'fixed-1'));
  const port = await freePort();
  const listener = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  t.teardown(() => void listener.close());
  const flags = ['--node=host-b', '--advertise=127.0.0.1', '--http-addr=127.0.0.1:0', '--lease-ttl=2s'];
  const cluster = [`--endpoints=${at.address('server')}`, `--user=root:${rootPassword}`];
  const silent = spawnProgram(t, [process.execPath, bin, 'agent', ...cluster, ...flags]);
  const body = JSON.stringify({ Name: 'silent', Port: port });
  await fetch(`${await silent.readyUrl()}/v1/agent/service/register`, { method: 'PUT', body });
  await eventually('the instance', async () => (await at.rows('/rollcall/services/silent/')).length > 0);
  await silent.end('SIGKILL');
  await eventually('the hold', async () => (await at.rows('/rollcall/registry/held/')).length > 0);
  await eventually('the journal', async () => (await history(at)).some((line) => /held silent/.test(line)));
}

/** What came with 0.2.0: a datacenter, a policy, and a saved copy of only the services in use. */
async function fillRouting(at: Installation): Promise<Running> {
  await must(at.cli('datacenter', 'add', 'dc2', '--urls=http://127.0.0.1:1'));
  await must(at.cli('service', 'policy', 'set', 'api', '--prefer-zone', '--min-instances=2', '--failover=dc2'));
  const flags = [`--data-dir=${join(at.directory, 'proxy')}`, '--follow=used', `--route=${at.address('services')}=api`];
  return at.start('proxy', ...flags);
}

/** What came with 0.3.0: named ports, a usage report, ACLs and a prepared query. */
async function fillAccess(at: Installation): Promise<{ headers: Record<string, string> }> {
  const Ports = [
    { Name: 'http', Port: 8080, Default: true },
    { Name: 'admin', Port: 9090 },
  ];
  await at.agent('PUT /v1/agent/service/register', { Name: 'api', ID: 'api-1', Tags: ['v2'], Ports });
  await at.agent('GET /v1/health/service/api');
  await eventually('the report', async () => (await at.cli('service', 'callers', 'api')).stdout.includes('host-a'));
  const headers = await at.logAcls();
  await at.agent('PUT /v1/acl/policy', { Name: 'shop', Rules: 'key_prefix "shop/" { policy = "write" }' }, headers);
  await at.agent('PUT /v1/acl/role', { Name: 'shops', Policies: [{ Name: 'shop' }] }, headers);
  await at.agent('PUT /v1/acl/token', { Description: 'shop', Roles: [{ Name: 'shops' }] }, headers);
  await at.agent('POST /v1/query', { Name: 'new-api', Service: { Service: 'api', Tags: ['v2'] } }, headers);
  return { headers };
}

/** What came with 0.4.0: a login, an event, a retired service, a link to the dashboard and the edit of a key. */
async function fillLogins(at: Installation, headers: Record<string, string>): Promise<NonNullable<Expected['logins']>> {
  for (const [line, body] of loginSetup) await at.agent(line, body, headers);
  const BearerToken = await new SignJWT({})
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(loginKeys.privateKey);
  const { SecretID: secret } = await at.agent<{ SecretID: string }>('POST /v1/acl/login', {
    AuthMethod: 'jobs',
    BearerToken,
  });
  await at.agent('PUT /v1/event/fire/deploy', 'v2', headers);
  await at.cli('service', 'retire', 'gone');
  await must(at.cli('dashboard', 'link', '--for=reader'));
  const key = Buffer.from('/rollcall-kv/data/edited').toString('base64url');
  await at.agent(`POST /ui/data/key/save?key=${key}&revision=0`, 'typed', headers);
  return { secret, data: await loginData(at, headers, secret) };
}

async function writeFixture(t: Scope, bin: string, file: string): Promise<void> {
  const directory = temporaryDirectory(t);
  const at = await Installation.at(t, { bin, directory });
  const isFirstRelease = !(await at.run('dns', '--help')).stdout.includes('--data-dir');
  const cheapPasswords = isFirstRelease ? [] : ['--bcrypt-cost=4'];
  // Since 0.7.0, a start after a crash leaves the file `reached` in the store.
  const crashing = await at.start('server', ...cheapPasswords);
  const store = join(directory, 'server/member/state/00000001');
  await eventually('a batch is in a log of the store', () =>
    readdirSync(store).some((name) => name.endsWith('.log') && statSync(join(store, name)).size > 0),
  );
  await crashing.end('SIGKILL');
  // After a clean stop, these keys are in the store's tables. The later ones are in the logs.
  const first = await at.start('server', ...cheapPasswords);
  const past = await fillStore(at);
  await first.end('SIGTERM');
  const server = await at.start('server', ...cheapPasswords);
  if (!isFirstRelease) {
    await at.v3('auth/user/add', { name: 'root', password: rootPassword });
    await at.v3('auth/user/grant', { user: 'root', role: 'root' });
    await at.v3('auth/enable');
    at.rootPassword = rootPassword;
  }
  const dns = isFirstRelease ? undefined : await at.start('dns', `--data-dir=${join(directory, 'dns')}`);
  const agent = await at.start('agent', '--lease-ttl=1h');
  await fillAgent(at);
  if (!isFirstRelease) await fillLater(t, at, bin);
  const proxy = (await at.run('datacenter', '--help')).code === 0 ? await fillRouting(at) : undefined;
  const access = (await at.run('acl', '--help')).code === 0 ? await fillAccess(at) : undefined;
  const hasLogins = (await at.run('dashboard', '--help')).code === 0;
  const logins = access !== undefined && hasLogins ? await fillLogins(at, access.headers) : undefined;
  const ofAccess = access && { ...access, data: await accessData(at, access.headers) };
  const ofAgent = await agentData(at);
  await agent.end('SIGKILL');
  await dns?.end('SIGTERM');
  await proxy?.end('SIGTERM');
  const revisions = { past, last: await at.put('/data/last', 'x') };
  const expected: Expected = {
    ...(isFirstRelease ? {} : { rootPassword, history: await history(at) }),
    ...(proxy === undefined ? {} : { routing: await routingData(at) }),
    ...(ofAccess === undefined ? {} : { access: ofAccess }),
    ...(logins === undefined ? {} : { logins }),
    endpoint: at.address('server'),
    revisions,
    store: await storeData(at, revisions),
    agent: ofAgent,
  };
  await must(at.cli('snapshot', 'save', join(directory, 'snapshot.db')));
  await server.end('SIGKILL');
  writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected, undefined, 1));
  // RocksDB's text logs are no data, and describe this machine.
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (/\/LOG(\.old\.\d+)?$/.test(name)) rmSync(join(directory, name));
  }
  await must(execute('tar', ['czf', file, '--numeric-owner', '--sort=name', '-C', directory, '.']));
}

const [bin, file] = process.argv.slice(2);
if (bin === undefined || file === undefined) throw new Error('usage: write-fixture.ts BIN FILE.tar.gz');
await withScope((t) => writeFixture(t, resolve(bin), resolve(file)));
