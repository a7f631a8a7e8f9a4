// The client with the credentials of a kubeconfig, against a TLS server that says what it was shown.

import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { ApiClient } from '../../../common/kubernetes/api-client.ts';
import { findAccess } from '../../../common/kubernetes/find-access.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function kubeconfig(cluster: object, user: object, current = 'one'): string {
  return JSON.stringify({
    'current-context': current,
    contexts: [{ name: 'one', context: { cluster: 'c', user: 'u' } }],
    clusters: [{ name: 'c', cluster }],
    users: [{ name: 'u', user }],
  });
}

async function site(t: ExecutionContext) {
  const directory = temporaryDirectory(t);
  const path = (name: string): string => join(directory, name);
  await runToEnd(['cert', 'create', `--dir=${directory}`, 'api=127.0.0.1', '--client=alice']);
  const [ca, cert, key] = ['api/ca.pem', 'api/cert.pem', 'api/key.pem'].map((name) => readFileSync(path(name)));
  const server = createServer({ ca, cert, key, requestCert: true, rejectUnauthorized: false }, (request, response) => {
    const name = (request.socket as TLSSocket).getPeerCertificate().subject?.CN;
    if (request.url === '/silent') return;
    if (request.url === '/refused') response.writeHead(401).end('{"message":"Unauthorized"}');
    else if (request.url === '/watch') response.write('{"n":1}\n{"n":', () => response.end('"é"}\n{"cut":'));
    else response.end(JSON.stringify(name ?? request.headers.authorization ?? 'nobody'));
  });
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const cluster = {
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'certificate-authority': 'api/ca.pem',
  };
  const clock = new SimulatedClock();
  const clientOf = (user: object, more = {}): ApiClient => {
    writeFileSync(path('config'), kubeconfig({ ...cluster, ...more }, user));
    return new ApiClient(findAccess({ kubeconfig: path('config'), context: '' }, {}), clock);
  };
  return { clientOf, clock, path, server };
}

test('a kubeconfig may have a token, a token file that rotates, or a certificate', async (t) => {
  const { clientOf, path } = await site(t);
  t.is(await clientOf({ token: 'a' }).get('/'), 'Bearer a');
  const client = clientOf({ tokenFile: 'token' });
  for (const token of ['b', 'c']) {
    writeFileSync(path('token'), `${token}\n`);
    t.is(await client.get('/'), `Bearer ${token}`);
  }
  const key = readFileSync(path('alice/key.pem'), 'base64');
  t.is(await clientOf({ 'client-certificate': 'alice/cert.pem', 'client-key-data': key }).get('/'), 'alice');
  await t.throwsAsync(clientOf({ token: 'a' }, { 'certificate-authority': '' }).get('/'), { message: /certificate/ });
  await t.throwsAsync(clientOf({ token: 'a' }, { 'tls-server-name': 'other' }).get('/'), { message: /other/ });
});

test('a plugin runs again only when its credential has expired or was refused', async (t) => {
  const { clientOf, clock, path } = await site(t);
  const status = `{ token: process.env.KIND + fs.statSync(file).size, clientKeyData: null, expirationTimestamp: new Date(${clock.wallMs() + 600_000}) }`;
  const script = `const file = process.argv[1]; fs.appendFileSync(file, '.'); console.log(JSON.stringify({ status: ${status} }))`;
  const exec = {
    command: process.execPath,
    args: ['-e', script, path('runs')],
    env: [{ name: 'KIND', value: 'run-' }],
  };
  const client = clientOf({ exec });
  t.deepEqual(
    [...(await Promise.all([client.get('/'), client.get('/')])), await client.get('/')],
    Array(3).fill('Bearer run-1'),
  );
  await t.throwsAsync(client.get('/refused'), { message: 'Unauthorized (401)' });
  t.is(await client.get('/'), 'Bearer run-2');
  clock.advance(590_000);
  t.is(await client.get('/'), 'Bearer run-3');
  const absent = clientOf({ exec: { command: './absent', args: ['secret'] } });
  await t.throwsAsync(absent.get('/'), { message: `the credential plugin ${path('absent')} failed (ENOENT)` });
});

