// What a login refuses and binds, and when it asks the issuer. compat/consul-login.test.ts compares with Consul.

import { createHmac } from 'node:crypto';
import test, { type ExecutionContext } from 'ava';
import { noLinks } from '../../../access/acl/acl-records.ts';
import { AclTable } from '../../../access/acl/acl-table.ts';
import { mayBind, ruleProblem } from '../../../access/login/binding.ts';
import { fetchKeys } from '../../../access/login/fetch-keys.ts';
import { LoginJudge } from '../../../access/login/judge-login.ts';
import { readJwtSettings } from '../../../access/login/jwt-settings.ts';
import { aclKey } from '../../../registry/records/access/acl-records.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { ecKey, pemOf, rsaKey, sign, startIssuer, variable } from './issuer.ts';

const [rsa, ec] = [rsaKey(), ecKey()];
const encoded = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');

function judging(config: object) {
  const [table, clock] = [new AclTable(), new SimulatedClock()];
  const put = (list: Parameters<typeof aclKey>[0], id: string, fields: object) => {
    const [key, value] = [aclKey(list, id), JSON.stringify({ id, description: '', ...fields })];
    table.apply(key, { key, value, createRevision: 1, modRevision: 1 });
  };
  const method = (name: string, own: object) => {
    const all = {
      ClaimMappings: { app: 'app', '/k8s.io/a~1b': 'nested' },
      ListClaimMappings: { groups: 'groups' },
      ...own,
    };
    put('methods', name, { name, displayName: '', locality: '', tokenLifeMs: 0, config: all });
    put('bindings', name, { method: name, selector: '', bindType: 'service', bindName: variable('app') });
  };
  method('ci', config);
  const judge = new LoginJudge({ table: () => table, datacenter: 'dc1', clock, fetchKeys });
  const claims = (more: object = {}) => ({ app: 'Web', iat: Math.floor(clock.wallMs() / 1000), ...more });
  /** The check that fails, or the names and ids that are bound. */
  const outcome = async (jwt: string | Promise<string>, name = 'ci') => {
    const judgement = await judge.judge(name, await jwt);
    if ('refusal' in judgement) return judgement.refusal.check;
    return Object.values(judgement.links)
      .flatMap((links) => links.map((it) => it.name ?? it))
      .join();
  };
  return { claims, clock, judge, method, outcome, put, table };
}

async function withIssuer(t: ExecutionContext) {
  const issuer = await startIssuer(t, ec);
  const parts = judging({ JWKSURL: `${issuer.url}/keys` });
  return { ...parts, issuer, logIn: (key = ec) => parts.outcome(sign(key, parts.claims())) };
}

test('forged, unsigned, expired and foreign JWTs are refused, and no reason has the JWT', async (t) => {
  const { claims, judge, outcome } = judging({
    JWTValidationPubKeys: pemOf(rsa),
    BoundAudiences: ['us'],
    BoundIssuer: 'them',
  });
  const good = claims({ aud: ['x', 'us'], iss: 'them' });
  const [header, , signature] = (await sign(rsa, good)).split('.');
  const withSecret = `${encoded({ alg: 'HS256' })}.${encoded(good)}`;
  const cases = [
    ['web', await sign(rsa, good)],
    ['signature', `${header}.${encoded({ ...good, app: 'db' })}.${signature}`],
    ['signature', await sign(ec, good, { jwk: ec.publicKey.export({ format: 'jwk' }) })],
    ['signature', `${header}.${encoded(good)}.`],
    ['algorithm', `${encoded({ alg: 'none' })}.${encoded(good)}.`],
    ['algorithm', `${withSecret}.${createHmac('sha256', pemOf(rsa)).update(withSecret).digest('base64url')}`],
    ['time', await sign(rsa, { ...good, exp: good.iat - 61 })],
    ['time', await sign(rsa, { ...good, nbf: good.iat + 62 })],
    ['time', await sign(rsa, { ...good, iat: undefined })],
    ['audience', await sign(rsa, { ...good, aud: 'other' })],
    ['audience', await sign(rsa, { ...good, aud: undefined })],
    ['issuer', await sign(rsa, { ...good, iss: 'other' })],
    ['claims', await sign(rsa, { ...good, app: { name: 'web' } })],
    ['rules', await sign(rsa, { ...good, app: 'we\u212a' })],
    ['format', await sign(rsa, { ...good, exp: '1' })],
    ['format', await sign(rsa, [good])],
    ['format', `${encoded({ alg: 'RS256', kid: { toString: 1 } })}.${encoded(good)}.${signature}`],
    ['format', 'a.b.c'],
    ['format', 'secret'],
  ] as const;

  for (const [expected, jwt] of cases) {
    t.is(await outcome(jwt), expected, jwt);
    const judgement = await judge.judge('ci', jwt);
    const parts = jwt.split('.').filter(({ length }) => length > 1);
    if ('refusal' in judgement) t.false(parts.some((part) => judgement.refusal.message.includes(part)));
  }
  t.is(await outcome(cases[0][1], 'other'), 'method');
});

test('only the algorithms of the method count', async (t) => {
  const { claims, outcome } = judging({ JWTValidationPubKeys: [rsa, ec].map(pemOf), JWTSupportedAlgs: ['ES256'] });
  t.deepEqual([await outcome(sign(ec, claims())), await outcome(sign(rsa, claims()))], ['web', 'algorithm']);
});

