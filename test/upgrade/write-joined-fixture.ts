// `node test/upgrade/write-joined-fixture.ts BIN FILE.tar.gz`: lets the release whose bin/rollcall
// is BIN found a joined cluster with ACLs, a prepared query and a sync, kills it, and packs its data
// directories with what it answered. The script runs in namespaces with a host name, a boot id and a
// /var/lib of their own, so the fixture says nothing about this machine. Its keys and tokens
// protect nothing.

import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import type { Scope } from '../harness/rollcall.ts';
import { packFixture } from './fixture-archive.ts';
import { withScope } from './installation.ts';
import { type JoinedExpected, JoinedSite, namespaceFlags, type Secrets } from './joined-site.ts';

const directory = '/var/lib/fixture';

/** Resolves with the secret of the token for `app/`. */
async function fill(site: JoinedSite, management: string): Promise<string> {
  const call = async (line: string, body: unknown) => (await site.answered(200, 1, line, management, body)).json;
  await call('PUT /v1/agent/service/register', { Name: 'web', Port: 80, Tags: ['v2'] });
  await call('PUT /v1/kv/app/color', 'blue');
  await call('PUT /v1/kv/secret', 'x');
  await call('POST /v1/query', { Name: 'front', Service: { Service: 'web', Tags: ['v2'] } });
  await call('PUT /v1/acl/policy', { Name: 'app', Rules: 'key_prefix "app/" { policy = "read" }' });
  await call('PUT /v1/acl/role', { Name: 'apps', Policies: [{ Name: 'app' }] });
  return ((await call('PUT /v1/acl/token', { Roles: [{ Name: 'apps' }] })) as { SecretID: string }).SecretID;
}

async function writeFixture(t: Scope, bin: string, file: string): Promise<void> {
  const site = await JoinedSite.at(t, { bin, directory });
  // The CA lasts for a century, and the other certificates expire before any test opens the fixture.
  // So the fixture is in the same state whenever a test runs.
  const authority = '/var/lib/authority';
  execFileSync(process.execPath, [bin, 'cert', 'create', `--dir=${authority}`, '--ca-days=36500', '--client=unused']);
  const running = [await site.startCore(1, '--init', `--init-dir=${authority}`, '--cert-lifetime=5m')];
  const token = (...flags: readonly string[]): Promise<string> =>
    site.admin('join-token', 'create', '--ttl=0', ...flags);
  const core = await token('--core');
  for (const number of [2, 3]) running.push(await site.startCore(number, `--join=${core}`));
  await eventually('three voters', async () => (await site.admin('member', 'list')).match(/false$/gm)?.length === 3);
  const host = await token('--services=web,bill-*', '--kv', '--acl', '--queries');
  const sync = await token('--sync=prod');
  const management = await site.admin('acl', 'bootstrap');
  writeFileSync(join(directory, 'dns.token'), management);
  await site.admin('acl', 'enable');
  running.push(await site.startHost(1, `--join=${host}`), await site.startSync(sync, ['127.0.1.1', '127.0.1.2']));
  await (await site.startHost(2, `--join=${host}`)).end('SIGINT');
  await site.admin('node', 'forget', 'host-2');
  const secrets: Secrets = { host, sync, management, app: await fill(site, management) };
  await site.resolves(1, 'front.query', ['127.0.0.21']);
  await site.resolves(1, 'cart-shop.service', ['127.0.1.1', '127.0.1.2']);
  const { revision } = (await site.read('/')).header;
  const ofHost = await site.hostData(secrets);
  const expected: JoinedExpected = { secrets, revision, ofCores: await site.coreData(revision), ofHost };
  // The third core node stops cleanly, so it has its keys in the store's tables. The others have them in logs.
  await running[2]!.end('SIGTERM');
  await Promise.all(running.map((each) => each.end('SIGKILL')));
  writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected, undefined, 1));
  packFixture(directory, file);
}

const [bin, file] = process.argv.slice(2);
if (bin === undefined || file === undefined) throw new Error('usage: write-joined-fixture.ts BIN FILE.tar.gz');
if (process.pid === 1) {
  mkdirSync(directory);
  await withScope((t) => writeFixture(t, resolve(bin), resolve(file)));
} else {
  const setUp = `hostname fixture && mount -t tmpfs fixture /var/lib && echo fixture > /var/lib/boot-id &&
    mount --bind /var/lib/boot-id /proc/sys/kernel/random/boot_id && exec "$@"`;
  const command = ['sh', '-c', setUp, 'sh', ...process.argv];
  execFileSync('unshare', [...namespaceFlags, '--uts', ...command], { stdio: 'inherit', timeout: 600_000 });
}
