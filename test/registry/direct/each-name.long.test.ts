// A direct client gets each name by itself, and `doctor` names one that is refused. No name server can be reached here.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { holderRows, modeRow, putRows } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { spawnRollcall } from '../../harness/rollcall.ts';
import { assignmentsOf, rawClient, slotsOf } from '../../proxy/xds/raw-client.ts';
import { reaches, startXdsSite, type XdsSite } from '../../proxy/xds/xds-site.ts';

const traefik = (site: XdsSite, query = '', headers = {}) =>
  fetch(`${site.api}/v1/rollcall/traefik${query}`, { headers: { 'user-agent': 'Go-http-client/1.1', ...headers } });
const serversOf = async (site: XdsSite) => {
  // A host that has just started fails until it has read the registry.
  const services = await eventually('a list', async () =>
    Object.entries((await (await traefik(site)).json()).http.services),
  );
  return Object.fromEntries(
    services.map(([name, { loadBalancer }]) => [name, loadBalancer.servers.map(({ url }) => url)]),
  );
};

test('a name that cannot be known holds back no other, and a returning client keeps its list for it', async (t) => {
  const site = await startXdsSite(t);
  await site.put('web', 'a', { port: 1 });
  await site.put('far', 'a', { address: 'far.invalid', port: 2 });
  const unknown = 'web.service.dc9.rollcall.internal';
  const client = rawClient(t, site.xdsPort, { id: 'shop' });
  const returning = (kind: 'cluster' | 'endpoints' | 'listener') =>
    client.subscribe([unknown, 'web'], { kind, versionInfo: 'a.1' }).accept();

  const fresh = client.subscribe(['far', unknown, 'web']);
  const sizes = new Map();
  while (sizes.size < 3)
    for (const it of assignmentsOf(await fresh.accept())) sizes.set(it.clusterName, it.endpoints.length);

  t.deepEqual(Object.fromEntries(sizes), { far: 0, [unknown]: 0, web: 1 });
  t.deepEqual(
    assignmentsOf(await returning('endpoints')).map(({ clusterName }) => clusterName),
    ['web'],
  );
  for (const kind of ['listener', 'cluster'] as const)
    t.is((await returning(kind)).resources.length, 2, 'none is deleted');
  await eventually('the finding', async () =>
    /shop .* gets no list for .*: there is no datacenter dc9/.test((await site.run('doctor')).stdout),
  );
  t.deepEqual(await serversOf(site), { far: [], web: ['http://127.0.0.1:1'] });
});

test('a tag without an address does not keep a gRPC program from the plain name', async (t) => {
  const site = await startXdsSite(t);
  await site.serve('web', 'a');
  await site.put('web', 'b', { address: 'preview.invalid', port: 1, tags: ['preview'] });
  await site.must('service rules set web --tag-header x-version');

  await t.notThrowsAsync(reaches(await site.dial('node', 'web.service.rollcall.internal'), ['a']));
});

test('the first list of each route has the addresses of host names, but Traefik keeps a name for TLS', async (t) => {
  const site = await startXdsSite(t);
  await site.put('web', 'a', { address: 'localhost', port: 1 });
  await site.put('web', 'b', { address: 'localhost', port: 2, protocol: 'https' });
  const watch = spawnRollcall(t, ['service', 'resolve', 'web', '--watch', `--endpoints=${site.endpoint}`]);

  t.deepEqual((await serversOf(site)).web.sort(), ['http://127.0.0.1:1', 'https://localhost:2']);
  const { instances } = await (await fetch(`${site.api}/v1/rollcall/resolve/web`)).json();
  t.deepEqual(instances.map(({ hostName, hostPort }) => `${hostName} ${hostPort}`).sort(), [
    'localhost 127.0.0.1:1',
    'localhost 127.0.0.1:2',
  ]);
  await eventually(
    () => watch.output(),
    () => watch.stdout.includes('\n\n'),
  );
  t.deepEqual(watch.stdout.trim().split('\n').sort(), ['127.0.0.1:1 500000', '127.0.0.1:2 500000']);
});

test("Traefik's list has aliases and services that have just left, and a limit on its instances", async (t) => {
  const site = await startXdsSite(t);
  await site.put('api', 'a', { port: 1 });
  await site.put('cart', 'a', { port: 2 });
  await site.must('service alias set basket cart');
  await eventually('api', async () => (await serversOf(site)).api);

  await site.must('del /rollcall/services/api/a');

  await eventually('its end', async () => (await serversOf(site)).api.length === 0);
  t.deepEqual(await serversOf(site), { api: [], basket: ['http://127.0.0.1:2'], cart: ['http://127.0.0.1:2'] });
  await Promise.all(Array.from({ length: 100 }, (_, at) => site.put('w', `i${at}`, { port: at + 1 })));
  await eventually('all', async () => (await serversOf(site)).w?.length === 100);
  const ports = (count: number) => `?service=${Array.from({ length: count }, (_, at) => `w:${at + 1}`)}`;
  t.is(Object.keys((await (await traefik(site, ports(500))).json()).http.services).length, 500);
  t.regex(await (await traefik(site, ports(501))).text(), /more than 50000 instances/);
});

