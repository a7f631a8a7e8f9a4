// The rules of access/sign-on/DESIGN.md on two core nodes, with a provider that says whatever a test wants, and checks nothing.

import { cpSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import test from 'ava';
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose';
import { sessionHeader } from '../../../dashboard/messages.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster, type Machine } from '../../harness/joined-cluster.ts';
import { execute, rollcallBin, temporaryDirectory } from '../../harness/rollcall.ts';
import { peopleOf } from '../people.ts';
import { client, laptop, pageOf, setProvider } from './people.ts';

const [ownKey, otherKey] = [await generateKeyPair('RS256'), await generateKeyPair('RS256')];

async function post(core: Machine, path: string, body: object = {}, session = '') {
  const { text } = await peopleOf(core).visit({ headers: { [sessionHeader]: session } })(
    `/ui/${path}`,
    'POST',
    JSON.stringify(body),
  );
  return JSON.parse(text);
}

const statusOf = async (core: Machine, session: string, path = 'events', method = 'GET') =>
  (await peopleOf(core).visit({ headers: { [sessionHeader]: session } })(`/ui/data/${path}`, method)).status;

/** The code is the ID token. A sign-in begins at the first core node, and ends at the last. */
async function signOnSite(t, size: number, ...flags: string[]) {
  t.timeout(240_000);
  const [cores, [port]] = [await foundCluster(t, size, ...flags), await freePorts(1)];
  const [core, issuer] = [cores[0], `http://127.0.0.1:${port}`];
  const keys = [await exportJWK(ownKey.publicKey)];
  const server = createServer(async (request, response) => {
    const id_token = new URLSearchParams(Buffer.concat(await request.toArray()).toString()).get('code');
    const endpoints = { authorization_endpoint: issuer, token_endpoint: `${issuer}/token`, jwks_uri: `${issuer}/keys` };
    const token = id_token?.includes('.')
      ? { id_token, access_token: 'a', token_type: 'Bearer' }
      : { error: 'invalid_grant' };
    const body = request.url === '/token' ? token : { issuer, keys, ...endpoints };
    response.writeHead('error' in body ? 400 : 200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }).listen(port, '127.0.0.1');
  t.teardown(() => void server.close());
  await setProvider(t, core, issuer);
  await core.run('access', 'grant', '--group=team', 'operator');
  const redirectUri = pageOf(core);
  const proofFor = async (claims: object = {}, { key = ownKey.privateKey as unknown, query = {} } = {}) => {
    const { url, verifier } = await post(core, 'sign-on/begin', { redirectUri });
    const { nonce, state } = Object.fromEntries(new URL(url).searchParams);
    const iat = Math.floor(Date.now() / 1000);
    const all = {
      iss: issuer,
      aud: client.id,
      sub: '1',
      email: 'anna',
      groups: ['team'],
      nonce,
      iat,
      exp: iat + 300,
      ...claims,
    };
    const code =
      key === null
        ? new UnsecuredJWT(all).encode()
        : await new SignJWT(all).setProtectedHeader({ alg: 'RS256' }).sign(key);
    return { redirectUri, verifier, query: String(new URLSearchParams({ code, state, ...query })) };
  };
  const finish = (proof: object) => post(cores.at(-1)!, 'sign-on/finish', proof);
  const logIn = async (session: string, terminal = laptop(t)) => {
    await terminal.must((await post(core, 'session/code', {}, session)).command);
    return terminal;
  };
  const hasNoLogins = () => eventually('no logins', async () => !(await core.run('user', 'list')).includes('-login-'));
  return { core, cores, issuer, proofFor, finish, logIn, hasNoLogins };
}

test.serial('a sign-on fails unless all of it is right, and its name gives no rights', async (t) => {
  const { core, finish, issuer, proofFor } = await signOnSite(t, 2);
  const wrong = [
    [/"iss"/, { iss: 'https://other.example' }],
    [/"aud"/, { aud: 'other' }],
    [/"azp"|"aud"/, { aud: [client.id, 'other'], azp: 'other' }],
    [/"azp"/, { azp: 'other' }],
    [/"nonce"/, { nonce: 'other' }],
    [/"nonce"/, { nonce: undefined }],
    [/"exp"/, { exp: Math.floor(Date.now() / 1000) - 120 }],
    [/"sub"/, { sub: undefined }],
    [/signature/, {}, { key: otherKey.privateKey }],
    [/"alg"/, {}, { key: null }],
    [/"state"/, {}, { query: { state: 'other' } }],
    [/"iss"/, {}, { query: { iss: 'https://other.example' } }],
    [/it says access_denied/, {}, { query: { error: 'access_denied' } }],
    [/these groups: "Team", "root"/, { groups: ['Team', 'root'] }],
    [/no claim "groups"/, { groups: undefined }],
    [/too many/, { groups: undefined, _claim_names: { groups: 'src1' } }],
  ] as const;
  for (const [reason, claims, options] of wrong)
    t.regex((await finish(await proofFor(claims, options))).message ?? 'accepted', reason);
  t.regex((await finish({ ...(await proofFor()), verifier: 'a'.repeat(64) })).message, /"state"/);
  t.regex((await finish({ ...(await proofFor()), redirectUri: 'https://other.example/ui/' })).message, /works only at/);
  t.regex((await finish({ ...(await proofFor()), query: `code=${'0'.repeat(17_000)}` })).message, /is too large$/);
  t.regex((await finish([])).message, /expected a JSON object/);
  t.is(await core.run('dashboard', 'sessions', '-w', 'json'), '[]\n');

  const proof = await proofFor({ email: 'root', sub: 'root' });
  const { session } = await finish(proof);
  t.regex((await finish(proof)).message, /used already/);
  const key = `key?key=${Buffer.from('/rollcall-join/sign-on').toString('base64url')}`;
  t.deepEqual([await statusOf(core, session), await statusOf(core, session, key)], [200, 403]);
  await t.throwsAsync(core.run('access', 'grant', '--group=team', 'root'), { message: /expected viewer/ });
  for (const other of [
    `${issuer}/`,
    `${issuer}/other`,
    `${issuer}/.well-known/openid-configuration`,
    'http://127.example.com',
  ])
    await t.throwsAsync(setProvider(t, core, other), { message: /calls itself|issuer/ });
  t.is(await statusOf(core, session), 200);

  await core.run('user', 'add', 'boss:secret');
  await core.run('user', 'grant-role', 'boss', 'root');
  const boss = await post(core, 'session', { name: 'boss', password: 'secret' });
  const shown = await peopleOf(core).visit({ headers: { [sessionHeader]: boss.session } })(`/ui/data/${key}`);
  t.is(shown.status, 200);
  t.false([shown.text, await core.run('export'), core.process.output()].join().includes(client.secret));
});

test.serial('a login ends with its role, its group, its provider, its password or its logout', async (t) => {
  const { core, cores, finish, hasNoLogins, logIn, proofFor } = await signOnSite(t, 2);
  const signOn = async () => (await finish(await proofFor())).session;
  const byPassword = async () => (await post(cores[1], 'session', { name: 'cleo', password: 'secret' })).session;
  await core.run('user', 'add', 'cleo:secret');
  await core.run('access', 'grant', 'cleo', 'viewer', 'operator');
  const cleo = await logIn(await byPassword());
  await core.run('access', 'grant', 'cleo', 'editor:/a');
  await eventually('a new role', async () => (await cleo.run('put /a 1')).code === 0);
  await core.run('access', 'revoke', 'cleo', 'editor:/a');
  await eventually('a lost role', async () => /permission denied/.test((await cleo.run('put /a 1')).stderr));
  await cleo.must('logout');
  for (const email of ['Cleo', 'former']) await finish(await proofFor({ email }));
  await t.throwsAsync(core.run('access', 'revoke', 'cleo'), { message: /further credentials/ });
  t.deepEqual((await core.run('access', 'list')).match(/sign-on|cleo +user/g)?.length, 1, 'only the user is left');
  const ends = [
    [signOn, 'access revoke --group team'],
    [signOn, 'dashboard revoke anna'],
    [signOn, 'sign-on remove'],
    [byPassword, 'auth passwords off'],
    [() => core.run('auth', 'passwords', 'on').then(() => eventually('a session', byPassword)), 'user delete cleo'],
  ] as const;
  for (const [signIn, command] of ends) {
    await core.run('access', 'grant', '--group=team', 'operator');
    const terminal = await logIn(await signIn());
    await terminal.must('service list');
    await core.run(...command.split(' '));
    await hasNoLogins();
    t.not((await terminal.run('member list')).code, 0, command);
  }

  const link = (await core.run('dashboard', 'link', '--write')).trim().split('/').at(-1);
  const [{ session }, terminal] = [await post(core, 'session', { link }), laptop(t)];
  await terminal.must('profile save --endpoints https://127.0.0.1:1');
  await logIn(session, await logIn(session, terminal));
  t.is((await core.run('access', 'list')).match(/ login /g)?.length, 1, 'a login ends the one before');
  t.is(statSync(join(terminal.directory, 'login-key.pem')).mode & 0o777, 0o600);
  await terminal.must('put app/a 1');
  await terminal.must('service list');
  for (const line of ['get /rollcall-join/authority', 'get --prefix /rollcall/acl/', 'user add eve:secret'])
    t.regex((await terminal.run(line)).stderr, /permission denied/, line);
  const thief = laptop(t);
  cpSync(terminal.directory, thief.directory, { recursive: true });
  await terminal.must('logout');
  t.false(existsSync(join(terminal.directory, 'login-key.pem')));
  t.regex(await terminal.must('profile show'), /127.0.0.1:1\b/);
  const [cacert, cert, key] = ['ca', 'cert', 'key'].map((name) => join(thief.directory, `login-${name}.pem`));
  t.not(
    (await thief.run(`get app/a --endpoints=https://${core.endpoint} --cacert=${cacert} --cert=${cert} --key=${key}`))
      .code,
    0,
  );
  t.is(await statusOf(core, session), 200);

  const { command } = await post(core, 'session/code', {}, session);
  const secret = command.split('.')[4];
  t.deepEqual(
    [await statusOf(core, secret), (await post(core, 'session', { link: secret })).session],
    [401, undefined],
  );
  await core.run('dashboard', 'revoke', '--all');
  t.regex((await terminal.run(command)).stderr, /its session has ended/);
  t.regex(
    (await terminal.run(`login ${(await core.token()).slice('--join='.length)}`)).stderr,
    /is not one that the dashboard shows/,
  );
});

test.serial('a login that cannot be saved keeps its code and the login before it', async (t) => {
  const { core, logIn } = await signOnSite(t, 1);
  const link = (await core.run('dashboard', 'link', '--write')).trim().split('/').at(-1);
  const { session } = await post(core, 'session', { link });
  const terminal = await logIn(session);
  const files = readdirSync(terminal.directory);
  const { command } = await post(core, 'session/code', {}, session);
  // As on a full disk, files can be created, but not written.
  const limited = ['-c', 'ulimit -f 0; exec "$@"', 'sh', process.execPath, rollcallBin, ...command.split(' ').slice(1)];
  const { code, stderr } = await execute('sh', limited, { env: { XDG_CONFIG_HOME: dirname(terminal.directory) } });
  t.is(code, 1);
  t.regex(stderr, /EFBIG/);
  t.deepEqual(readdirSync(terminal.directory), files);
  await terminal.must('service list');
  await terminal.must(command);
  await terminal.must('service list');
  t.deepEqual(readdirSync(terminal.directory), files);
});

test.serial('a login ends when its session expires, and the audit log has the subject of a person', async (t) => {
  const audit = join(temporaryDirectory(t), 'audit.log');
  const { core, finish, hasNoLogins, logIn, proofFor } = await signOnSite(
    t,
    1,
    '--dashboard-session-ttl=15s',
    `--audit-log=${audit}`,
  );
  await core.run('put', '/rollcall/services/db/a', '127.0.0.1:80');
  const { session } = await finish(await proofFor());
  t.is(await statusOf(core, session, 'instance/drain?service=db&slot=a', 'POST'), 200);
  await logIn(session);

  await hasNoLogins();
  t.regex(readFileSync(audit, 'utf8'), /"call":"txn","user":"anna","subject":"1"/);
  t.regex(readFileSync(audit, 'utf8'), /"subject":"1".*"targetUser":"rollcall-login-anna-/);
});

test.serial('sign-on set with the same issuer keeps the settings that it is not given', async (t) => {
  const { core } = await signOnSite(t, 1);
  const shown = async () => JSON.parse(await core.run('sign-on', 'show', '-w', 'json'));
  await core.run('sign-on', 'set', '--groups-claim=roles');
  const before = await shown();
  await core.run('sign-on', 'set', `--issuer=${before.issuer}`, '--scopes=email');
  t.deepEqual(await shown(), { ...before, groupsClaim: 'roles', hasSecret: true, scopes: ['email'] });
  await core.run('sign-on', 'set', '--client-secret-file=');
  t.false((await shown()).hasSecret);
});
