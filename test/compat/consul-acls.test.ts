// The same generated policies, tokens and requests go to a real Consul and to a host: statuses and filtered
// results must agree. docs/reference/consul.md lists the differences. The `consul acl` commands run against the host too.

import { randomUUID } from 'node:crypto';
import { seededRandom } from '../../common/runtime/random.ts';
import { consulServerNode, send } from '../harness/real-consul.ts';
import { execute, type Scope } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { comesTo, startBridgedSite } from '../sync/consul/bridged-site.ts';

const withConsul = withTools('consul');
const tokenCount = 24;
const services = ['web', 'web-a', 'db'];
const nodes = ['vm-a', 'vm-b'];
const keys = ['a', 'a/b', 'a/b/c', 'b'];
const labels = {
  service: ['', 'w', ...services, 'own'],
  node: ['', 'vm', ...nodes, consulServerNode],
  key: ['', 'a/', ...keys],
  session: ['', consulServerNode],
  agent: ['', consulServerNode],
};

type Request = readonly [method: string, path: string, body?: unknown];

async function started(t: Scope) {
  const site = await startBridgedSite(t);
  const host = await site.host(consulServerNode);
  await site.rollcall('acl', 'enable', '--force');
  await comesTo(async () => (await fetch(`${host.url}/v1/acl/policies`)).status, 403);
  const root = site.consul.rootToken;
  const ask = (url: string, [method, path, body]: Request, token = root) =>
    send(`${url}/v1/${path}`, { method, body, token });
  const first = await ask(host.url, ['PUT', 'acl/bootstrap', { BootstrapSecret: root }], '');
  if (first.status !== 200) throw new Error(first.text);
  const both = (request: Request, token?: string) =>
    Promise.all([ask(site.consul.url, request, token), ask(host.url, request, token)]);
  const store = async (request: Request) => {
    for (const { status, text } of await both(request)) if (status !== 200) throw new Error(`${request}: ${text}`);
  };
  return { site, host, root, ask, both, store };
}

/** The names in an answer that the generated rules are about. */
function shown({ status, text }: { status: number; text: string }): string {
  const names = [...services, ...nodes, ...keys].filter((name) => text.includes(`"${name}"`));
  return `${status} ${status === 200 ? names.join() : ''}`;
}

withConsul('generated tokens get the same statuses and rows as from Consul', async (t) => {
  const { both, store } = await started(t);
  const random = seededRandom(1);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
  const rule = (): string => {
    const kind = pick(['service', 'service', 'node', 'node', 'key', 'key', 'session', 'agent'] as const);
    const level = pick(['read', 'read', 'write', 'write', 'deny', ...(kind === 'key' ? ['list'] : [])]);
    return `${kind}${pick(['', '_prefix', '_prefix'])} "${pick(labels[kind])}" { policy = "${level}" }`;
  };
  const putKeys = () => Promise.all(keys.map((key) => store(['PUT', `kv/${key}`, 'value'])));
  for (const Node of nodes) {
    for (const Service of services) {
      const Check = { CheckID: `of-${Service}`, Name: 'check', ServiceID: Service, Status: 'passing' };
      await store([
        'PUT',
        'catalog/register',
        { Node, Address: '127.0.0.1', Service: { ID: Service, Service }, Check },
      ]);
    }
  }
  const reads = [
    ...[
      'catalog/services',
      'catalog/nodes',
      'agent/self',
      'acl/policies',
      'acl/token/self',
      'kv/?recurse',
      'kv/a/?keys',
    ],
    ...services.flatMap((name) => [`health/service/${name}`, `catalog/service/${name}`, `health/checks/${name}`]),
    ...nodes.flatMap((name) => [`catalog/node/${name}`, `health/node/${name}`]),
    ...[...keys, 'a/absent'].map((key) => `kv/${key}`),
  ];
  const requests: Request[] = [
    ...reads.map((path): Request => ['GET', path]),
    ...keys.map((key): Request => ['PUT', `kv/${key}`, 'other']),
    ['DELETE', 'kv/a/?recurse'],
    ['PUT', 'txn', [{ KV: { Verb: 'set', Key: 'b', Value: 'eA==' } }]],
    ['PUT', 'session/create', { Checks: [] }],
    ['PUT', 'agent/service/register', { Name: 'own' }],
    ['PUT', 'acl/token', {}],
  ];
  const outcomes = new Set<string>();
  for (let count = 0; count < tokenCount; count++) {
    const [direct, indirect] = [`direct-${count}`, `indirect-${count}`];
    const texts = [direct, indirect].map(() => Array.from({ length: 1 + random.below(6) }, rule).join('\n'));
    await store(['PUT', 'acl/policy', { Name: direct, Rules: texts[0] }]);
    await store(['PUT', 'acl/policy', { Name: indirect, Rules: texts[1], Datacenters: pick([[], ['dc1'], ['dc2']]) }]);
    const ServiceIdentities = pick([[], [], [], [{ ServiceName: 'own' }]]);
    await store(['PUT', 'acl/role', { Name: indirect, Policies: [{ Name: indirect }], ServiceIdentities }]);
    const SecretID = randomUUID();
    await store(['PUT', 'acl/token', { SecretID, Policies: [{ Name: direct }], Roles: [{ Name: indirect }] }]);
    await putKeys();
    for (const request of requests) {
      const [theirs, ours] = (await both(request, SecretID)).map(shown);
      t.is(ours, theirs, `${request[0]} ${request[1]}\n${texts.join('\n--\n')}`);
      outcomes.add(`${request[1]} ${theirs}`);
    }
  }
  t.true(outcomes.size > 2 * requests.length, `only ${outcomes.size} different outcomes`);
  await putKeys();
  for (const token of ['', randomUUID()]) {
    for (const path of ['kv/a', 'catalog/services', 'acl/tokens', 'status/leader']) {
      const [theirs, ours] = (await both(['GET', path], token)).map(shown);
      t.is(ours, theirs, `${path} with "${token}"`);
    }
  }
});

