// What a forwarding host sends, and what it does when the other side is slow or fails. A server
// that records requests stands for Consul; compat/consul-forward.test.ts uses the real one.

import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { forwardedMax } from '../../../agent/forward/consul-upstream.ts';
import { forwardUrl } from '../../../agent/forward/forward-options.ts';
import { outlivesHost } from '../../../agent/forward/forward-routes.ts';
import { AccessTokens, readTokenLines } from '../../../common/port/serve/access-tokens.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { serving } from '../api/serving-agent.ts';

interface Received {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly body: Buffer;
}

/** Requests with `index=` or `hang` in their URL get no answer. */
async function forwarding(t: ExecutionContext, options: Parameters<typeof serving>[2] = {}) {
  const received: Received[] = [];
  const server = createServer(async (request, response) => {
    received.push({ request, response, body: await buffer(request) });
    if (!/index=|hang/.test(request.url!)) response.end('current');
  });
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const forwardTo = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const host = await serving(t, {}, { ...options, forwardTo });
  /** Unlike `fetch`, it sends the path as it is. */
  const send = async (method: string, path: string, headers: Record<string, string> = {}, body?: Buffer) => {
    const sent = request({ host: '127.0.0.1', port: host.port, method, path, headers }).end(body);
    const [answer] = (await nextEvent(sent, 'response')) as [IncomingMessage];
    return { status: answer.statusCode, rawHeaders: answer.rawHeaders, text: await text(answer) };
  };
  const arrival = (at: number): Promise<Received> => eventually('the request', () => received[at]);
  return { ...host, arrival, received, send };
}

test('keys, parameters and values arrive byte for byte, each on a new connection', async (t) => {
  const { received, send } = await forwarding(t);
  const value = Buffer.from([0, 255, 10, 128]);
  const paths = [
    '/v1/kv/a%2Fb%20c+d%ff%00%3F%25?dc=far&ns=team&separator=%ff&recurse',
    '/v1/kv/a\\..\\b/.../"{|}^/',
    '/v1/kv/%252e%252e/x',
    '/v1/kv/',
    '/v1/txn',
    '/v1/session/create',
    '/v1/event/fire/deploy',
  ];
  for (const path of [...paths, '/v1/kv/a#b', 'http://localhost/v1/kv/c']) await send('PUT', path, {}, value);
  t.deepEqual(
    received.map(({ request }) => request.url),
    [...paths, '/v1/kv/a%23b', '/v1/kv/c'],
  );
  t.true(received.every(({ body }) => body.equals(value)));
  t.is(new Set(received.map(({ request }) => request.socket)).size, received.length);
});

test('no spelling of a path reaches the local store or another part of Consul', async (t) => {
  const { received, send } = await forwarding(t);
  const cases = [
    ['/v1/kv/../acl/tokens', 301],
    ['/v1/kv/%2e%2E/acl/tokens', 301],
    ['/v1/session/..%2facl%2ftokens', 301],
    ['/v1/kv/../acl/tokens#', 301],
    ['/v1/kv/a//b', 301],
    ['//v1/kv/a', 301],
    ['/v1//kv/a', 301],
    ['/v1/agent/../kv/a', 301],
    ['/V1/KV/a', 404],
    ['/v1/%6bv/a', 404],
    ['/v1/kv%2fa', 404],
    ['/v1\\kv/a#', 404],
    ['/v1/kv/100%', 400],
  ] as const;
  for (const [path, status] of cases) {
    for (const method of ['GET', 'PUT', 'DELETE']) t.is((await send(method, path)).status, status, `${method} ${path}`);
  }
  t.is(received.length, 0);
});

test('the token goes on in its header, in whichever way it came, and cookies do not', async (t) => {
  const { received, send } = await forwarding(t);
  await send('GET', '/v1/kv/a', { 'x-consul-token': 'one', cookie: 'a=b' });
  await send('GET', '/v1/kv/a', { authorization: 'Bearer two' });
  await send('GET', '/v1/kv/a?raw&%74oken=three', { 'x-consul-token': 'other' });
  await send('GET', '/v1/event/list');
  t.deepEqual(
    received.map(({ request: { headers, url } }) => [url, headers['x-consul-token'], headers.cookie]),
    [
      ['/v1/kv/a', 'one', undefined],
      ['/v1/kv/a', 'two', undefined],
      ['/v1/kv/a?raw', 'three', undefined],
      ['/v1/event/list', undefined, undefined],
    ],
  );
  t.is((await send('GET', '/v1/kv/a?token=a%0d%0ab')).status, 400);
});

test('the guards of the host come before Consul', async (t) => {
  const tokens = { current: new AccessTokens(readTokenLines('read a-token-that-reads\nwrite a-token-that-writes')) };
  const { received, send } = await forwarding(t, { tokens });
  const [reader, writer] = [{ 'x-consul-token': 'a-token-that-reads' }, { 'x-consul-token': 'a-token-that-writes' }];
  t.is((await send('GET', '/v1/kv/a')).status, 403);
  t.is((await send('PUT', '/v1/kv/a', reader)).status, 403);
  t.is((await send('PUT', '/v1/kv/a', { ...writer, origin: 'http://other.example' })).status, 403);
  t.is((await send('PUT', '/v1/kv/a', writer, Buffer.alloc(512 * 1024 + 1))).status, 413);
  t.is(received.length, 0);
  t.is((await send('GET', '/v1/kv/a', reader)).status, 200);
});

