// Every route that returns `X-Consul-Index` must block a client that sends the index back. One that
// answers at once makes its client ask in a loop. A busy machine only makes waits longer, so the
// test asserts nothing but a least duration.

import { generateKeyPairSync, randomUUID } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { unsureWaitMs } from '../../../agent/requests/long-polls.ts';
import { narrowingParameters } from '../../../agent/requests/parameters.ts';
import { preset } from '../../../host/presets.ts';
import * as server from '../../../server/main.ts';
import { portOf, startRole } from '../../access/start-role.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { send } from '../../harness/real-consul.ts';
import { memoryDirectory, serverArgs } from '../../harness/rollcall.ts';

const agent = preset('agent');

/** Longer than the wait of a host that doubts an index. */
const waitMs = unsureWaitMs + 300;
const clientsAtOnce = 400;
const absentId = randomUUID();

type Ids = Readonly<Record<'query' | 'session' | 'token' | 'policy' | 'role' | 'rule', string>>;
/** The names for the path, of which the first exists, and the route's own options. */
type Row = readonly [names: readonly string[], options?: readonly string[]];

const forAll = ['', 'stale', 'consistent', 'cached', 'max_stale=30s', 'pretty', 'dc=dc1', 'dc=dc2', 'ns=default'];
const narrowing = [
  ...['passing', 'tag=v1', 'tag=none', 'tag=v1&tag=a-b', 'node-meta=a:b', 'near=_agent', 'peer=other'],
  ...['policy', 'policy&passing', 'policy&tag=v1', 'policy&tag=none', 'policy&consistent', 'policy&cached'],
];
const withoutEffect = ['sameness-group', 'sg', 'cas', 'acquire', 'release', 'segment', 'wan'];

/** By pattern below `/v1/`. */
function blockingRoutes(ids: Ids): Readonly<Record<string, Row>> {
  const services = ['web', 'later', 'far', 'WEB', 'no.such/name'];
  const nodes = ['host-a', 'no-host'];
  const queries = ['by-name', ids.query, 'for-later', 'any-web', 'any-later', 'no-query'];
  const list: Row = [['']];
  const having = (field: string): readonly string[] => [...narrowing, `filter=${field}!=x`];
  return {
    'catalog/services': [[''], having('ServiceName')],
    'catalog/nodes': [[''], having('Node')],
    'catalog/service/*name': [services, having('Node')],
    'catalog/node/*name': [nodes, having('Service')],
    'catalog/node-services/*name': [nodes, having('Service')],
    'catalog/connect/*name': [['web', 'later']],
    'catalog/gateway-services/*name': [['web', 'later']],
    'health/service/*name': [services, having('Node.Node')],
    'health/checks/*name': [services, having('Node')],
    'health/node/*name': [nodes, having('Node')],
    'health/state/*name': [['any', 'critical', 'no-state'], having('Node')],
    'health/connect/*name': [['web', 'later']],
    'health/ingress/*name': [['web', 'later']],
    'kv{/*key}': [
      ['app/key', 'app/lock', 'app/gone', 'app/', 'none', 'none/', ''],
      ['raw', 'recurse', 'keys', 'keys&separator=/', 'recurse&stale', 'keys&consistent'],
    ],
    'session/list': list,
    'session/node{/*name}': [nodes],
    'session/info{/*name}': [[ids.session, absentId]],
    'event/list': [[''], ['name=deploy', 'name=none']],
    query: list,
    'query/:id': [[ids.query, absentId]],
    'query/*name/execute': [queries, ['near=_agent', 'limit=1', 'connect']],
    'query/*name/explain': [queries],
    'acl/tokens': [[''], [`policy=${ids.policy}`, `role=${ids.role}`, 'authmethod=ci', 'servicename=web']],
    'acl/token/self': list,
    'acl/token/:id': [[ids.token, absentId], ['expanded=true']],
    'acl/policies': list,
    'acl/policy/:id': [[ids.policy, absentId]],
    'acl/policy/name/*id': [['readers', 'none']],
    'acl/roles': [[''], [`policy=${ids.policy}`]],
    'acl/role/:id': [[ids.role, absentId]],
    'acl/role/name/:id': [['readers', 'none']],
    'acl/auth-methods': list,
    'acl/auth-method/:id': [['ci', 'none']],
    'acl/binding-rules': [[''], ['authmethod=ci']],
    'acl/binding-rule/:id': [[ids.rule, absentId]],
    'config/:kind': [['service-defaults']],
    'connect/intentions': list,
    'coordinate/datacenters': list,
    'coordinate/nodes': list,
    peerings: list,
  };
}