withConsul('the consul acl commands work against a host', async (t) => {
  const { ask, host, root } = await started(t);
  const consul = (line: string, ...more: string[]) => {
    const [noun, verb, ...flags] = line.split(' ') as [string, string];
    return execute('consul', ['acl', noun, verb, `-http-addr=${host.url}`, `-token=${root}`, ...flags, ...more]);
  };
  const run = async (line: string, ...more: string[]): Promise<string> => {
    const { stderr, stdout } = await consul(line, ...more);
    t.is(stderr, '', line);
    return stdout;
  };
  const field = (text: string, name: string): string => new RegExp(`^${name}: +(\\S+)`, 'm').exec(text)![1]!;
  const mayWrite = async (secret: string) => (await ask(host.url, ['PUT', 'kv/shop/a', 'x'], secret)).status;

  await run('policy create -name=shop', '-rules=key_prefix "shop/" { policy = "write" }');
  await run('role create -name=shops -policy-name=shop -service-identity=shop');
  const created = await run('token create -role-name=shops -expires-ttl=1h');
  const [id, secret] = [field(created, 'AccessorID'), field(created, 'SecretID')];
  t.is(await mayWrite(secret), 200);
  t.regex(await run(`token update -id=${id} -description=cart -merge-roles`), /Description: +cart/);
  const clone = field(await run(`token clone -id=${id}`), 'SecretID');
  t.deepEqual([await mayWrite(secret), await mayWrite(clone)], [200, 200]);
  t.false((await run(`token read -id=${id}`)).includes(secret));
  t.regex(await run('token list'), /cart/);
  t.regex(await run('role read -name=shops'), /shop/);
  t.regex(await run('policy list'), /global-management/);

  t.is((await ask(host.url, ['PUT', 'agent/token/default', { Token: clone }])).status, 200);
  t.is(await mayWrite(''), 200);
  await run(`token delete -id=${id}`);
  t.is(await mayWrite(secret), 403);
  await run('policy update -name=shop', '-rules=key_prefix "shop/" { policy = "read" }');
  t.is(await mayWrite(clone), 403);

  t.regex((await consul('policy create -name=typo', '-rules=\nkye "a" { policy = "deny" }')).stderr, /line 2: unknown/);
  t.regex((await consul('policy create -name=SHOP')).stderr, /already exists/);
  t.is((await ask(host.url, ['PUT', 'acl/bootstrap'], '')).status, 403);
  const twins = await Promise.all([1, 2, 3].map(() => ask(host.url, ['PUT', 'acl/policy', { Name: 'twin' }])));
  t.deepEqual(twins.map(({ status }) => status).sort(), [200, 400, 400]);
  await run('role delete -name=shops');
  await run('policy delete -name=shop');
  t.false([root, secret, clone].some((each) => host.running.output().includes(each)));
});
