// Generated methods, rules and JWTs must give the same logins and links as in Consul. consul-logins.json has
// the results of Consul 1.14.5; with RECORD=1 and that Consul first on PATH, the second test writes it again.
// The other tests take methods over from a real Consul, and log a pod in.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { seededRandom } from '../../common/runtime/random.ts';
import { ecKey, nowSeconds, pemOf, rsaKey, sign, startIssuer, variable } from '../access/login/issuer.ts';
import { freePorts } from '../harness/free-ports.ts';
import { Kubernetes, missingKubernetes } from '../harness/kubernetes.ts';
import { send, startRealConsul } from '../harness/real-consul.ts';
import { execute, memoryDirectory, rollcallBin, type Scope, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { testUnless, withTools } from '../harness/tools.ts';
import { comesTo, startBridgedSite } from '../sync/consul/bridged-site.ts';

const recording = join(import.meta.dirname, '../../test/compat/consul-logins.json');
const withLogins = withTools('consul');
const [rsa, ec, stranger] = [rsaKey(), ecKey(), rsaKey('stranger')];
const methodCount = 40;
const jwtsPerMethod = 8;

const selectors = [
  ...['', '', '"app" in value', '"team" not in value', 'value.team == shop', 'value.team != "shop"', 'value.n == 7'],
  ...['ops in list.groups', 'list.groups is empty', 'list.groups is not empty and "ho" in value.team'],
  ...['"app" in value and value.app matches "^[wW]"', 'not (value.team == "" or "7" in list.groups)'],
];
const targets = [
  ...[
    ['service', variable('app')],
    ['service', 'fixed'],
    ['service', `${variable('team')}-${variable('n')}`],
  ],
  ...[
    ['node', `n-${variable('n')}x`],
    ['role', `team-${variable('team')}`],
    ['role', 'Team-Shop'],
    ['role', 'missing'],
  ],
];

function asking(url: string, root: string) {
  return async (request: string, body?: unknown, token = root) => {
    const [method = '', path] = request.split(' ');
    const reply = await send(`${url}/v1/${path}`, { method, body, token });
    if (method === 'PUT' && token === root && reply.status !== 200) throw new Error(`${request}: ${reply.text}`);
    return reply;
  };
}

async function generatedLogins(t: Scope, ask: ReturnType<typeof asking>): Promise<string[]> {
  const issuer = await startIssuer(t, rsa, ec);
  const random = seededRandom(57);
  const pick = <T>(...list: T[]): T => list[random.below(list.length)]!;
  const mostly = <T>(usual: T, ...others: T[]): T => (random.below(5) > 0 ? usual : pick(...others));
  for (const Name of ['team-shop', 'team-']) await ask('PUT acl/role', { Name });
  const results: string[] = [];
  for (let index = 0; index < methodCount; index++) {
    const AuthMethod = `m${index}`;
    const source = pick<object>(
      { JWTValidationPubKeys: [rsa, ec].map(pemOf), BoundIssuer: pick('', issuer.url) },
      { JWKSURL: `${issuer.url}/keys`, ClockSkewLeeway: pick(0, -1, 300e9), ExpirationLeeway: pick(0, 900e9) },
      { OIDCDiscoveryURL: issuer.url, JWTSupportedAlgs: pick([], ['RS256', 'ES256']) },
    );
    const BoundAudiences = pick([], ['consul.io', 'b']);
    const mappings = {
      ClaimMappings: { app: 'app', team: 'team', '/k8s/n': 'n' },
      ListClaimMappings: { groups: 'groups' },
    };
    await ask('PUT acl/auth-method', {
      Name: AuthMethod,
      Type: 'jwt',
      Config: { ...source, ...mappings, BoundAudiences },
    });
    for (let count = 1 + random.below(4); count > 0; count--) {
      const [BindType, BindName] = pick(...targets);
      await ask('PUT acl/binding-rule', { AuthMethod, Selector: pick(...selectors), BindType, BindName });
    }
    for (let count = 0; count < jwtsPerMethod; count++) {
      const ages = mostly<object>(
        { iat: 0, exp: 600 },
        { exp: -30 },
        { exp: -200 },
        { exp: 100 },
        { exp: 900 },
        { iat: -100 },
        { iat: -500 },
        { nbf: 200, exp: 600 },
        { nbf: 0, iat: 200, exp: 600 },
        {},
      );
      const BearerToken = await sign(mostly(rsa, ec, ec, stranger), {
        ...Object.fromEntries(Object.entries(ages).map(([name, seconds]) => [name, nowSeconds() + seconds])),
        iss: mostly(issuer.url, issuer.url, 'other', undefined),
        aud: mostly<unknown>(BoundAudiences[0], 'other', ['other', 'b'], [], undefined),
        app: mostly<unknown>(pick('web', 'Web', 'db'), 'a b', true, ['web'], undefined),
        team: pick('shop', 'shop', 'Shop', 'lab', '', undefined),
        k8s: mostly<unknown>({ n: 7 }, { n: 7.5 }, { n: null }, 'text', undefined),
        groups: pick<unknown>(['ops', 7], ['dev'], 'ops', [''], undefined),
      });
      const { json, status } = await ask('POST acl/login', { AuthMethod, BearerToken }, '');
      const { NodeIdentities = [], Roles = [], ServiceIdentities = [] } = json ?? {};
      const links = [
        ...Roles.map((it) => `role:${it.Name}`),
        ...ServiceIdentities.map((it) => `service:${it.ServiceName}`),
        ...NodeIdentities.map((it) => `node:${it.NodeName}@${it.Datacenter}`),
      ];
      results.push(`${AuthMethod} ${status === 200 ? links.sort().join() : 'refused'}`);
    }
  }
  return results;
}

async function startHost(t: Scope) {
  const [client, peer, http] = (await freePorts(3)) as [number, number, number];
  const core = `http://127.0.0.1:${client}`;
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const run = async (...args: string[]) =>
    (
      await execute(rollcallBin, [...args, `--endpoints=${core}`, '--command-timeout=30s', '--dial-timeout=20s'])
    ).stdout.trim();
  const root = await run('acl', 'bootstrap');
  await run('acl', 'enable', '--force');
  await startRollcall(t, ['agent', `--endpoints=${core}`, `--http-addr=${http}`, '--advertise=127.0.0.1']);
  const ask = asking(`http://127.0.0.1:${http}`, root);
  await comesTo(async () => (await ask('GET acl/token/self')).status, 200);
  return { core, ask };
}

test('generated logins get what Consul 1.14.5 has given them', async (t) => {
  const results = await generatedLogins(t, (await startHost(t)).ask);
  t.deepEqual(results, JSON.parse(readFileSync(recording, 'utf8')));
  t.true(results.filter((it) => !it.endsWith('refused')).length > 80);
});

withLogins('the recording is what a real Consul gives', async (t) => {
  const consul = await startRealConsul(t, { acls: true });
  const results = await generatedLogins(t, asking(consul.url, consul.rootToken));
  if (process.env.RECORD) writeFileSync(recording, `${JSON.stringify(results, null, 2)}\n`);
  t.deepEqual(results, JSON.parse(readFileSync(recording, 'utf8')));
});

withLogins(
  "during a move, an imported method gives a token for Consul's keys too, and old tokens log out",
  async (t) => {
    const site = await startBridgedSite(t);
    const { consul } = site;
    const theirs = asking(consul.url, consul.rootToken);
    await theirs('PUT acl/policy', { Name: 'keys', Rules: 'key_prefix "" { policy = "write" }' });
    await theirs('PUT acl/role', { Name: 'tasks', Policies: [{ Name: 'keys' }] });
    const Config = { JWTValidationPubKeys: [pemOf(ec)] };
    await theirs('PUT acl/auth-method', { Name: 'ci', Type: 'jwt', Config });
    await theirs('PUT acl/binding-rule', { AuthMethod: 'ci', BindType: 'role', BindName: 'tasks' });
    const BearerToken = await sign(ec, { iat: nowSeconds(), exp: nowSeconds() + 600 });
    const logIn = async (at: typeof theirs) =>
      (await at('POST acl/login', { AuthMethod: 'ci', BearerToken }, '')).json.SecretID;
    const early = await logIn(theirs);
    const importAcls = async () => {
      const flags = [`--consul-addr=${consul.url}`, `--consul-token-file=${consul.tokenFile(consul.rootToken)}`];
      const { code, stderr, stdout } = await site.rollcall('acl', 'import', ...flags);
      t.is(code, 0, stderr);
      return stdout;
    };
    t.regex(await importAcls(), /auth methods: 1 added.*\nbinding rules: 1 added/);
    t.regex(await importAcls(), /auth methods: 0 added, 0 changed, 0 removed, 1 unchanged/);
    await site.rollcall('acl', 'enable', '--force');
    const host = await site.host('a', `--consul-forward=${consul.url}`);
    const ours = asking(host.url, consul.rootToken);
    await comesTo(async () => (await ours('GET acl/token/self')).status, 200);
    const statuses = (token: string) =>
      Promise.all([ours, theirs].map(async (at) => (await at('GET acl/token/self', undefined, token)).status));

    const file = join(memoryDirectory(t), 'token');
    const flags = [`-http-addr=${host.url}`, '-method=ci', `-bearer-token-file=${consul.tokenFile(BearerToken)}`];
    t.like(await execute('consul', ['login', ...flags, `-token-sink-file=${file}`]), { code: 0 });
    const token = readFileSync(file, 'utf8');
    t.is((await ours('PUT kv/a', '1', token)).status, 200);
    for (const secret of [token, early]) {
      t.deepEqual(await statuses(secret), [200, 200]);
      t.like(await execute('consul', ['logout', `-http-addr=${host.url}`, `-token=${secret}`]), { code: 0 });
      t.deepEqual(await statuses(secret), [403, 403]);
    }

    const [revoked, deleted, last] = [await logIn(ours), await logIn(ours), await logIn(ours)];
    await theirs('POST acl/logout', undefined, revoked);
    const { AccessorID } = (await ours('GET acl/token/self', undefined, deleted)).json;
    t.is((await ours(`DELETE acl/token/${AccessorID}`)).status, 200);
    await importAcls();
    await comesTo(
      () => Promise.all([revoked, deleted, last].map(statuses)),
      [
        [403, 403],
        [403, 403],
        [200, 200],
      ],
    );
    t.deepEqual(await statuses(await logIn(ours)), [200, 200], 'a login after the import');

    await theirs('DELETE acl/auth-method/ci');
    await theirs('PUT acl/auth-method', { Name: 'ci', Type: 'jwt', Config });
    t.regex(await importAcls(), /auth methods: 1 added, 0 changed, 1 removed.*\nbinding rules: .* 1 removed/);
    await comesTo(() => statuses(last), [403, 403]);
  },
);

testUnless(missingKubernetes)("a pod logs in with its service account's token", async (t) => {
  const { ask, core } = await startHost(t);
  const kubernetes = await Kubernetes.start(t, [core]);
  await kubernetes.run('create', 'namespace', 'shop');
  await kubernetes.run('create', 'serviceaccount', 'web', '--namespace=shop');
  const role = '--clusterrole=system:service-account-issuer-discovery';
  await kubernetes.run('create', 'clusterrolebinding', 'issuer-keys', role, '--group=system:unauthenticated');
  const Config = {
    JWKSURL: `https://127.0.0.1:${kubernetes.port}/openid/v1/jwks`,
    JWKSCACert: kubernetes.certificate,
    BoundIssuer: 'https://kubernetes.default.svc',
    BoundAudiences: ['https://kubernetes.default.svc'],
    ClaimMappings: { '/kubernetes.io/namespace': 'namespace', '/kubernetes.io/serviceaccount/name': 'account' },
  };
  await ask('PUT acl/auth-method', { Name: 'pods', Type: 'jwt', Config });
  const terms = { Selector: 'value.namespace == "shop"', BindType: 'service', BindName: variable('account') };
  await ask('PUT acl/binding-rule', { AuthMethod: 'pods', ...terms });
  const BearerToken = await kubernetes.tokenOf('shop', 'web');

  const logIn = async () =>
    (await ask('POST acl/login', { AuthMethod: 'pods', BearerToken }, '')).json?.ServiceIdentities;
  await t.notThrowsAsync(comesTo(logIn, [{ ServiceName: 'web' }]));
});
