// An alias at every way in, with real hosts on a secured cluster.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { holderRows, modeRow } from '../../access/acl/records.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { commands, startCore, startHost, startWeb } from '../sites/real-sites.ts';

async function shop(t) {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const hostOf = async (node) =>
    startHost(t, '', await core.token('--queries'), `--node=${node}`, `--data-dir=${memoryDirectory(t)}`);
  const [home, caller] = [await hostOf('home'), await hostOf('caller')];
  const ports = { old: await startWeb(t, 'old'), v1: await startWeb(t, 'v1'), v2: await startWeb(t, 'v2') };
  await core.hasJournal();
  for (const [Name, ID] of [
    ['cart', 'v1'],
    ['cart', 'v2'],
    ['basket', 'old'],
  ]) {
    await home.api('/v1/agent/service/register', { Name, ID, Tags: [ID], Port: ports[ID] });
  }
  await core.hasInstances('basket/home', 'cart/home', 'cart/home');
  const run = (line: string) => core.run(...line.split(' '));
  const refused = (line: string, message: RegExp) => t.throwsAsync(run(line), { message });
  return { caller, core, home, ports, refused, run };
}

const idsOf = (rows) => rows.map(({ Service }) => Service.ID).join();

test('an alias leads to its service in DNS, the proxy, the API and queries, with the rules of that service', async (t) => {
  const { caller, ports, refused, run } = await shop(t);
  t.is(await caller.through('basket.service'), 'old');
  await refused('service alias set basket cart', /hides the available instances of basket: old; nothing has changed/);
  await refused('service alias set basket2 crat', /crat has no instance; did you mean cart/);
  await run('service split cart v2=100');
  await run('service alias set basket cart --force');
  await eventually('the alias', async () => (await caller.ports('v1.basket.service')) === `${ports.v1}`);
  for (let round = 0; round < 10; round++) t.is(await caller.through('basket.service'), 'v2');
  t.is(await caller.through('v1.basket.service'), 'v1');
  t.is(idsOf(await caller.json('/v1/health/service/basket?passing')), 'v2');
  t.is(idsOf(await caller.json('/v1/health/service/basket')), 'v1,v2');
  t.is(idsOf(await caller.json('/v1/health/service/Basket?tag=v1')), 'v1');
  const query = JSON.stringify({ Name: 'q', Service: { Service: 'basket', Tags: ['v1'] } });
  t.true((await fetch(`${caller.url}/v1/query`, { method: 'POST', body: query })).ok);
  t.is(idsOf((await caller.json('/v1/query/q/execute')).Nodes), 'v1');
  t.is(await run('service resolve basket --tag v1'), `127.0.0.1:${ports.v1}\n`);
  await refused('service alias set bag basket', /basket is an alias of cart/);
  await refused('service alias set cart shop --force', /cart has the alias basket; point that to shop first/);
  await eventually('the callers', async () => /\ncaller .* proxy .* basket\n/.test(await run('service callers cart')));
  t.regex(await run('service callers basket'), /\ncaller .* dns .*basket is an alias of cart/s);
  await eventually('the history', async () =>
    /alias-changed .*leads to cart/.test(await run('service history basket')),
  );
  t.regex(await run('doctor').catch(({ message }) => message), /aliases: the alias hides the available instances/);
});

/** Makes a change, and waits for its result with blocking queries whose index must grow. */
async function follower(t, caller, path: string) {
  let index = Number((await caller.api(path)).headers.get('x-consul-index'));
  return async (change: () => Promise<unknown>, expected: string) => {
    let answer = caller.api(`${path}index=${index}&wait=60s`);
    await change();
    await eventually(`${path} ${expected}`, async () => {
      const response = await answer;
      const next = Number(response.headers.get('x-consul-index'));
      t.true(next > index, `${path} ${expected}: ${next} after ${index}`);
      index = next;
      if (idsOf(await response.json()) === expected) return true;
      answer = caller.api(`${path}index=${index}&wait=60s`);
      return false;
    });
  };
}

test('blocking queries wake when an alias comes or goes, and when its service changes', async (t) => {
  const { caller, home, run } = await shop(t);
  for (const path of ['/v1/health/service/basket?', '/v1/health/service/basket?policy&']) {
    const follows = await follower(t, caller, path);
    await follows(() => run('service alias set basket cart --force'), 'v1,v2');
    await follows(() => home.api('/v1/agent/service/register', { Name: 'cart', ID: 'v3', Port: 3 }), 'v1,v2,v3');
    await follows(() => home.api('/v1/agent/service/deregister/v3', {}), 'v1,v2');
    await follows(() => run('service alias remove basket'), 'old');
  }
});

