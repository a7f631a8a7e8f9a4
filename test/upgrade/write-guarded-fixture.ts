// `node test/upgrade/write-guarded-fixture.ts FILE.tar.gz`: lets this build store traffic rules, an alias, named
// roles, single sign-on, earlier values and an enforced intention, kills it, and packs the data of its core node, hosts
// and guards. It needs root. Its keys and passwords protect nothing.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { rollcallBin, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { packFixture, runAsFixtureMachine } from './fixture-archive.ts';
import { database, type GuardedExpected, outputsOf, startCore, startHosts } from './guarded-site.ts';

const issuer = 'http://127.0.0.1:9000';
const provider = `const { default: Provider } = await import('${import.meta.resolve('oidc-provider')}');
  const clients = [{ client_id: 'rollcall', client_secret: 'fixture', redirect_uris: ['https://10.0.0.1:2379/ui/'] }];
  new Provider('${issuer}', { clients }).listen(9000, '127.0.0.1', () => console.log('ready'));`;
const primary = '{service: cache, port: 6379, checks: [{tcp: "10.0.0.1:2379", tag: primary}]}';

async function writeFixture(t: Scope, file: string): Promise<void> {
  const directory = temporaryDirectory(t);
  for (const name of ['data', 'app']) mkdirSync(join(directory, name));
  // The certificates expire before any test opens the fixture, so its test does not depend on the date.
  const world = await startCore(t, join(directory, 'core'), '5m');
  const { app, data } = await startHosts(world, directory);
  await data.register('db', database.port, { Tags: ['blue'] });
  await world.machine.start([process.execPath, '--input-type=module', '-e', provider]).waitFor('ready');
  const scratch = temporaryDirectory(t);
  writeFileSync(join(scratch, 'secret'), 'fixture');
  writeFileSync(join(scratch, 'cache.yaml'), primary);
  const tagged = await world.join('cache', { hasGuard: false, flags: [`--config-dir=${scratch}`] });
  await world.run('service wait cache --tag=primary --timeout=1m');
  await tagged.host.process.end('SIGINT');
  await world.shows('get --prefix --keys-only /rollcall/', /callers\/billing.*services\/db/s);
  for (const command of [
    'service rules set db --unmatched-timeout=1s --balance=least',
    'service split db blue=100 green=0',
    'earlier-values keep app/',
    'intention allow billing db --timeout=1m',
    'intention allow 10.9.0.0/24 db --timeout=1m',
    'intention mode db enforce --timeout=1m',
    'service alias set database db',
    'datacenter add dc2 --urls=http://127.0.0.1:1',
    `sign-on set --issuer=${issuer} --client-id=rollcall --client-secret-file=${scratch}/secret`,
    'access grant --group=shop-team operator:db',
  ]) {
    await world.run(command);
  }
  const grant = `echo ann | "${process.execPath}" "${rollcallBin}" access grant ann operator:db deployer:db editor:app/ --password-stdin`;
  await world.machine.run(['sh', '-c', grant], world.admin);
  await eventually('an earlier value', async () => {
    for (const color of ['blue', 'green']) await data.api('kv/app/color', `-X PUT -d ${color}`);
    return (await world.run('get --prefix /rollcall-kv/versions/')).includes('blue');
  });
  const { revision } = JSON.parse(await world.run('get none -w json')).header;
  const expected: GuardedExpected = { revision, outputs: await outputsOf(world) };
  for (const each of [app.host.process, data.host.process, app.guard, data.guard, world.core])
    await each.end('SIGKILL');
  // The guards keep these beside their sockets, where a reboot deletes them.
  for (const name of ['data', 'app']) rmSync(join(directory, name, 'plan.json'));
  writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected, undefined, 1));
  packFixture(directory, file);
}

const file = process.argv[2];
if (file === undefined) throw new Error('usage: write-guarded-fixture.ts FILE.tar.gz');
await runAsFixtureMachine((t) => writeFixture(t, resolve(file)));
