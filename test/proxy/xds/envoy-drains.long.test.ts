// Envoy with the configuration of its guide: the drains that depend on its load reports, retries, and its token.

import type { ExecutionContext } from 'ava';
import { holderRows, modeRow, putRows } from '../../access/acl/records.ts';
import { guide, host, server, service } from '../../docs/one-machine.ts';
import { eventually } from '../../harness/eventually.ts';
import { testUnless } from '../../harness/tools.ts';
import { behindEnvoy } from './balancers.ts';
import { longRequestMs } from './client-table.ts';
import { missingEnvoy } from './envoy.ts';
import { startHttpInstance, type TestInstance } from './http-instance.ts';
import { commandOf } from './programs.ts';
import { reaches, startXdsSite, type XdsSite } from './xds-site.ts';

const test = testUnless(missingEnvoy());

async function serve(t: ExecutionContext, site: XdsSite, id: string): Promise<TestInstance> {
  const instance = await startHttpInstance(t, id);
  await site.put('web', id, { port: instance.port, tags: [id] });
  return instance;
}

test('a drain waits for a long request of Envoy at an instance that a split has just hidden', async (t) => {
  const site = await startXdsSite(t);
  const blue = await serve(t, site, 'blue');
  const client = await behindEnvoy(t, site);
  await reaches(client, ['blue']);
  const slow = client.slowCall({ delayMs: 2 * longRequestMs });
  await eventually('the request is open', () => blue.open === 1);
  await serve(t, site, 'green');
  await site.must('service split web green=100 blue=0');
  await reaches(client, ['green']);

  const { stderr } = await site.must('service drain web blue --timeout 50s');
  await blue.stop();

  t.deepEqual(await slow.report(), { instances: { blue: 1 }, errors: [] });
  t.notRegex(stderr, /cannot vouch/);
});

test('Envoy sends no new request to drained instances that still have requests, even if they are most', async (t) => {
  const site = await startXdsSite(t);
  const old = [await serve(t, site, 'a'), await serve(t, site, 'b'), await serve(t, site, 'c')];
  const client = await behindEnvoy(t, site);
  await reaches(client, ['a', 'b', 'c']);
  await eventually('a request at each instance', () => {
    if (old.every(({ open }) => open > 0)) return true;
    client.slowCall({ delayMs: 55_000 });
    return false;
  });
  await serve(t, site, 'new');

  const drains = await Promise.all(old.map(({ name }) => site.run(`service drain web ${name} --timeout 8s`)));

  for (const { code, stderr } of drains)
    t.deepEqual([code, /still in progress: .*envoy/.test(stderr)], [1, true], stderr);
  await reaches(client, ['new']);
  t.deepEqual(await client.call(300), { instances: { new: 300 }, errors: [] });
});

test('the drain of the last instance warns that it cannot see the request of Envoy', async (t) => {
  const site = await startXdsSite(t);
  const last = await serve(t, site, 'last');
  const client = await behindEnvoy(t, site);
  await reaches(client, ['last']);
  client.slowCall({ delayMs: 55_000 });
  await eventually('the request is open', () => last.open === 1);

  const { stderr } = await site.must('service drain web last');

  t.regex(stderr, /cannot vouch for edge \(envoy/);
  t.is(last.open, 1);
  t.deepEqual((await client.call(5)).instances, {});
});

test('Envoy retries while a dead instance is listed', async (t) => {
  const site = await startXdsSite(t);
  const [dead] = [await serve(t, site, 'dead'), await serve(t, site, 'alive')];
  const client = await behindEnvoy(t, site);
  await reaches(client, ['dead', 'alive']);

  await dead.stop();

  await reaches(client, ['alive']);
  t.deepEqual(await client.call(100), { instances: { alive: 100 }, errors: [] });
});

test('under ACLs, Envoy gets instances and reports its requests with the token in its header', async (t) => {
  const site = await startXdsSite(t);
  const old = await serve(t, site, 'old');
  await putRows(site.endpoint, [modeRow('enforce'), ...holderRows('edge', 'read service web', 'read node *')]);
  await eventually('ACLs', async () => (await fetch(`${site.api}/v1/rollcall/resolve/web`)).status === 403);

  const [client, stranger] = [await behindEnvoy(t, site, 'edge'), await behindEnvoy(t, site)];
  await reaches(client, ['old']);
  t.deepEqual((await stranger.call(5)).instances, {});
  const slow = client.slowCall({ delayMs: longRequestMs });
  await eventually('the request is open', () => old.open === 1);
  await serve(t, site, 'new');
  await site.must('service drain web old --timeout 50s');
  await old.stop();

  t.deepEqual(await slow.report(), { instances: { old: 1 }, errors: [] });
});

const [envoy] = missingEnvoy() === undefined ? await commandOf('envoy') : [];
guide('guides/envoy', {
  before: [host(), server(8080), service('web', 8080), `envoy() { ${envoy} --concurrency 1 "$@"; }`],
  programs: ['python3'],
});