test('an answer keeps its status and headers, but cannot open the host to browsers', async (t) => {
  const { arrival, send } = await forwarding(t);
  const asked = send('GET', '/v1/kv/hang');
  (await arrival(0)).response.writeHead(404, { 'X-Consul-Index': '7', 'Access-Control-Allow-Origin': '*' }).end();
  const answer = await asked;
  t.like(answer, { status: 404, text: '' });
  t.regex(answer.rawHeaders.join(' '), /X-Consul-Index 7/);
  t.notRegex(answer.rawHeaders.join(' '), /Access-Control/);
});

test('an answer that breaks off does so for the client too', async (t) => {
  const { arrival, base } = await forwarding(t);
  const asked = fetch(`${base}/v1/kv/hang?raw`);
  const { response } = await arrival(0);
  response.write('half');
  const answer = await asked;
  response.destroy();
  await t.throwsAsync(answer.text());
});

test('a write without an answer gets 500, says that it may be applied, and is not repeated', async (t) => {
  const { arrival, clock, log, received, send } = await forwarding(t);
  const broken = send('PUT', '/v1/kv/hang?token=a-secret');
  (await arrival(0)).response.destroy();
  t.like(await broken, { status: 500 });
  const silent = send('PUT', '/v1/kv/hang?token=a-secret');
  await arrival(1);
  await clock.runFor(30_000);
  t.regex((await silent).text, /does not answer: no answer within 30s; it may have applied the request$/);
  t.is(received.length, 2);
  t.is(log.lines.filter(({ level }) => level === 'warn').length, 1);
  t.notRegex(JSON.stringify(log.lines), /a-secret/);
});

test('without Consul, requests get 500 and not the local store', async (t) => {
  const [port] = await freePorts(1);
  const { ask } = await serving(t, {}, { forwardTo: `http://127.0.0.1:${port}` });
  const answer = await ask('PUT', '/v1/kv/a', 'b');
  t.is(answer.status, 500);
  t.regex(answer.text, /^Consul at http:\S+ does not answer: connect ECONNREFUSED \S+$/);
  t.is((await ask('GET', '/v1/kv/a?index=3')).status, 500);
});

test('a URL that leads to another host is refused, whether that forwards or not', async (t) => {
  const chained = await forwarding(t);
  for (const other of [await serving(t), chained]) {
    const { ask } = await serving(t, {}, { forwardTo: other.base });
    const text = `--consul-forward ${other.base} leads to a host of Rollcall, not to Consul`;
    t.like(await ask('PUT', '/v1/session/create'), { status: 502, text });
  }
  t.is(chained.received.length, 0);
});

test('a blocking query ends at Consul when its client leaves', async (t) => {
  const { agent, arrival, base } = await forwarding(t);
  const sent = request(`${base}/v1/kv/a?index=3`).on('error', () => {});
  sent.end();
  const { response } = await arrival(0);
  sent.socket!.resetAndDestroy();
  await nextEvent(response, 'close');
  t.deepEqual(agent.polls.keys(), []);
});

test('a blocking query outlasts other requests, and gets the current answer if Consul overruns the wait', async (t) => {
  const { arrival, clock, received, send } = await forwarding(t);
  const asked = send('GET', '/v1/kv/a?index=3&wait=2m&dc=far');
  const { response } = await arrival(0);
  await clock.runFor(128_000);
  t.false(response.closed);
  await clock.runFor(20_000);
  t.like(await asked, { status: 200, text: 'current' });
  t.is(received[1]!.request.url, '/v1/kv/a?dc=far');
});

test('a host that stops ends blocking queries with 500, or normally if it has a successor', async (t) => {
  for (const hasSuccessor of [false, true]) {
    const { agent, arrival, send } = await forwarding(t);
    const asked = send('GET', '/v1/kv/a?index=3');
    const closed = nextEvent((await arrival(0)).response, 'close');
    agent.polls.close({ hasSuccessor });
    t.like(
      await asked,
      hasSuccessor ? { status: 200, text: 'current' } : { status: 500, text: 'the agent is stopping' },
    );
    await closed;
  }
});

test('requests beyond the limit get 429, and do not take the places of blocking queries', async (t) => {
  const { arrival, received, send } = await forwarding(t);
  const slow = Array.from({ length: forwardedMax.other }, () => send('GET', '/v1/kv/hang'));
  await arrival(forwardedMax.other - 1);
  t.is((await send('GET', '/v1/kv/hang')).status, 429);
  const blocking = send('GET', '/v1/kv/a?index=1');
  await arrival(forwardedMax.other);
  for (const { response } of received) response.end();
  await Promise.all([...slow, blocking]);
  await eventually('room', async () => (await send('GET', '/v1/kv/a')).status === 200);
});

test('the URL must be an origin, and https if there are certificates', (t) => {
  const none = { consulForward: '', consulCacert: '', consulCert: '', consulKey: '', consulTlsServerName: '' };
  t.is(forwardUrl(none), undefined);
  t.is(forwardUrl({ ...none, consulForward: '127.0.0.1:8501' })?.origin, 'http://127.0.0.1:8501');
  t.throws(() => forwardUrl({ ...none, consulForward: 'http://a:1/v1' }), { message: /^--consul-forward: expected/ });
  t.throws(() => forwardUrl({ ...none, consulForward: 'a:1', consulCacert: 'ca.pem' }), { message: /https:/ });
});

test('a session outlives its host if it has neither node nor TTL, and Consul is elsewhere', (t) => {
  const judged = (body: string, url = 'http://consul.example:8500'): boolean =>
    outlivesHost(Buffer.from(body), new URL(url));
  for (const body of ['', 'null', '{"Name":"a","TTL":""}', '{"TTL":"0s"}']) t.true(judged(body), body);
  for (const body of ['{"ttl":"15s"}', '{"Node":"host-a"}', '{']) t.false(judged(body), body);
  for (const host of ['localhost', '127.0.0.1', '[::1]']) t.false(judged('', `http://${host}:8501`), host);
});
