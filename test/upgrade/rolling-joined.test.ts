// The rolling upgrade of docs/guides/upgrade.md, from the last release to this build, in a cluster that was made with
// --init and --join and enforces ACLs. One further host was removed before it, and one is switched off during it.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { lastRelease, missingRelease } from '../harness/releases.ts';
import { rollcallBin, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { fill, lostFrom, observe, observeCommands, undoOldChanges } from './rolling-data.ts';
import {
  command,
  type Host,
  type Node,
  oldBin,
  oldCore,
  portsOf,
  RollingSite,
  request,
  startHost,
} from './rolling-site.ts';

const routes = ['acl/policy/name/app', 'acl/roles', 'acl/tokens'];

async function startSite(t: Scope): Promise<RollingSite> {
  const startCore = async (name: string, ...flags: string[]): Promise<Node> => {
    return { name, flags, machine: await (await oldCore(t, name, 'https')).start(...flags) };
  };
  const founder = await startCore('core-1', '--init');
  const admin = (...args: string[]) => command(oldBin, ...founder.machine.flags(), ...args);
  const coreFlag = `--join=${await admin('join-token', 'create', '--core')}`;
  const cores = [founder, ...(await Promise.all([startCore('core-2', coreFlag), startCore('core-3', coreFlag)]))];
  const voters = async () => (await admin('member', 'list')).match(/ started,.* false$/gm)?.length;
  await eventually('three voters', async () => (await voters()) === 3);

  const [token, tokenFile] = [await admin('acl', 'bootstrap'), join(temporaryDirectory(t), 'token')];
  writeFileSync(tokenFile, token);
  const hostToken = await admin('join-token', 'create', '--services=web,job-*', '--kv', '--acl', '--queries');
  const flags = [`--join=${hostToken}`, `--acl-dns-token-file=${tokenFile}`];
  const hosts = await Promise.all([startHost(t, 'host-a', flags), startHost(t, 'host-b', flags)]);
  await admin('acl', 'enable');
  const endpoints = cores.map(({ machine }) => `https://${machine.endpoint}`);
  const access = { client: founder.machine.client(endpoints, 'root-'), flags: founder.machine.flags(), token };
  return new RollingSite(t, { cores, hosts, access });
}

/** Resolves with a token that may read only the keys below `app/`. */
async function fillAcls(site: RollingSite): Promise<string> {
  const put = <T>(path: string, body: unknown) => site.api<T>(site.hosts[0], `PUT /v1/${path}`, body);
  await put('kv/secret', 'x');
  await put('acl/policy', { Name: 'app', Rules: 'key_prefix "app/" { policy = "read" }' });
  await put('acl/role', { Name: 'apps', Policies: [{ Name: 'app' }] });
  const { SecretID } = await put<{ SecretID: string }>('acl/token', { Roles: [{ Name: 'apps' }] });
  const isKnown = async (host: Host) => (await request(host, 'GET /v1/kv/app/color', SecretID)).status === 200;
  for (const host of site.hosts) await eventually('the host has the token', () => isKnown(host));
  return SecretID;
}

interface Rights {
  readonly bin: string;
  readonly appToken: string;
  readonly removed: Host;
  /** No host has registered it yet. */
  readonly newService: string;
}

async function holdsRights(t: ExecutionContext, site: RollingSite, rights: Rights): Promise<void> {
  const { bin, appToken, removed, newService } = rights;
  const [host, other] = site.hosts;
  const read = async (key: string, token: string) => (await request(host, `GET /v1/kv/${key}`, token)).status;
  t.deepEqual(
    [await read('app/color', appToken), await read('secret', appToken), await read('secret', '')],
    [200, 403, 403],
  );
  const register = (Name: string) => site.api(other, 'PUT /v1/agent/service/register', { Name, Port: 80 });
  await register(newService);
  await site.resolves(host, `${newService}.service`, [80]);
  await t.throwsAsync(register('db'), { message: /: 403 / }, 'the join token does not allow that service');
  const list = ({ machine }: Host) => command(bin, ...machine.flags('client.env'), 'service', 'list');
  t.regex(await list(host), /web/);
  await t.throwsAsync(list(removed), { message: /does not accept the client certificate/ });
}

testUnless(missingRelease(lastRelease))(
  'a joined cluster of the last release is upgraded under requests, and keeps its data, rights and tokens',
  async (t) => {
    t.timeout(600_000);
    const site = await startSite(t);
    const [first, second] = site.hosts;
    const [absent, removed] = await Promise.all([
      startHost(t, 'absent', first.flags),
      startHost(t, 'gone', first.flags),
    ]);
    await site.admin(oldBin, 'node', 'drain', absent.name);
    await Promise.all([absent, removed].map(({ machine }) => machine.process.end('SIGINT')));
    await site.admin(oldBin, 'node', 'forget', removed.name);
    const filled = await fill(site);
    const appToken = await fillAcls(site);
    const before = await observe(site, filled, routes);
    const printed = await observeCommands(site, oldBin);
    await site.startClients();

    await site.upgradeCores();
    t.deepEqual(lostFrom(before, await observe(site, filled, routes)), [], 'with old hosts');
    await holdsRights(t, site, { bin: oldBin, appToken, removed, newService: 'job-of-old-host' });
    await site.upgradeHost(first);
    await site.upgradeHost(second);

    t.deepEqual(await site.stopClients(), []);
    t.deepEqual(lostFrom(before, await observe(site, filled, routes)), []);
    t.deepEqual(lostFrom(printed, await observeCommands(site, rollcallBin)), []);
    await undoOldChanges(site, filled);
    await holdsRights(t, site, { bin: rollcallBin, appToken, removed, newService: 'job-of-new-host' });

    // The host that was off returns with the last release, and with a certificate of the replaced CA.
    await site.admin(rollcallBin, 'cert', 'rotate');
    await absent.machine.start(...absent.flags);
    const late = { Name: 'job-late', Port: 80 };
    await eventually('it registers', () => site.api(absent, 'PUT /v1/agent/service/register', late).then(() => true));
    const isListed = async () => (await site.api<unknown[]>(first, 'GET /v1/catalog/service/job-late')).length > 0;
    await eventually('its instance is published', isListed);
    t.deepEqual(await portsOf(first, 'job-late.service'), [], 'it is still drained');
    await site.admin(rollcallBin, 'node', 'drain', absent.name, '--undo');
    await site.resolves(first, 'job-late.service', [80]);

    const newcomer = await startHost(t, 'newcomer', first.flags, rollcallBin);
    await site.resolves(newcomer, 'web.service', site.webPorts);
  },
);
