// Logins on real hosts of a secured cluster, through kills, an outage and the limits.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ecKey, nowSeconds, sign, startIssuer, variable } from '../../access/login/issuer.ts';
import { foundCluster, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { send } from '../../harness/real-consul.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { comesTo } from '../../sync/consul/bridged-site.ts';

const key = ecKey();
const jwtFor = (app: string, more: object = {}) =>
  sign(key, { app, iat: nowSeconds(), exp: nowSeconds() + 600, ...more });

const ask = (host: Machine, token: string, request: string, body?: unknown) => {
  const [method = '', path] = request.split(' ');
  return send(`http://${host.endpoint}/v1/${path}`, { method, body, token });
};

async function started(t: ExecutionContext, ...flags: string[]) {
  const [[core], issuer] = await Promise.all([foundCluster(t, 1), startIssuer(t, key)]);
  const root = (await core.run('acl', 'bootstrap')).trim();
  await core.run('acl', 'enable', '--force');
  const [admin, host] = await Promise.all([
    (await hostNode(t, 'admin')).start(await core.token('--acl')),
    (await hostNode(t, 'plain')).start(await core.token(), ...flags),
  ]);
  const manage = async (request: string, body?: unknown) => {
    const { json, status, text } = await ask(admin, root, request, body);
    t.is(status, 200, text);
    return json;
  };
  const createMethod = async (more: object = {}) => {
    const Config = { JWKSURL: `${issuer.url}/keys`, ClaimMappings: { app: 'app' } };
    await manage('PUT acl/auth-method', { Name: 'ci', Type: 'jwt', Config, ...more });
    await manage('PUT acl/binding-rule', { AuthMethod: 'ci', BindType: 'service', BindName: variable('app') });
    await comesTo(async () => (await ask(host, root, 'GET acl/binding-rules?stale')).json?.length, 1);
  };
  await comesTo(async () => (await ask(admin, root, 'GET acl/token/self')).status, 200);
  await createMethod();
  const tryLogin = (BearerToken: string) => ask(host, '', 'POST acl/login', { AuthMethod: 'ci', BearerToken });
  const logIn = async (app: string) => {
    const { json, status, text } = await tryLogin(await jwtFor(app));
    t.is(status, 200, text);
    return json as Record<string, string>;
  };
  const selfStatus = async (token: string, at = host) => (await ask(at, token, 'GET acl/token/self?stale')).status;
  return { admin, core, createMethod, host, issuer, logIn, manage, root, selfStatus, tryLogin };
}

test('a token has its rights at once, on its host alone, and until its logout', async (t) => {
  const { admin, core, host, logIn, root, selfStatus, tryLogin } = await started(t);
  const before = await core.run('get', '--prefix', '/rollcall/acl/');
  const { AccessorID, SecretID: web = '' } = await logIn('Web');
  const register = async (Name: string) =>
    (await ask(host, web, 'PUT agent/service/register', { Name, Port: 80 })).status;
  t.deepEqual([await register('web'), await register('db'), await selfStatus(web, admin)], [200, 403, 403]);
  t.like((await ask(host, root, 'GET acl/tokens?authmethod=ci')).json, [{ AccessorID, SecretID: '<hidden>' }]);
  t.is(
    (await ask(admin, root, `DELETE acl/token/${AccessorID}`)).status,
    404,
    'another host does not claim to delete it',
  );

  const query = { Name: 'q', Service: { Service: 'web' }, Token: web };
  t.regex((await ask(host, root, 'POST query', query)).text, /Token: it is from a login/);

  const expired = await jwtFor('web', { exp: nowSeconds() - 100 });
  t.like(await tryLogin(expired), { status: 403 });
  await host.logs(/a login was refused .*check=time/);
  t.false([expired.split('.')[2]!, web].some((secret) => host.process.output().includes(secret)));
  t.is(await core.run('get', '--prefix', '/rollcall/acl/'), before);

  await core.process.end('SIGKILL');
  await host.process.end('SIGKILL');
  await host.start();
  t.is(await selfStatus(web), 200);
  const { AccessorID: otherId, SecretID: other = '' } = await logIn('db');
  t.is((await ask(host, root, 'POST acl/logout')).status, 403);
  t.like(await ask(host, web, 'POST acl/logout'), { status: 200, json: true });
  t.deepEqual([await selfStatus(web), await selfStatus(other)], [403, 200]);
  t.is((await ask(host, root, `DELETE acl/token/${otherId}`)).status, 200);
  await host.process.end('SIGKILL');
  await host.start();
  t.deepEqual([await selfStatus(web), await selfStatus(other)], [403, 403]);
});

test('tokens end with their method, also on a host that was away while it was replaced', async (t) => {
  const { core, createMethod, host, logIn, manage, root, selfStatus } = await started(t);
  const { SecretID: first = '' } = await logIn('web');
  const index = (await ask(host, first, 'GET event/list')).headers.get('x-consul-index');
  const waiting = ask(host, first, `GET event/list?index=${index}`);
  await manage('DELETE acl/auth-method/ci');
  t.is((await waiting).status, 403);
  t.is(await selfStatus(first), 403);
  t.is(await core.run('get', '--prefix', '/rollcall/acl/bindings/'), '');

  await createMethod({ MaxTokenTTL: '1h' });
  const { CreateTime = '', ExpirationTime = '', SecretID: second = '' } = await logIn('web');
  t.is(Date.parse(ExpirationTime) - Date.parse(CreateTime), 3_600_000);
  await host.process.end('SIGTERM');
  const method = await manage('GET acl/auth-method/ci');
  t.like(method, { MaxTokenTTL: '1h0m0s' });
  await manage('DELETE acl/auth-method/ci');
  await manage('PUT acl/auth-method', method);
  await host.start();
  await comesTo(() => selfStatus(second), 403);
  t.deepEqual((await ask(host, root, 'GET acl/tokens?authmethod=ci')).json, []);
});

test('a host that demands tokens takes a login without one, and acl explain says what a JWT gets', async (t) => {
  const { core, host, logIn } = await started(t, '--http-token=a-token-of-this-host');
  t.is((await ask(host, '', 'GET agent/services')).status, 403);
  t.is((await ask(host, (await logIn('web')).SecretID!, 'GET agent/services')).status, 200);

  const file = join(memoryDirectory(t), 'job.jwt');
  const explain = () => core.run('acl', 'explain', '--method=ci', `--jwt-file=${file}`);
  writeFileSync(file, await jwtFor('web'));
  t.regex(
    await explain(),
    /^allowed: the token gets service:web\n {2}value.app is "web"\n.* binds the service "web"\n$/,
  );
  writeFileSync(file, await jwtFor('web', { aud: 'vault' }));
  await t.throwsAsync(explain(), { message: /denied by the check "audience": .*"vault".*no BoundAudiences/ });
});

test('a host has at most 10,000 tokens, fetches the keys once for them, and warns before', async (t) => {
  const { core, host, issuer, tryLogin } = await started(t);
  const jwt = await jwtFor('web');
  const statuses: number[] = [];
  let last = '';
  await Promise.all(
    Array.from({ length: 50 }, async () => {
      for (let count = 0; count < 201; count++) {
        const { json, status } = await tryLogin(jwt);
        statuses.push(status);
        last = json?.SecretID ?? last;
      }
    }),
  );

  t.deepEqual(
    [200, 429].map((wanted) => statuses.filter((it) => it === wanted).length),
    [10_000, 50],
  );
  t.is(issuer.fetches, 1);
  await comesTo(async () => /limit of logins.*service web/.test(await core.run('doctor').catch(String)), true);
  await ask(host, last, 'POST acl/logout');
  t.is((await tryLogin(jwt)).status, 200);
});