test('a watch delivers only whole events, and a silent server is given up', async (t) => {
  const { clientOf, clock, server } = await site(t);
  const events: unknown[] = [];
  const request = {
    timeoutMs: 1_000,
    signal: new AbortController().signal,
    onOpen: () => {},
    onEvent: (it: unknown) => events.push(it),
  };
  await clientOf({}).watch('/watch', request);
  t.deepEqual(events, [{ n: 1 }, { n: 'é' }]);
  server.once('request', () => clock.advance(1_000));
  await t.throwsAsync(clientOf({}).watch('/silent', request), { message: /no answer within 1s/ });
});

test('a kubeconfig that cannot be used as it is meant is refused, without its secrets', (t) => {
  const file = join(temporaryDirectory(t), 'config');
  const server = 'https://127.0.0.1:1';
  for (const [text, message] of [
    [kubeconfig({ server }, {}, 'two'), 'has no context "two", but one'],
    [kubeconfig({ server }, {}, ''), 'has no current-context; choose one with --context'],
    [kubeconfig({}, {}), 'the "server" of its cluster is not a URL'],
    [kubeconfig({ server }, { password: 'secret' }), '"password" is not supported'],
    [kubeconfig({ server, 'proxy-url': server }, {}), '"proxy-url" is not supported'],
    ['users: [token: "secret', 'a quote'],
  ] as const) {
    writeFileSync(file, text);
    const error = t.throws(() => findAccess({ kubeconfig: file, context: '' }, {}), { name: 'UsageError' });
    t.true(error.message.includes(message) && !error.message.includes('secret'), error.message);
  }
  t.throws(() => findAccess({ kubeconfig: '', context: '' }, {}), {
    message: '--kubeconfig: is required outside a pod, unless $KUBECONFIG is set',
  });
});

test('the files of $KUBECONFIG are merged: the first wins, and paths are relative to their own file', (t) => {
  const [one, two] = [temporaryDirectory(t), temporaryDirectory(t)];
  const first = { 'current-context': 'x', users: [{ name: 'u', user: { tokenFile: 'token' } }] };
  const second = {
    'current-context': 'y',
    contexts: ['x', 'y'].map((name) => ({ name, context: { cluster: name, user: 'u' } })),
    clusters: ['x', 'y'].map((name) => ({
      name,
      cluster: { server: `https://${name}`, 'certificate-authority': 'ca' },
    })),
    users: [{ name: 'u', user: { token: 'later' } }],
  };
  writeFileSync(join(one, 'config'), JSON.stringify(first));
  writeFileSync(join(two, 'config'), JSON.stringify(second));
  const pod = { KUBERNETES_SERVICE_HOST: 'pod', KUBERNETES_SERVICE_PORT: '443' };
  const env = { ...pod, KUBECONFIG: `:${one}/missing:${one}/config:${two}/config` };
  const access = findAccess({ kubeconfig: '', context: '' }, env)();
  t.like(access, { server: { host: 'x' }, token: { path: join(one, 'token') }, authority: { path: join(two, 'ca') } });
  t.is(findAccess({ kubeconfig: '', context: 'y' }, env)().server.host, 'y');
  t.like(findAccess({ kubeconfig: join(two, 'config'), context: '' }, env)(), { token: { text: 'later' } });
  const missing = { KUBECONFIG: `${one}/missing` };
  t.is(findAccess({ kubeconfig: '', context: '' }, { ...pod, ...missing })().server.host, 'pod');
  t.throws(() => findAccess({ kubeconfig: '', context: '' }, missing), { message: /^\$KUBECONFIG .*: no such file$/ });
});