test('the next host has the addresses that its clients have got, also if their lookup fails', async (t) => {
  const site = await startXdsSite(t);
  const path = join(site.directory, 'host/host-clients.json');
  await site.put('web', 'a', { address: 'localhost', port: 1 });
  await serversOf(site);
  await site.host.end('SIGTERM');
  await site.put('web', 'a', { address: 'far.invalid', port: 1 });
  writeFileSync(path, readFileSync(path, 'utf8').replace('"localhost"', '"far.invalid"'));

  await site.startHost();

  await eventually('the record', async () =>
    (await (await fetch(`${site.api}/v1/catalog/service/web`)).text()).includes('far.invalid'),
  );
  t.deepEqual(await serversOf(site), { web: ['http://127.0.0.1:1'] });
});

test('under ACLs, a service that has left is empty in any spelling, and doctor names a client that may see nothing', async (t) => {
  const site = await startXdsSite(t);
  await site.put('Orders', 'a', { port: 1 });
  await putRows(site.endpoint, [modeRow('enforce'), ...holderRows('shop', 'read service Orders', 'read node *')]);
  await eventually('ACLs', async () => (await fetch(`${site.api}/v1/agent/self`)).status === 403);
  const servers = async (query: string) =>
    (await (await traefik(site, query, { 'x-consul-token': 'shop' })).json()).http.services.orders.loadBalancer.servers;
  await eventually('the instance', async () => (await servers('')).length === 1);
  await rawClient(t, site.xdsPort, { id: 'tokenless' }).subscribe(['orders']).accept();
  await eventually('the finding', async () =>
    /tokenless .* its token may not read/.test((await site.run('doctor')).stdout),
  );

  await site.must('del /rollcall/services/Orders/a');

  await eventually('its end', async () => (await servers('')).length === 0);
  t.deepEqual(await servers('?service=orders'), []);
});

test('doctor names the clients that are refused again and again', async (t) => {
  t.timeout(120_000);
  const site = await startXdsSite(t);
  await putRows(site.endpoint, [modeRow('enforce'), ...holderRows('shop', 'read service web', 'read node *')]);
  await eventually('ACLs', async () => (await fetch(`${site.api}/v1/agent/self`)).status === 403);
  const headers = { 'x-consul-token': 'deleted' };
  const attempts = setInterval(() => {
    rawClient(t, site.xdsPort, { id: 'billing' }).subscribe(['web'], { headers });
    for (const asked of [
      traefik(site, '', headers),
      fetch(`${site.api}/v1/rollcall/resolve/db?client=nginx`, { headers: { 'x-consul-token': 'shop' } }),
      fetch(`${site.api}/v1/rollcall/resolve/db`),
    ])
      asked.then((it) => it.text()).catch(() => {});
  }, 1_000);
  t.teardown(() => clearInterval(attempts));

  await eventually('three problems', async () => {
    const { kvs } = await (
      await fetch(`${site.endpoint}/v3/kv/range`, {
        method: 'POST',
        body: JSON.stringify({ key: btoa('/rollcall/nodes/host-a') }),
      })
    ).json();
    return atob(kvs[0].value).match(/is refused/g)?.length >= 3;
  });
  const findings = (await site.run('doctor')).stdout.match(/the client .*/g).sort();

  t.deepEqual(
    findings.map((line) => line.replace(/(denied).*/, '$1')),
    [
      'the client Traefik at 127.0.0.1 is refused: ACL not found',
      'the client billing (unnamed at 127.0.0.1) is refused: ACL not found',
      'the client nginx at 127.0.0.1 is refused: Permission denied',
    ],
  );
});

for (const [minorNumber, isTrusted] of [
  [36, false],
  [37, true],
] as const) {
  test(`a drain ${isTrusted ? 'believes' : 'doubts'} a report of Envoy 1.${minorNumber} that lacks the instance`, async (t) => {
    const site = await startXdsSite(t);
    for (const [port, id] of ['a', 'b'].entries()) await site.put('web', id, { port: port + 1 });
    const version = { majorNumber: 1, minorNumber };
    const envoy = rawClient(t, site.xdsPort, { userAgentName: 'envoy', userAgentBuildVersion: { version } });
    const stream = envoy.subscribe(['web']);
    await eventually('both', async () => slotsOf(await stream.accept()).length === 2);
    envoy.reportLoad('web')({ b: 1 });

    const drain = site.must('service drain web a');
    await stream.accept();

    t.is(/cannot vouch for envoy/.test((await drain).stderr), !isTrusted);
  });
}
