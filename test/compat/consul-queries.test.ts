// The same generated prepared queries go to a real Consul and to a host, and a bridge copies Consul's.
// docs/reference/queries.md lists the differences.

import { randomUUID } from 'node:crypto';
import { seededRandom } from '../../common/runtime/random.ts';
import { type ConsulReply, consulServerNode, send } from '../harness/real-consul.ts';
import { execute, rollcallBin } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { bridgeRules, comesTo, startBridgedSite } from '../sync/consul/bridged-site.ts';

const withConsul = withTools('consul');

interface Result extends Record<string, unknown> {
  Query?: { Name: string; Service: { Service: string; Tags: string[] | null } };
  Nodes: { Node: { Node: string }; Service: { ID: string } }[];
}

/** Without what differs between two answers of Consul itself, and between its versions. */
function comparable({ json, status }: ConsulReply): unknown {
  const { DNS, Datacenter, Failovers, Nodes, Query, Service } = (json ?? {}) as Result;
  if (status !== 200) return status;
  if (Array.isArray(json)) return json.map(({ Name }) => Name).sort();
  if (Query !== undefined) return [Query.Name, Query.Service.Service, Query.Service.Tags ?? []];
  return [Service, Datacenter, Failovers, DNS, Nodes.map((row) => `${row.Node.Node} ${row.Service.ID}`).sort()];
}

withConsul('generated queries give the same results as in Consul', async (t) => {
  const site = await startBridgedSite(t);
  const host = await site.host(consulServerNode);
  await site.rollcall('acl', 'enable', '--force');
  await comesTo(async () => (await fetch(`${host.url}/v1/acl/policies`)).status, 403);
  const root = site.consul.rootToken;
  await send(`${host.url}/v1/acl/bootstrap`, { method: 'PUT', body: { BootstrapSecret: root }, token: '' });
  const both = (method: string, path: string, body?: unknown, token = root) =>
    Promise.all([site.consul.url, host.url].map((url) => send(`${url}/v1/${path}`, { method, body, token })));
  const store = async (method: string, path: string, body: unknown) => {
    for (const { status, text } of await both(method, path, body)) t.is(status, 200, text);
  };
  const random = seededRandom(2);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
  const statuses = ['passing', 'passing', 'passing', 'warning', 'critical'];
  for (let count = 0; count < 24; count++) {
    const [Node, ID] = [`vm-${count % 4}`, `i-${count}`];
    await store('PUT', 'catalog/register', {
      ...{ Node, Address: '127.0.0.1', NodeMeta: { rack: `r${count % 2}` } },
      Service: {
        ID,
        Service: pick(['web', 'db']),
        Tags: pick([[], ['v1'], ['V1', 'v2']]),
        Meta: { env: pick(['a', 'b']) },
      },
      Checks: ['main', 'extra'].map((it) => ({
        CheckID: `${it}-${ID}`,
        Name: it,
        ServiceID: ID,
        Status: pick(statuses),
      })),
    });
  }
  const tokens = [root, ''];
  for (const Rules of [
    'service "web" { policy = "read" } node_prefix "" { policy = "read" } query_prefix "q1" { policy = "write" }',
    'service_prefix "" { policy = "read" } node "vm-1" { policy = "read" } query_prefix "" { policy = "read" }',
  ]) {
    const [Name, SecretID] = [`policy-${tokens.length}`, randomUUID()];
    await store('PUT', 'acl/policy', { Name, Rules });
    await store('PUT', 'acl/token', { SecretID, Policies: [{ Name }] });
    tokens.push(SecretID);
  }
  const variable = (name: string): string => `\${${name}}`;
  const templates = [
    { Name: '', Service: { Service: variable('name.full') } },
    { Name: 'all-', Service: { Service: variable('name.suffix') } },
    { Name: 'all-w', Service: { Service: 'web', Tags: [`!${variable('match(7)')}`, variable('match(1)')] } },
    { Name: 'geo-', Service: { Service: variable('match(1)'), Tags: [variable('match(2)')] } },
  ];
  for (const { Name, Service } of templates) {
    const Template = { Type: 'name_prefix_match', Regexp: '^geo-([a-z]+)(?:\\.(.+))?$', RemoveEmptyTags: true };
    await store('POST', 'query', { Name, Service, Template });
  }
  const names = ['web', 'none', 'all-db', 'all-web', 'geo-db', 'geo-web.v2', 'GEO-web', 'Q1', 'q1x'];
  for (let count = 0; count < 30; count++) {
    const Service = {
      ...{ Service: pick(['web', 'DB', 'db', 'none']), OnlyPassing: pick([true, false]) },
      ...{
        Tags: pick([[], [], ['v1'], ['!v2'], ['V1', '!V2']]),
        Failover: pick([{}, { NearestN: 2, Datacenters: ['dc9'] }]),
      },
      ...{ NodeMeta: pick([{}, {}, { rack: 'r1' }]), ServiceMeta: pick([{}, {}, { env: 'a' }]) },
      IgnoreCheckIDs: Array.from({ length: 24 }, (_, at) => `${pick(['main', 'extra', 'no'])}-i-${at}`).slice(
        0,
        pick([0, 24]),
      ),
    };
    names.push(`q${count}`);
    await store('POST', 'query', {
      Name: `q${count}`,
      Service,
      Token: pick(['', '', ...tokens]),
      DNS: { TTL: pick(['', '9s']) },
    });
  }
  const outcomes = new Set<string>();
  for (const token of tokens) {
    for (const path of ['query', ...names.flatMap((name) => [`query/${name}/execute`, `query/${name}/explain`])]) {
      const [theirs, ours] = (await both('GET', path, undefined, token)).map(comparable);
      t.deepEqual(ours, theirs, `${path} with token ${tokens.indexOf(token)}`);
      outcomes.add(JSON.stringify(theirs));
    }
    const created = await both(
      'POST',
      'query',
      { Name: `q1-${tokens.indexOf(token)}`, Service: { Service: 'a' } },
      token,
    );
    t.is(created[1]!.status, created[0]!.status);
  }
  t.true(outcomes.size > 60, `only ${outcomes.size} different outcomes`);
  await store('POST', 'query', { Name: 'near', Service: { Service: 'web', Near: 'vm-2' } });
  const nearest = await both('GET', 'query/near/execute?limit=1');
  t.deepEqual(
    nearest.map(({ json }) => (json as Result).Nodes.map(({ Node }) => Node.Node)),
    [['vm-2'], ['vm-2']],
  );

  const Service = { Service: 'web' };
  const Template = { Type: 'name_prefix_match' };
  for (const wrong of [
    { Service },
    { Name: 'Q1', Service },
    { Name: 'x' },
    { Name: 'x', Service, ID: randomUUID() },
    { Name: 'x', Service, Token: '<hidden>' },
    { Name: 'x', Service, Session: randomUUID() },
    { Name: 'x', Service, DNS: { TTL: '-1s' } },
    { Name: 'x', Service: { ...Service, Failover: { NearestN: -1 } } },
    { Name: 'x', Service, Template: { Type: 'other' } },
    { Name: 'x', Service, Template: { ...Template, Regexp: '(?=a)' } },
    { Name: 'x', Service: { Service: variable('name.other') }, Template },
    { Service, Template },
  ]) {
    t.deepEqual(
      (await both('POST', 'query', wrong)).map(({ status }) => status),
      [500, 400],
      JSON.stringify(wrong),
    );
  }
});