test('rules add up, skip a missing role, and fail while a record cannot be read', async (t) => {
  const { claims, outcome, put } = judging({ JWTValidationPubKeys: [pemOf(ec)] });
  const rule = (id: string, selector: string, bindType: string, bindName: string) =>
    put('bindings', id, { method: 'ci', selector, bindType, bindName });
  put('roles', 'r1', { name: 'Team-7', ...noLinks });
  rule('a', '"ops" in list.groups', 'role', `team-${variable('nested')}`);
  rule('b', 'value.nested matches ".*"', 'node', 'n');
  rule('c', '"app" in value', 'policy', 'builtin/global-read-only');
  const readOnly = '00000000-0000-0000-0000-000000000002';

  t.is(await outcome(sign(ec, claims({ groups: 'ops', 'k8s.io': { 'a/b': 7.9 } }))), `${readOnly},r1,web,n`);
  t.is(await outcome(sign(ec, claims({ groups: ['ops'] }))), `${readOnly},web`, 'a missing claim matches no pattern');
  put('roles', 'r2', {});
  t.is(await outcome(sign(ec, claims())), 'rules');
});

test('a thousand logins fetch the keys once, and a new key works at once', async (t) => {
  const { claims, issuer, logIn, outcome } = await withIssuer(t);
  const jwt = await sign(ec, claims());
  t.deepEqual(new Set(await Promise.all(Array.from({ length: 1000 }, () => outcome(jwt)))), new Set(['web']));
  t.is(issuer.fetches, 1);

  for (const next of [ecKey('next'), ecKey('next')]) {
    issuer.keys = [next];
    t.deepEqual([await logIn(next), await logIn(next)], ['web', 'web']);
  }
  t.is(issuer.fetches, 3);
});

test('unknown keys cause one fetch in ten seconds, and a withdrawn key ends after ten minutes', async (t) => {
  const { clock, issuer, logIn } = await withIssuer(t);
  await logIn();
  for (let count = 0; count < 20; count++) t.is(await logIn(ecKey(`forged-${count}`)), 'signature');
  t.is(issuer.fetches, 2);
  issuer.keys = [rsa];
  await clock.runFor(599_000);
  t.is(await logIn(), 'web');
  await clock.runFor(1_000);
  t.deepEqual([await logIn(), await logIn(rsa), issuer.fetches], ['signature', 'web', 3]);
});

test('the last keys count for a day while the issuer fails', async (t) => {
  const { clock, issuer, logIn } = await withIssuer(t);
  await logIn();
  issuer.instead = (_, response) => response.writeHead(503).end();
  await clock.runFor(86_000_000);
  t.deepEqual([await logIn(), await logIn(), issuer.fetches], ['web', 'web', 2]);
  t.is(await logIn(rsa), 'keys');
  await clock.runFor(400_000);
  t.is(await logIn(), 'keys');
  issuer.instead = (_, response) => response.writeHead(302, { location: '/moved' }).end();
  await clock.runFor(10_000);
  t.is(await logIn(), 'web');
});

test('a silent or endless issuer fails only its own logins', async (t) => {
  const { claims, clock, issuer, logIn, method, outcome } = await withIssuer(t);
  method('static', { JWTValidationPubKeys: [pemOf(ec)] });
  const asked = new Promise((resolve) => {
    issuer.instead = resolve;
  });
  const waiting = logIn();
  await asked;
  t.is(await outcome(sign(ec, claims()), 'static'), 'web');
  await clock.runFor(15_000);
  t.is(await waiting, 'keys');

  await clock.runFor(10_000);
  issuer.instead = (_, response) => response.write(Buffer.alloc(2 * 1024 * 1024, ' '));
  t.deepEqual([await logIn(), issuer.fetches], ['keys', 2]);
});

test('a login that waits for its issuer ends with its method', async (t) => {
  const { issuer, logIn, table } = await withIssuer(t);
  issuer.instead = (_, response) => {
    table.apply(aclKey('methods', 'ci'), undefined);
    response.writeHead(302, { location: '/moved' }).end();
  };
  t.is(await logIn(), 'method');
});

test('settings and rules that no login could use are refused', (t) => {
  const keys = { JWTValidationPubKeys: [pemOf(ec)] };
  const wrong = [
    [{}, /exactly one/],
    [{ ...keys, JWKSURL: 'https://a' }, /exactly one/],
    [{ JWKSURL: 'file:///etc/passwd' }, /HTTP URL/],
    [{ JWKSURL: 'https://a', JWKSCACert: 'x' }, /certificates in PEM/],
    [{ JWTValidationPubKeys: [ec.privateKey.export({ type: 'pkcs8', format: 'pem' })] }, /private key/],
    [{ ...keys, JWTSupportedAlgs: ['HS256'] }, /JWTSupportedAlgs/],
    [{ ...keys, ClaimMappings: { a: 'x', b: 'x' } }, /same name/],
    [{ ...keys, BoundAudience: 'typo' }, /not supported/],
  ] as const;
  for (const [config, message] of wrong) t.throws(() => readJwtSettings(config), { name: 'FieldProblem', message });

  const fieldOf = (change: object) =>
    ruleProblem(
      { selector: '', bindType: 'service', bindName: 'a', ...change },
      { values: { a: 'app' }, lists: { g: 'g' } },
    )?.[0];
  const changes = [
    { selector: 'app == a' },
    { selector: 'list.g == a' },
    { bindType: 'x' },
    { bindName: variable('no') },
    { bindName: 'A' },
    {},
  ];
  t.deepEqual(changes.map(fieldOf), ['Selector', 'Selector', 'BindType', 'BindName', 'BindName', undefined]);
  const rule = { selector: '', bindType: 'role', bindName: `nomad-${variable('ns')}-tasks` };
  t.deepEqual(
    ['Nomad-a-tasks', 'nomad-a', 'tasks'].map((name) => mayBind(rule, name)),
    [true, false, false],
  );
});