const withoutIndex = [
  // They have a hash, or are polled.
  ...['rollcall/resolve/:name', 'rollcall/copy/:name', 'rollcall/traefik'],
  ...['agent/checks', 'agent/health/service/id/*id', 'agent/health/service/name/*id', 'agent/members', 'agent/metrics'],
  ...['agent/monitor', 'agent/self', 'agent/service/*id', 'agent/services', 'agent/version', 'acl/replication'],
  ...['catalog/datacenters', 'status/leader', 'status/peers', 'rollcall/callers/:service', 'rollcall/registry'],
  ...['rollcall/registry/lease', 'rollcall/registry/range', 'rollcall/registry/virtual'],
  ...['operator/autopilot/health', 'operator/autopilot/state', 'operator/raft/configuration'],
];

const pathOf = (pattern: string, name: string): string => pattern.replace(/\{?\/[:*]\w+\}?/, `/${name}`);

async function startCore(t: ExecutionContext) {
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRole(t, server, serverArgs(memoryDirectory(t), { client, peer }).slice(1));
  const url = `http://127.0.0.1:${client}`;
  const run = async (...argv: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runToEnd([`--endpoints=${url}`, '--command-timeout=30s', ...argv]);
    if (exitCode !== 0) throw new Error(`${argv.join(' ')}: ${stderr}`);
    return stdout.trim();
  };
  return { run, url };
}

async function startSite(t: ExecutionContext, { follow, hasAcls }: { follow: string; hasAcls: boolean }) {
  const [here, there] = [await startCore(t), await startCore(t)];
  await there.run('put', '/rollcall/services/far/one', '127.0.0.1:80');
  await here.run('datacenter', 'add', 'dc2', `--urls=${there.url}`);
  const token = hasAcls ? await here.run('acl', 'bootstrap') : '';
  if (hasAcls) {
    await here.run('acl', 'enable', '--force');
    await here.run('service', 'policy', 'set', '*', '--failover=dc2');
  }
  const flags = [`--endpoints=${here.url}`, '--http-addr=127.0.0.1:0', '--node=host-a', '--advertise=127.0.0.1'];
  const host = await startRole(t, agent, [...flags, `--follow=${follow}`]);
  const base = `http://127.0.0.1:${portOf(host, 'http')}/v1`;
  const get = (path: string) => send(`${base}/${path}`, { method: 'GET', token });
  const write = async (path: string, body: unknown, method = 'PUT'): Promise<string> => {
    const { json, status, text } = await send(`${base}/${path}`, { method, body, token });
    if (status !== 200) throw new Error(`${path}: ${text}`);
    const { AccessorID, ID } = Object(json) as { AccessorID?: string; ID?: string };
    return AccessorID ?? ID ?? '';
  };
  await eventually('the host has its node', async () => (await get('health/node/host-a')).text.includes('passing'));
  if (hasAcls) await eventually('the host has the ACLs', async () => (await get('acl/token/self')).status === 200);
  await write('agent/service/register', { Name: 'web', Port: 80, Tags: ['v1', 'a-b'] });
  const session = await write('session/create', {});
  for (const key of ['app/key', `app/lock?acquire=${session}`, 'app/gone']) await write(`kv/${key}`, 'x');
  await write('kv/app/gone', undefined, 'DELETE');
  await write('event/fire/deploy', 'x');
  const Failover = { Datacenters: ['dc2'] };
  const query = await write('query', { Name: 'by-name', Service: { Service: 'web' } }, 'POST');
  await write('query', { Name: 'for-later', Service: { Service: 'later', Failover } }, 'POST');
  const Service = { Service: ['$', '{name.suffix}'].join('') };
  await write('query', { Name: 'any-', Template: { Type: 'name_prefix_match' }, Service }, 'POST');
  const acl = (path: string, body: object) => (hasAcls ? write(`acl/${path}`, body) : absentId);
  await acl('auth-method', { Name: 'ci', Type: 'jwt', Config: { JWTValidationPubKeys: [publicKey] } });
  const ids = {
    ...{ query, session, token: await acl('token', {}) },
    ...{ policy: await acl('policy', { Name: 'readers' }), role: await acl('role', { Name: 'readers' }) },
    rule: await acl('binding-rule', { AuthMethod: 'ci', BindType: 'role', BindName: 'readers' }),
  };
  const patterns = host
    .routes!['--http-addr']!.filter(({ method, path }) => ['GET', 'ALL'].includes(method) && path.startsWith('/v1/'))
    .map(({ path }) => path.slice('/v1/'.length));
  return { base, get, patterns, routes: blockingRoutes(ids), token };
}

const publicKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'pem' });

for (const site of [
  { follow: 'all', hasAcls: false },
  { follow: 'used', hasAcls: true },
]) {
  const title = site.hasAcls ? 'with ACLs, a failover for all services and --follow=used' : 'by default';
  test.serial(`every route with an index blocks, with each option and for absent names, ${title}`, async (t) => {
    t.timeout(300_000);
    const { base, get, patterns, routes, token } = await startSite(t, site);
    // Without its name, a route only complains.
    const isListed = (it: string): boolean => it in routes || `${it}/*name` in routes || withoutIndex.includes(it);
    t.deepEqual(
      patterns.filter((it) => !isListed(it)),
      [],
      'add each new route to one of the two tables',
    );
    const options = Object.values(routes).flatMap(([, own = []]) => own);
    const isTried = (name: string): boolean => options.some((it) => new URLSearchParams(it).has(name));
    t.deepEqual(
      narrowingParameters.filter((name) => !isTried(name)),
      withoutEffect,
    );
    for (const pattern of withoutIndex) {
      const { body, headers } = await fetch(`${base}/${pathOf(pattern, 'web')}`, {
        headers: { 'x-consul-token': token },
      });
      await body?.cancel();
      t.false(headers.has('x-consul-index'), pattern);
    }

    const indexOf = async (path: string) => (await get(path)).headers.get('x-consul-index');
    /** Also true for a request that is refused, such as one with an option that its route does not take. */
    const blocks = async (path: string): Promise<boolean> => {
      const first = await get(path);
      const index = first.headers.get('x-consul-index');
      if (index === null) return first.status === 400;
      const startMs = performance.now();
      const { headers } = await get(`${path}&index=${index}&wait=${waitMs}ms`);
      // Timers count from the start of a turn of the event loop, so they may be early.
      return performance.now() - startMs > waitMs - 200 && headers.get('x-consul-index') === index;
    };
    let open: string[] = [];
    for (const [pattern, [names, own = []]] of Object.entries(routes)) {
      if (pattern.startsWith('acl/') && !site.hasAcls) continue;
      t.not(await indexOf(pathOf(pattern, names[0]!)), null, pattern);
      open.push(...names.flatMap((name) => [...forAll, ...own].map((it) => `${pathOf(pattern, name)}?${it}`)));
    }
    // An answer also changes while the host begins to follow something, so each request has three chances.
    for (let round = 0; round < 3; round++) {
      const paths = open;
      open = [];
      for (let start = 0; start < paths.length; start += clientsAtOnce) {
        const part = paths.slice(start, start + clientsAtOnce);
        await Promise.all(part.map(async (path) => (await blocks(path)) || open.push(path)));
      }
    }
    t.deepEqual(open, []);
  });
}