test('blocking queries of another datacenter follow our aliases too', async (t) => {
  t.timeout(180_000);
  const [core, farCore] = await Promise.all([startCore(t), startCore(t)]);
  const [here, there] = await Promise.all([
    startHost(t, core, '--node=a1'),
    startHost(t, farCore, '--node=b1', '--datacenter=dc2'),
  ]);
  const register = (Name: string, ID: string, Port = 1) => there.api('/v1/agent/service/register', { Name, ID, Port });
  await register('basket', 'old');
  const { ok } = commands(t, core);
  await ok(`datacenter add dc2 --urls ${there.gateway}`);
  const path = '/v1/health/service/basket?dc=dc2&';
  await eventually('the datacenter', async () => (await (await here.api(path)).text()).includes('"old"'));
  const follows = await follower(t, here, path);
  await follows(() => ok('service alias set basket cart --force'), '');
  // The revision of cart leaves that of basket far behind.
  for (let port = 1; port <= 20; port++) await register('cart', 'v1', port);
  await follows(() => register('cart', 'v2'), 'v1,v2');
  await follows(() => ok('service alias remove basket'), 'old');
  await follows(() => register('basket', 'older'), 'old,older');
});

test('the ACLs of the service decide, and those of the alias do not', async (t) => {
  const { caller, core, run } = await shop(t);
  await run('service alias set basket cart --force');
  const readers = ['cart', 'basket'].flatMap((name) => holderRows(name, `read service ${name}`, 'read node *'));
  for (const [key, value] of [...readers, modeRow('enforce')]) await core.run('put', key, value);
  await eventually('the ACLs', async () => (await caller.json('/v1/health/service/cart')).length === 0);
  t.is(idsOf(await caller.json('/v1/health/service/basket?token=cart')), 'v1,v2');
  t.is(idsOf(await caller.json('/v1/health/service/basket?token=basket')), '');
  t.is(await caller.ports('basket.service'), 'ENOTFOUND');
});

test('nobody takes the intention of an alias for one that applies', async (t) => {
  const { caller, core, refused, run } = await shop(t);
  await core.run('put', '/rollcall/routing/intentions/bag', JSON.stringify({ mode: 'enforce', callers: ['billing'] }));
  await refused('service alias set bag cart', /intention of bag does not apply to cart, which enforces none/);
  await run('service alias set bag cart --force');
  for (const line of [
    'intention revoke billing bag --timeout=1s',
    'intention show bag',
    'intention list',
    'service policy set bag',
  ]) {
    t.regex(
      (await runToEnd([...core.flags(), ...line.split(' ')])).stderr,
      /Warning: bag is an alias of cart, so/,
      line,
    );
  }
  await eventually('the dashboard', async () => (await caller.json('/ui/data/service/cart')).aliases?.join() === 'bag');
  t.like(await caller.json('/ui/data/service/bag'), { aliasOf: 'cart', total: 0 });
});

test('apply and export have aliases, with the checks of the command', async (t) => {
  const { refused, run } = await shop(t);
  const file = join(memoryDirectory(t), 'settings.yaml');
  writeFileSync(file, 'services: {bag: {alias-of: basket}, basket: {alias-of: cart}}');
  await refused(`apply -f ${file} --force`, /bag.alias-of: basket is an alias of cart/);
  writeFileSync(file, 'services: {basket: {alias-of: cart}}');
  await refused(`apply -f ${file}`, /hides the available instances.*--force overrides/s);
  t.is(await run(`apply -f ${file} --force`), 'alias of basket: leads to cart\n1 service changed\n');
  t.is(await run('export'), 'services:\n  basket:\n    alias-of: cart\n');
  t.is(await run(`apply -f ${file}`), 'no differences\n');
  writeFileSync(file, 'services: {basket: {alias-of: car}}');
  await refused(`apply -f ${file}`, /car has no instance, but cart has.*--force overrides/s);
  writeFileSync(file, 'services: {sack: {alias-of: car}}');
  await run(`apply -f ${file}`);
  t.regex(await run('doctor').catch(({ message }) => message), /sack leads to car, which has no instance/);
  writeFileSync(file, 'services: {cart: {rules: {}}}');
  t.regex(await run(`apply -f ${file} --prune`), /alias of basket: no longer leads to cart/);
});