withConsul("a bridge copies queries, and they outlast it as Rollcall's own", async (t) => {
  const site = await startBridgedSite(t);
  const { consul } = site;
  const host = await site.host('host-a');
  const management = [`--consul-addr=${consul.url}`, `--consul-token-file=${consul.tokenFile(consul.rootToken)}`];
  const address = (name: string) => host.dns.resolve4(`${name}.query.consul`).then(String, ({ code }) => code);
  const create = async (body: object) => ((await consul.call('POST', 'query', body)).json as { ID: string }).ID;
  await site.register('vm-a', 'db', 'warning');
  const plain = await create({ Name: 'plain', Service: { Service: 'db' } });
  const Token = await consul.tokenWith('service "db" { policy = "read" } node_prefix "" { policy = "read" }');
  const lent = { Name: 'lent', Token, Service: { Service: 'db' } };
  const id = await create(lent);
  const twin = { Name: 'twin', Service: { Service: 'db' } };
  const theirTwin = await create(twin);
  // A host is ready before it has read the registry.
  await comesTo(async () => (await send(`${host.url}/v1/query`, { method: 'GET', token: '' })).status, 200);
  t.is((await send(`${host.url}/v1/query`, { method: 'POST', body: twin, token: '' })).status, 200);
  const bridge = await site.bridge();
  await comesTo(() => address('plain'), '127.0.0.97');
  const change = () => send(`${host.url}/v1/query/${plain}`, { method: 'DELETE', token: consul.rootToken });
  t.is((await change()).status, 409);
  await comesTo(
    async () => /another prepared query than Consul for: "twin"/.test((await site.rollcall('doctor')).stdout),
    true,
  );
  await consul.call('DELETE', `query/${theirTwin}`);

  await site.rollcall('acl', 'import', ...management);
  await site.rollcall('acl', 'enable');
  await comesTo(() => address('plain'), 'ENOTFOUND');
  t.is(await address('lent'), '127.0.0.97');
  // Whoever changes a query in Consul does not get the token that it had.
  await consul.call('PUT', `query/${id}`, { ...lent, Token: await consul.tokenWith('key "a" { policy = "read" }') });
  await comesTo(() => address('lent'), 'ENOTFOUND');
  t.regex((await site.rollcall('doctor')).stdout, /prepared queries have a token that is not known here: "lent"/);
  await consul.call('PUT', `query/${id}`, lent);

  await bridge.running.end('SIGKILL');
  const next = await site.bridge();
  await next.logs(/in sync/);
  await site.setBridgeRules(bridgeRules.replace('query_prefix ""', 'query "new"'));
  await create({ Name: 'new', Service: { Service: 'db' } });
  await next.logs(/may not read all prepared queries/);
  t.is((await change()).status, 409);

  const copied = await execute(rollcallBin, ['sync', 'consul', '--copy-keys', site.endpoints, ...management]);
  t.regex(copied.stdout, /prepared queries that are now Rollcall's own/, copied.stderr);
  t.regex((await change()).text, /would bring this query back/);
  await next.running.end('SIGTERM');
  const removed = await execute(rollcallBin, [...site.bridgeArgs, '--remove', '--force']);
  t.notRegex(removed.stderr, /prepared quer/);
  t.notRegex((await site.rollcall('get', '--prefix', '/rollcall/routing/')).stdout, new RegExp(`consul.sync|${Token}`));
  const body = { Name: 'db', Port: 1 };
  await send(`${host.url}/v1/agent/service/register`, { method: 'PUT', body, token: consul.rootToken });
  await comesTo(() => address('lent'), '127.0.0.1');
  t.is((await change()).status, 200);
});
