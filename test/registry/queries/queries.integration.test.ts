// Prepared queries in the API, in DNS and at the HTTP port, with real processes in two datacenters.

import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { commands, startCore, startHost, startWeb } from '../sites/real-sites.ts';

type Host = Awaited<ReturnType<typeof startHost>>;

const request = (host: Host, method: string, path: string, body?: object) =>
  fetch(`${host.url}/v1/${path}`, { method, body: JSON.stringify(body) ?? null });

async function create(host: Host, query: object): Promise<string> {
  const response = await request(host, 'POST', 'query', query);
  if (!response.ok) throw new Error(await response.text());
  return ((await response.json()) as { ID: string }).ID;
}

async function execute(host: Host, target: string) {
  const response = await host.api(`/v1/query/${target}`);
  const index = response.headers.get('x-consul-index');
  if (!response.ok) return { index, text: String(response.status) };
  const { Datacenter, Failovers, Nodes } = (await response.json()) as Record<string, unknown> & {
    Nodes: { Node: { Node: string } }[];
  };
  return { index, text: `${Datacenter} ${Failovers} ${Nodes.map(({ Node }) => Node.Node)}` };
}

/** Follows a query with blocking queries, for as long as its result is `text`. */
async function nextResult(host: Host, name: string, from: Awaited<ReturnType<typeof execute>>): Promise<string> {
  const next = await execute(host, `${name}/execute?index=${from.index}`);
  if (Number(next.index) <= Number(from.index)) throw new Error('the index has not grown');
  return next.text === from.text ? nextResult(host, name, next) : next.text;
}

test.serial('a query fails over and comes back in all interfaces, and can be watched', async (t) => {
  t.timeout(120_000);
  const [core, farCore, near, far] = await Promise.all([
    startCore(t),
    startCore(t),
    startWeb(t, 'near'),
    startWeb(t, 'far'),
  ]);
  const [here, there] = await Promise.all([
    startHost(t, core, '--node=a1'),
    startHost(t, farCore, '--node=b1', '--datacenter=dc2'),
  ]);
  await here.api('/v1/agent/service/register', {
    Name: 'web',
    Port: near,
    Check: { CheckID: 'ttl', TTL: '10m', Status: 'warning' },
  });
  await there.api('/v1/agent/service/register', { Name: 'web', Port: far });
  await there.api('/v1/health/service/web');
  await commands(t, core).ok(`datacenter add dc2 --urls ${there.gateway}`);
  await eventually('the datacenter', async () => (await here.json('/v1/catalog/datacenters')).length === 2);

  const created = nextResult(here, 'geo-web', await execute(here, 'geo-web/execute'));
  t.regex(await here.through('geo-web.query'), /there is no query geo-web/);
  const Template = { Type: 'name_prefix_match' };
  const Service = {
    Service: `\${name.suffix}`,
    Failover: { Targets: [{ Peer: 'x' }, { Datacenter: 'dc9' }, { Datacenter: 'dc2' }] },
  };
  const id = await create(here, { Name: 'geo-', Template, Service, DNS: { TTL: '7s' } });
  t.is(await created, 'dc1 0 a1');
  t.deepEqual([await here.ports('geo-web.query'), await here.ports('_geo-web._udp.query.dc1')], [`${near}`, `${near}`]);
  t.is(await here.through('geo-web.query'), 'near');
  const [{ name: target }] = (await here.resolver.resolveSrv('geo-web.query.rollcall.internal')) as [{ name: string }];
  t.deepEqual(await here.resolver.resolve4(target), ['127.0.0.1'], 'also for an instance with a warning');
  t.is((await execute(here, 'geo-none/execute')).text, 'dc2 2 ');
  t.is(await here.ports('geo-none.query'), 'ENOTFOUND');
  t.regex(await here.through('geo-none.query'), /the query geo-none finds no healthy instance/);

  const changes = async (change: () => Promise<unknown>, text: string, port: number) => {
    const result = nextResult(here, 'geo-web', await execute(here, 'geo-web/execute'));
    await change();
    t.is(await result, text);
    t.is(await here.through('geo-web.query'), port === far ? 'far' : 'near');
    await eventually('the DNS answer', async () => (await here.ports('geo-web.query')) === String(port));
  };
  await changes(() => here.api('/v1/agent/check/fail/ttl', {}), 'dc2 2 b1', far);
  await changes(() => here.api('/v1/agent/check/warn/ttl', {}), 'dc1 0 a1', near);
  const stricter = {
    Name: 'geo-',
    Template,
    Service: { Service: 'web', OnlyPassing: true, Failover: { NearestN: 1 } },
  };
  await changes(() => request(here, 'PUT', `query/${id}`, stricter), 'dc2 1 b1', far);

  await create(there, { Name: 'theirs', Service: { Service: 'web' } });
  await eventually('their query', async () => (await here.ports('theirs.query.dc2')) === String(far));
  t.is((await execute(here, 'theirs/execute?dc=dc2')).text, 'dc2 0 b1');
  t.is(await here.through('theirs.query.dc2'), 'far');
  t.deepEqual([(await execute(here, 'theirs/execute')).text, await here.ports('theirs.query')], ['404', 'ENOTFOUND']);
  t.is((await execute(here, 'theirs/execute?dc=dc9')).text, '500');
});

