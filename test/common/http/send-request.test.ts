import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { postJson } from '../../../agent/webhooks/post-json.ts';
import { ConsulClient } from '../../../common/consul/consul-client.ts';
import { consulTls } from '../../../common/consul/consul-options.ts';
import { HttpTimeout } from '../../../common/http/http-error.ts';
import { fetchText, sendRequest } from '../../../common/http/send-request.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { publicTls, readClientTls } from '../../../common/tls/client-tls.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { execute, temporaryDirectory } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { withOpenssl } from '../../harness/tools.ts';

async function serve(t: ExecutionContext, listener: RequestListener, tls?: object) {
  const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const url = new URL(`${tls === undefined ? 'http' : 'https'}://127.0.0.1:${server.address().port}`);
  return { server, request: { url, timeoutMs: 1_000, bytesMax: 100, clock: new SimulatedClock() } };
}

test('the deadline covers the head and the body, and no timer outlives a request', async (t) => {
  const { request, server } = await serve(t, ({ url }, response) => {
    if (url === '/half') response.write('a');
    else if (url === '/whole') response.end('é');
  });
  const arrived = nextEvent(server, 'request');
  const silent = sendRequest(request);
  await arrived;
  request.clock.advance(1_000);
  await t.throwsAsync(silent, { instanceOf: HttpTimeout, message: 'no answer within 1s' });
  const half = await sendRequest({ ...request, target: '/half' });
  request.clock.advance(1_000);
  await t.throwsAsync(half.text(100), { instanceOf: HttpTimeout });
  t.is((await fetchText({ ...request, target: '/whole' })).text, 'é');
  await eventually('no timer is left', () => request.clock.pendingTimers === 0);
});

test('an answer or a line that is too long is refused, and so is one that breaks off', async (t) => {
  const { request } = await serve(t, ({ url }, response) => {
    if (url === '/cut') response.write('a', () => response.destroy());
    else response.write('x'.repeat(101));
  });
  await t.throwsAsync(fetchText(request), { message: /answered more than 100 bytes$/ });
  const lines = (await sendRequest(request)).lines(100)[Symbol.asyncIterator]();
  await t.throwsAsync(lines.next(), { message: /a line of more than 100 characters$/ });
  await t.throwsAsync(fetchText({ ...request, target: '/cut' }), { message: /closed the connection before the end/ });
});

test("Retry-After is read as seconds, or as a date by the server's clock", async (t) => {
  const { request } = await serve(t, ({ headers }, response) => {
    response.writeHead(429, { 'retry-after': headers.wish, date: 'Sun, 01 Mar 2026 12:00:00 GMT' }).end();
  });
  const pauses: number[] = [];
  for (const wish of ['10', 'Sun, 01 Mar 2026 12:02:00 GMT', 'Sun, 01 Mar 2026 11:00:00 GMT', 'soon', '-5', '']) {
    pauses.push((await fetchText({ ...request, headers: { wish } })).retryAfterMs);
  }
  t.deepEqual(pauses, [10_000, 120_000, 0, 0, 0, 0]);
});

test('a 429 with a short Retry-After is waited out three times, within the deadline', async (t) => {
  let [refusals, requests] = [0, 0];
  const { request } = await serve(t, (_, response) => {
    requests++;
    response.writeHead(refusals-- > 0 ? 429 : 200, { 'retry-after': '3' }).end();
  });
  const pauses: number[] = [];
  const clock = {
    ...realClock,
    wallMs: () => 0,
    after: (ms, then) => {
      const timer = ms === 3_000 ? setImmediate(then, pauses.push(ms)) : undefined;
      return { cancel: () => clearImmediate(timer) };
    },
  };
  const outcome = async (count: number, timeoutMs: number) => {
    [refusals, requests] = [count, 0];
    return [(await fetchText({ ...request, clock, timeoutMs })).status, requests, pauses.splice(0).length];
  };
  t.deepEqual(await outcome(3, 10_000), [200, 4, 3]);
  t.deepEqual(await outcome(4, 100_000), [429, 4, 3]);
  t.deepEqual(await outcome(3, 5_000), [429, 2, 1]);

  refusals = 1;
  const stopping = new AbortController();
  const stopped = {
    ...clock,
    after: (ms) => ({ cancel() {}, stop: ms === 3_000 && setImmediate(() => stopping.abort()) }),
  };
  const waiting = fetchText({ ...request, clock: stopped, timeoutMs: 10_000, signal: stopping.signal });
  await t.throwsAsync(waiting, { name: 'AbortError' });
});

