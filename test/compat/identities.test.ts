// Tokens and certificates that somebody else made, at a core node and at Debian's etcd: both take
// them for the same user, or for nobody.

import { createHmac, createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import grpc from '@grpc/grpc-js';
import type { ExecutionContext } from 'ava';
import { decodeJwt, SignJWT } from 'jose';
import * as m from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { type Issuer, issueCertificate } from '../../common/x509/issue-certificate.ts';
import { postJson } from '../harness/endpoints.ts';
import { Etcd } from '../harness/etcd.ts';
import { freePorts } from '../harness/free-ports.ts';
import { type Credentials, grpcCalls, grpcOutcome } from '../harness/grpc-calls.ts';
import { execute, memoryDirectory, serverArgs, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const oddName = 'Zoë O\'Neil/CN=root, "x"+=\\;\n';
const users = ['alice', oddName];

/** Users with the role `app`, which may read keys that begin with `a`; root may read everything. */
async function secure(address: string): Promise<void> {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const perm = { permType: 'READ', key: base64('a'), range_end: base64('b') };
  for (const [path, body] of [
    ['user/add', { name: 'root', password: 'secret' }],
    ['role/add', { name: 'root' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['role/add', { name: 'app' }],
    ['role/grant', { name: 'app', perm }],
    ...users.flatMap((user) => [
      ['user/add', { name: user, password: 'secret' }] as const,
      ['user/grant', { user, role: 'app' }] as const,
    ]),
    ['enable', {}],
  ] as const) {
    const { status, body: answer } = await postJson(address, `auth/${path}`, body);
    // Only etcd has no role `root` from the start.
    if (status !== 200 && !answer.includes('role name already exists')) throw new Error(`${path}: ${answer}`);
  }
}

/** Starts both with the users; resolves with `host:port` of their plaintext ports. */
async function startBoth(t: ExecutionContext, flags: readonly string[], securePorts: readonly number[] = []) {
  const [client, peer, ...etcdPorts] = (await freePorts(4)) as [number, number, number, number];
  const listen = (plain: number, index: number): string[] => {
    const port = securePorts[index];
    const urls = [`http://127.0.0.1:${plain}`, ...(port === undefined ? [] : [`https://127.0.0.1:${port}`])];
    return ['--listen-client-urls', urls.join(',')];
  };
  await startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), ...listen(client, 0), ...flags]);
  const etcd = new Etcd(t, etcdPorts, { flags: [...listen(etcdPorts[0]!, 1), ...flags] });
  await etcd.restart();
  const addresses = { rollcall: `127.0.0.1:${client}`, etcd: `127.0.0.1:${etcd.port}` };
  for (const address of Object.values(addresses)) await secure(address);
  return addresses;
}

/** `alice` may read the key `a`, `root` also the key `x`. */
async function identity(
  t: ExecutionContext,
  address: string,
  { token, credentials }: { token?: string; credentials?: Credentials },
): Promise<string> {
  const calls = grpcCalls(t, address, credentials);
  const read = (key: string): Promise<string> => {
    const metadata = new grpc.Metadata();
    if (token !== undefined) metadata.set('token', token);
    const request = m.RangeRequest.create({ key: Buffer.from(key) });
    return grpcOutcome(calls.unary(methods.range, request, { deadline: Date.now() + 20_000 }, metadata));
  };
  const first = await read('a');
  return first === 'ok' && (await read('x')) === 'ok' ? 'root' : first;
}

const invalid = 'UNAUTHENTICATED etcdserver: invalid auth token';
const denied = 'PERMISSION_DENIED etcdserver: permission denied';
const nobody = 'INVALID_ARGUMENT etcdserver: user name is empty';
const outdated = 'INVALID_ARGUMENT etcdserver: revision of auth store is old';

withTools('etcd')('tokens that somebody else signed are taken and refused as by etcd', async (t) => {
  t.timeout(240_000);
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const keyFile = join(temporaryDirectory(t), 'key.pem');
  writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const both = await startBoth(t, [`--auth-token=jwt,sign-method=ES256,priv-key=${keyFile},ttl=10m`]);
  const { body } = await postJson(both.etcd, 'auth/authenticate', { name: 'alice', password: 'secret' });
  const { revision, exp } = decodeJwt(JSON.parse(body).token) as { revision: number; exp: number };
  const alice = { username: 'alice', revision, exp };
  const sign = (claims: object, key: KeyObject = privateKey): Promise<string> =>
    new SignJWT({ ...claims }).setProtectedHeader({ alg: 'ES256', typ: 'JWT' }).sign(key);
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const confused = `${part({ alg: 'HS256', typ: 'JWT' })}.${part(alice)}`;
  const secret = publicKey.export({ type: 'spki', format: 'pem' });
  const tokens: Record<string, readonly [token: string, expected: string, ofEtcd?: string]> = {
    'the claims of etcd': [await sign(alice), 'ok'],
    'root by its name': [await sign({ ...alice, username: 'root' }), 'root'],
    'without an end': [await sign({ username: 'alice', revision }), 'ok'],
    'a user that does not exist': [await sign({ ...alice, username: 'mallory' }), denied],
    'from before the last change of users': [await sign({ ...alice, revision: revision - 1 }), outdated],
    // etcd lets such a user write, but not read.
    'from after it': [await sign({ ...alice, revision: revision + 100 }), 'ok', outdated],
    expired: [await sign({ ...alice, exp: 1_000 }), invalid],
    'not valid yet': [await sign({ ...alice, nbf: exp }), invalid],
    'an end that is no number': [await sign({ ...alice, exp: 'never' }), invalid],
    'signed with another key': [
      await sign(alice, generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey),
      invalid,
    ],
    'not signed': [`${part({ alg: 'none', typ: 'JWT' })}.${part(alice)}.`, invalid],
    'the public key as the secret of HS256': [
      `${confused}.${createHmac('sha256', secret).update(confused).digest('base64url')}`,
      invalid,
    ],
    'no token': ['x', invalid],
  };
  for (const [name, [token, expected, ofEtcd = expected]] of Object.entries(tokens)) {
    t.is(await identity(t, both.rollcall, { token }), expected, name);
    t.is(await identity(t, both.etcd, { token }), ofEtcd, `${name}, etcd`);
  }
  // These end the process of etcd 3.4.
  for (const claims of [
    { revision, exp },
    { username: 'alice', exp },
    { ...alice, username: 7 },
  ]) {
    t.is(await identity(t, both.rollcall, { token: await sign(claims) }), invalid, JSON.stringify(claims));
  }
});

withTools('etcd', 'openssl')('a certificate names the same user as in etcd, whatever its name contains', async (t) => {
  t.timeout(240_000);
  const directory = temporaryDirectory(t);
  const file = (name: string, text?: string): string => {
    if (text !== undefined) writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const validity = { fromMs: Date.now() - 60_000, toMs: Date.now() + 3_600_000 };
  const authority = issueCertificate({ ...validity, commonName: 'test', names: [], usages: [] });
  const issuer: Issuer = {
    certificate: new X509Certificate(authority.certificate),
    key: createPrivateKey(authority.key),
  };
  const server = issueCertificate(
    { ...validity, names: ['127.0.0.1', 'localhost'], usages: ['server', 'client'] },
    issuer,
  );
  const ca = file('ca.pem', authority.certificate);
  const caKey = file('ca.key', authority.key);
  const ports = await freePorts(2);
  await startBoth(
    t,
    [
      ...['--cert-file', file('server.pem', server.certificate), '--key-file', file('server.key', server.key)],
      ...['--client-cert-auth', '--trusted-ca-file', ca],
    ],
    ports,
  );
  const named = (commonName?: string): Credentials => {
    const name = commonName === undefined ? {} : { commonName };
    const { certificate, key } = issueCertificate({ ...validity, ...name, names: [], usages: ['client'] }, issuer);
    return { ca: Buffer.from(authority.certificate), cert: Buffer.from(certificate), key: Buffer.from(key) };
  };
  /** `/CN=root/CN=alice` */
  const withSubject = async (subject: string): Promise<Credentials> => {
    const [cert, key] = [file('client.pem'), file('client.key')];
    const { code, stderr } = await execute('openssl', [
      ...['req', '-x509', '-CA', ca, '-CAkey', caKey, '-days', '1', '-subj', subject],
      ...['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', cert],
    ]);
    t.is(code, 0, stderr);
    return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  };
  const clients: Record<string, readonly [credentials: Credentials, expected: string, ofEtcd?: string]> = {
    alice: [named('alice'), 'ok'],
    root: [named('root'), 'root'],
    'odd characters': [named(oddName), 'ok'],
    'a space at the end': [named('root '), denied],
    'another case': [named('Root'), denied],
    'a null byte after root': [named('root\0'), denied],
    'a null byte and more': [named('root\0.example'), denied],
    'a line break': [named('mallory\nroot'), denied],
    'a letter that looks the same': [named('r\u043e\u043et'), denied],
    'ten thousand characters': [named('root'.repeat(2_500)), denied],
    __proto__: [named('__proto__'), denied],
    'an empty name': [named(''), nobody, denied],
    'no name': [named(), nobody, denied],
    'root, then alice': [await withSubject('/CN=root/CN=alice'), 'ok'],
    'alice, then root': [await withSubject('/CN=alice/CN=root'), 'root'],
    'root as the organization': [await withSubject('/O=root/OU=root/CN=mallory'), denied],
  };
  for (const [name, [credentials, expected, ofEtcd = expected]] of Object.entries(clients)) {
    t.is(await identity(t, `127.0.0.1:${ports[0]}`, { credentials }), expected, name);
    t.is(await identity(t, `127.0.0.1:${ports[1]}`, { credentials }), ofEtcd, `${name}, etcd`);
  }
});