test.serial('queries follow nodes and sessions, keep unique names, and outlast the cluster', async (t) => {
  t.timeout(120_000);
  const [client, peer] = (await freePorts(2)) as [number, number];
  const server = await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const [core, first, second] = [`http://127.0.0.1:${client}`, await startWeb(t, 'a'), await startWeb(t, 'b')];
  const [a, b] = await Promise.all([
    startHost(t, core, '--node=a', '--node-meta=rack:r1', '--follow=used', `--data-dir=${memoryDirectory(t)}`),
    startHost(t, core, '--node=b', '--node-meta=rack:r2'),
  ]);
  await a.api('/v1/agent/service/register', { Name: 'web', Port: first });
  await b.api('/v1/agent/service/register', { Name: 'web', Port: second });
  await b.api('/v1/health/service/web');
  await create(a, {
    Name: 'rack.two',
    Service: { Service: 'web', NodeMeta: { rack: 'r2', 'consul-network-segment': '' } },
  });
  await create(a, { Name: 'local', Service: { Service: 'web', Near: '_agent' } });
  t.deepEqual([await a.ports('rack.two.query'), await a.ports('two.query')], [String(second), 'ENODATA']);
  t.is((await b.json('/v1/query')).length, 2);
  for (let count = 0; count < 5; count++) {
    t.deepEqual([await a.through('local.query'), await b.through('local.query')], ['a', 'b']);
    t.deepEqual(
      [await a.ports('local.query'), await b.ports('local.query')],
      [`${first},${second}`, `${second},${first}`],
    );
    t.is((await execute(a, 'local/execute?near=b')).text, 'dc1 0 b,a');
  }
  t.notDeepEqual(await a.through('web.service'), await a.through('web.service'));

  const twins = [a, b, a, b].map((host) =>
    request(host, 'POST', 'query', { Name: 'twin', Service: { Service: 'web' } }),
  );
  t.deepEqual((await Promise.all(twins)).map(({ status }) => status).sort(), [200, 400, 400, 400]);
  const { ID: Session } = (await (await a.api('/v1/session/create', {})).json()) as { ID: string };
  const id = await create(a, { Session, Service: { Service: 'web', NodeMeta: { rack: 'r1' } } });
  t.is(await a.ports(`${id}.query`), String(first));
  await a.api(`/v1/session/destroy/${Session}`, {});
  t.is((await b.api(`/v1/query/${id}`)).status, 404);

  await a.running.end('SIGTERM');
  await server.end('SIGKILL');
  await startRollcall(t, a.args);
  await eventually('the saved copy', async () => (await a.ports('local.query'))!.includes(String(second)));
  t.is((await a.json('/v1/query')).length, 3);
  t.is((await a.api('/v1/query?consistent')).status, 500);
});