test('the clients of Consul and webhooks pass Retry-After on', async (t) => {
  const { request } = await serve(t, (_, response) => response.writeHead(429, { 'retry-after': '7' }).end());
  const consul = new ConsulClient({ url: request.url, tls: publicTls, token: () => undefined }, request.clock);
  t.teardown(() => consul.close());
  t.like(await t.throwsAsync(consul.request({ path: 'catalog/nodes' })), { status: 429, retryAfterMs: 7_000 });
  t.like(await t.throwsAsync(postJson(request.url.href, '{}', {})), { status: 429, retryAfterMs: 7_000 });
});

withOpenssl('an intermediate CA is trusted by itself, and the name of the server can be given', async (t) => {
  const directory = temporaryDirectory(t);
  const path = (name: string): string => join(directory, name);
  const issue = (name: string, issuer: string | undefined, extension: string) => {
    const signer = issuer === undefined ? '' : ` -CA ${issuer}.pem -CAkey ${issuer}.key`;
    const files = `-subj /CN=${name} -keyout ${name}.key -out ${name}.pem -addext ${extension}${signer}`;
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 ${files}`;
    execFileSync('openssl', words.split(' '), { cwd: directory, stdio: 'ignore' });
  };
  issue('root', undefined, 'basicConstraints=critical,CA:TRUE');
  for (const name of ['issuing', 'sibling']) issue(name, 'root', 'basicConstraints=critical,CA:TRUE');
  issue('leaf', 'issuing', 'subjectAltName=DNS:server.dc1.consul,IP:192.0.2.1');
  const pair = { cert: readFileSync(path('leaf.pem')), key: readFileSync(path('leaf.key')) };
  const { request } = await serve(t, (_, response) => response.end('blue'), pair);
  const ask = async (ca: string, name: string) => {
    const tls = consulTls({ consulCacert: path(ca), consulCert: '', consulKey: '', consulTlsServerName: name });
    return (await fetchText({ ...request, tls })).text;
  };
  t.is(await ask('issuing.pem', 'server.dc1.consul'), 'blue');
  t.is(await ask('issuing.pem', '192.0.2.1'), 'blue');
  await t.throwsAsync(ask('issuing.pem', ''), { message: /is for another name \(see --consul-tls-server-name\)/ });
  await t.throwsAsync(ask('issuing.key', ''), { message: /issuing.key: contains no PEM certificate/ });
  await t.throwsAsync(ask('issuing.pem', 'other.consul'), { message: /is for another name/ });
  await t.throwsAsync(ask('issuing.pem', 'server.dc1.consul:8501'), { name: 'UsageError' });
  await t.throwsAsync(ask('sibling.pem', 'server.dc1.consul'), { message: /name its CA with --consul-cacert$/ });
  const values = { cacert: path('issuing.pem'), cert: '', key: '', insecureSkipTlsVerify: false };
  t.is((await fetchText({ ...request, tls: readClientTls(values, { serverName: 'server.dc1.consul' }) })).text, 'blue');

  issue('direct', 'root', 'subjectAltName=IP:127.0.0.1');
  const direct = { cert: readFileSync(path('direct.pem')), key: readFileSync(path('direct.key')) };
  const { url } = (await serve(t, (_, response) => response.end(), direct)).request;
  const module = import.meta.url.replace(/test\/common\/http\/.*(\.\w+)$/, 'agent/webhooks/post-json$1');
  const program = `import('${module}').then((it) => it.postJson('${url}', '{}', {})).then(console.log)`;
  const { stdout } = await execute(process.execPath, ['-e', program], {
    env: { NODE_EXTRA_CA_CERTS: path('root.pem') },
  });
  t.regex(stdout, /200/, 'without a CA of its own, a client trusts that of the environment');
});
