// `node test/upgrade/write-virtual-fixture.ts BIN FILE.tar.gz`: lets the release whose bin/rollcall
// is BIN give out virtual addresses and the token of a login, kills it, and packs its data directories
// with what it answered. It needs root. It runs with a host name and a boot id of its own, so the
// fixture says nothing about this machine. Its tokens protect nothing.

import { writeFileSync } from 'node:fs';
import { join, resolve as resolvePath } from 'node:path';
import { SignJWT } from 'jose';
import { anonymousToken } from '../../access/acl/acl-records.ts';
import { eventually } from '../harness/eventually.ts';
import { type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { resolve } from '../virtual/virtual-world.ts';
import { packFixture, runAsFixtureMachine } from './fixture-archive.ts';
import { loginKeys, loginSetup } from './sample-requests.ts';
import { ports, type VirtualExpected, VirtualSite, virtualNames } from './virtual-site.ts';

/** Resolves with the secret of the login's token. The instances have no lease, so they never expire. */
async function fill(site: VirtualSite, management: string): Promise<string> {
  const put = (instance: string, fields: object): Promise<string> =>
    site.run('put', `/rollcall/services/${instance}`, JSON.stringify({ address: '127.0.0.1', ...fields }));
  await put('db/a', { port: ports.primary, tags: ['primary'], ports: [{ name: 'admin', port: ports.admin }] });
  await put('cache/a', { port: ports.cache });
  const call = (line: string, body: unknown): Promise<unknown> => site.answered(line, management, body);
  const Rules = ['service', 'node', 'query'].map((kind) => `${kind}_prefix "" { policy = "read" }`).join('\n');
  await call('PUT /v1/acl/policy', { Name: 'find', Rules });
  await call(`PUT /v1/acl/token/${anonymousToken.id}`, { Policies: [{ Name: 'find' }] });
  await call('POST /v1/query', { Name: 'writer', Service: { Service: 'db', Tags: ['primary'] } });
  await call('PUT /v1/acl/policy', { Name: 'app', Rules: 'key_prefix "app/" { policy = "write" }' });
  await call('PUT /v1/acl/role', { Name: 'apps', Policies: [{ Name: 'app' }] });
  for (const [line, body] of loginSetup) await call(line, body);
  await call('PUT /v1/acl/binding-rule', { AuthMethod: 'jobs', BindType: 'role', BindName: 'apps' });
  const jwt = new SignJWT({}).setProtectedHeader({ alg: 'ES256' }).setIssuedAt().setExpirationTime('1h');
  const login = { AuthMethod: 'jobs', BearerToken: await jwt.sign(loginKeys.privateKey) };
  return (await site.answered<{ SecretID: string }>('POST /v1/acl/login', '', login)).SecretID;
}

async function writeFixture(t: Scope, bin: string, file: string): Promise<void> {
  const directory = temporaryDirectory(t);
  const site = await VirtualSite.at(t, { bin, directory });
  const core = await site.startCore();
  const management = await site.run('acl', 'bootstrap');
  await site.run('acl', 'enable', '--force');
  const host = await site.startHost();
  const login = await fill(site, management);
  const addresses: Record<string, string> = {};
  for (const name of Object.keys(virtualNames)) {
    addresses[name] = await eventually(name, async () =>
      (await resolve(site.machine, name)).find((it) => /^\d/.test(it)),
    );
  }
  const expected: VirtualExpected = { addresses, login, rights: await site.loginRights(login) };
  await host.end('SIGKILL');
  await core.end('SIGKILL');
  writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected, undefined, 1));
  packFixture(directory, file);
}

const [bin, file] = process.argv.slice(2);
if (bin === undefined || file === undefined) throw new Error('usage: write-virtual-fixture.ts BIN FILE.tar.gz');
await runAsFixtureMachine((t) => writeFixture(t, resolvePath(bin), resolvePath(file)));
