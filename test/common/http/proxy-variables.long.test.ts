// A core node, a host and commands that all have the proxy variables. No name here resolves, except at the proxy.

import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer as createPlainServer } from 'node:http';
import { createServer } from 'node:https';
import { SignJWT } from 'jose';
import { peopleOf } from '../../access/people.ts';
import { certificates } from '../../harness/certificates.ts';
import { eventually } from '../../harness/eventually.ts';
import { forwardProxy, proxyPassword } from '../../harness/forward-proxy.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { Machine } from '../../harness/joined-cluster.ts';
import { hasOwnNetwork, ownAddress } from '../../harness/own-network.ts';
import { execute, memoryDirectory, rollcallBin, startRollcall } from '../../harness/rollcall.ts';
import { missingTools, testUnless } from '../../harness/tools.ts';

const withAddress = testUnless(missingTools('openssl', 'curl') ?? (hasOwnNetwork ? undefined : 'no network namespace'));
const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });

for (const [what, more] of [
  ['an HTTP proxy', {}],
  ['an HTTPS proxy, with NODE_USE_ENV_PROXY,', { NODE_USE_ENV_PROXY: '1' }],
] as const)
  withAddress.serial(`${what} gets webhooks, sign-on and logins, and nothing else`, async (t) => {
    t.timeout(240_000);
    const authority = await certificates(t);
    const files = await authority.issue('outside', { names: 'DNS:*.outside.example,IP:127.0.0.1' });
    const tls = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
    const proxy = await forwardProxy(t, 'NODE_USE_ENV_PROXY' in more ? tls : undefined);
    const variables = { HTTP_PROXY: proxy.url, https_proxy: proxy.url, NO_PROXY: '', no_proxy: '' };
    const env = { ...more, ...variables, NODE_EXTRA_CA_CERTS: authority.cert };
    const [outside, web, client, peer, api, services] = await freePorts(6);
    const seen = new Set<string>();
    const server = createServer(tls, ({ headers, url }, response) => {
      const issuer = `https://${headers.host}`;
      const places = { authorization_endpoint: issuer, token_endpoint: `${issuer}/token`, jwks_uri: issuer };
      const body = { issuer, ...places, keys: [publicKey.export({ format: 'jwk' })], error: 'invalid_grant' };
      seen.add(headers.host!.split('.')[0]!);
      response
        .writeHead(url === '/token' ? 400 : 200, { 'content-type': 'application/json' })
        .end(JSON.stringify(body));
    }).listen(outside, '127.0.0.1');
    const instance = createPlainServer((_, response) => response.end('web')).listen(web, ownAddress);
    for (const each of [server, instance]) t.teardown(() => void each.close().closeAllConnections());
    const at = (name: string): string => `https://${name}.outside.example:${outside}`;
    const [clients, peers] = [`https://${ownAddress}:${client}`, `https://${ownAddress}:${peer}`];
    const core = new Machine(t, memoryDirectory(t), `${ownAddress}:${client}`, [
      ...['server', '--name=core', '--init', `--listen-client-urls=${clients}`, `--advertise-client-urls=${clients}`],
      ...[`--listen-peer-urls=${peers}`, `--initial-advertise-peer-urls=${peers}`],
    ]);
    core.process = await startRollcall(t, core.args, { env });
    const hostFlags = [
      ...['host', '--node=a', `--advertise=${ownAddress}`, `--http-addr=127.0.0.1:${api}`, '--dns-listen=127.0.0.1:0'],
      ...[`--proxy-http-listen=127.0.0.1:${services}`, `--data-dir=${memoryDirectory(t)}`, `--webhook=${at('chat')}/a`],
      '--proxy-listen-addr=127.0.0.1:0',
    ];
    const host = await startRollcall(t, [...hostFlags, await core.token('--acl')], { env });
    const outputs: string[] = [];
    const run = async (...argv: string[]): Promise<void> => {
      const { code, stderr, stdout } = await execute(process.execPath, [rollcallBin, ...core.flags(), ...argv], {
        env,
      });
      outputs.push(stdout, stderr);
      t.is(code, 0, stderr);
    };
    await core.hasJournal();

    const service = { Name: 'web', Port: web, Check: { HTTP: `http://${ownAddress}:${web}`, Interval: '1s' } };
    await fetch(`http://127.0.0.1:${api}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
    await eventually('a request through the HTTP port', async () => {
      const curl = ['-s', '--noproxy', '*', '-H', 'Host: web.service.rollcall.internal', `127.0.0.1:${services}`];
      return (await execute('curl', curl)).stdout === 'web';
    });
    await eventually('the webhook', () => seen.has('chat'));

    await run('sign-on', 'set', `--issuer=${at('id')}`, '--client-id=rollcall');
    const begun = await peopleOf(core).visit()('/ui/sign-on/begin', 'POST', `{"redirectUri":"${clients}/ui/"}`);
    t.is(begun.status, 200, begun.text);

    const headers = { 'x-consul-token': (await core.run('acl', 'bootstrap')).trim() };
    await core.run('acl', 'enable', '--force');
    const Config = { OIDCDiscoveryURL: at('ci'), BoundAudiences: ['rollcall'], JWTSupportedAlgs: ['ES256'] };
    const method = { Name: 'ci', Type: 'jwt', Config };
    const ask = (verb: string, path: string, body: object) =>
      fetch(`http://127.0.0.1:${api}/v1/acl/${path}`, { method: verb, headers, body: JSON.stringify(body) });
    await eventually('the auth method', async () => (await ask('PUT', 'auth-method', method)).ok);
    const jwt = new SignJWT({ iss: at('ci'), aud: 'rollcall', sub: '1' }).setProtectedHeader({ alg: 'ES256' });
    const BearerToken = await jwt.setIssuedAt().setExpirationTime('5m').sign(privateKey);
    await eventually('the keys of the issuer', async () => {
      await ask('POST', 'login', { AuthMethod: 'ci', BearerToken });
      return seen.has('ci');
    });

    const expected = ['chat', 'ci', 'id'].map((name) => `CONNECT ${name}.outside.example:${outside}`);
    t.deepEqual([...new Set(proxy.asked)].sort(), expected);
    t.false([...outputs, core.process.output(), host.output()].join().includes(proxyPassword.slice(-7)));
  });
