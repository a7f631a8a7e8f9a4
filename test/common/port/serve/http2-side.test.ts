// HTTP/2 requests that are not gRPC, sent by Node's own HTTP/2 client: the routes, limits and
// streams of the gateway behave as over HTTP/1.1. test/compat/tls.test.ts tests curl and the
// nghttp2 tools.

import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import test, { type ExecutionContext } from 'ava';
import { eventually } from '../../../harness/eventually.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { base64, startServer, type TestServer } from '../gateway/gateway-server.ts';

function session(t: ExecutionContext, { url }: TestServer): ClientHttp2Session {
  const client = connect(url);
  client.on('error', () => {});
  t.teardown(() => client.destroy());
  return client;
}

type Headers = Readonly<Record<string, string | readonly string[]>>;

interface Answer {
  readonly stream: ClientHttp2Stream;
  headers: Readonly<Record<string, string | string[] | number | undefined>>;
  body: string;
  ended: boolean;
  closed: boolean;
}

/** Starts a request and records the response. */
function open(client: ClientHttp2Session, method: string, path: string, headers: Headers = {}): Answer {
  const stream = client.request({ ':method': method, ':path': path, ...headers }, { endStream: false });
  const answer: Answer = { stream, headers: {}, body: '', ended: false, closed: false };
  stream.setEncoding('utf8');
  stream.on('response', (fields) => {
    answer.headers = fields as Answer['headers'];
  });
  stream.on('data', (text: string) => {
    answer.body += text;
  });
  stream.on('end', () => {
    answer.ended = true;
  });
  stream.on('close', () => {
    answer.closed = true;
  });
  stream.on('error', () => {});
  return answer;
}

async function ask(
  client: ClientHttp2Session,
  method: string,
  path: string,
  { body = '', headers = {} }: { body?: string | Buffer; headers?: Headers } = {},
): Promise<Answer> {
  const answer = open(client, method, path, headers);
  answer.stream.end(body);
  await eventually(`${method} ${path}`, () => answer.closed);
  return answer;
}

/** Sends this many pieces of 64 KiB, each when the previous one has been sent. */
function feed({ stream }: Answer, count: number): { pieces: number } {
  const fed = { pieces: 0 };
  const next = (error?: Error | null): void => {
    if (error != null || fed.pieces === count || stream.destroyed) return;
    fed.pieces++;
    stream.write(Buffer.alloc(64 * 1024, ' '), next);
  };
  next();
  return fed;
}

function lines(answer: Answer): unknown[] {
  return answer.body
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));
}

const foo = `{"key":"${base64('foo')}","value":"${base64('bar')}"}`;

test('unary calls, health, metrics and version are served over HTTP/2', async (t) => {
  const server = await startServer(t);
  const client = session(t, server);
  const put = await ask(client, 'POST', '/v3/kv/put', { body: foo });
  t.like(put.headers, { ':status': 200, 'content-type': 'application/json' });
  t.is(put.headers['content-length'], String(put.body.length));
  t.regex(String(put.headers.date), /^\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT$/);
  const range = await ask(client, 'POST', '/v3/kv/range', { body: foo });
  t.like(JSON.parse(range.body), { kvs: [{ key: base64('foo'), value: base64('bar') }] });
  t.is((await ask(client, 'GET', '/health')).body, '{"health":"true","reason":""}');
  t.regex((await ask(client, 'GET', '/metrics')).body, /^# HELP /m);
  t.like(JSON.parse((await ask(client, 'GET', '/version')).body), { etcdserver: '3.6.0' });
});

test('refusals are those of HTTP/1.1', async (t) => {
  const server = await startServer(t);
  const client = session(t, server);
  for (const [method, path, body] of [
    ['GET', '/nowhere', ''],
    ['GET', '/v3/kv/put', ''],
    ['POST', '/v3/kv/put', '{"key":7}'],
    ['POST', '/v3/kv/put', '{}'],
    ['POST', '/v3/kv/put', `{"key":"${base64('unauthenticated elsewhere')}"}`],
    ['POST', '/v3/lease/grant', '{}'],
    ['DELETE', '/health', ''],
  ] as const) {
    const over1 = await fetch(`${server.url}${path}`, { method, ...(body === '' ? {} : { body }) });
    const over2 = await ask(client, method, path, { body });
    t.is(over2.headers[':status'], over1.status, `${method} ${path}`);
    t.is(over2.body, await over1.text(), `${method} ${path}`);
    t.is(over2.headers['content-type'], over1.headers.get('content-type') ?? undefined);
  }
});

test('HEAD has the headers of GET and no body', async (t) => {
  const client = session(t, await startServer(t));
  const get = await ask(client, 'GET', '/health');
  const head = await ask(client, 'HEAD', '/health');
  t.like(head.headers, { ':status': 200, 'content-length': get.headers['content-length'] });
  t.is(head.body, '');
  t.true(head.ended);
});

test('CORS headers come over HTTP/2, headers about HTTP/1.1 connections do not', async (t) => {
  const server = await startServer(t, {
    corsOrigins: ['https://ui.example'],
    routes: (router) => {
      router.get('/connection', 'public', (context) => {
        context.set({ Connection: 'close', 'Keep-Alive': 'timeout=5', 'Set-Cookie': ['a=1', 'b=2'], X: 'y' });
        context.body = { host: context.host, cookie: context.get('cookie'), ip: context.ip, te: context.get('te') };
      });
    },
  });
  const client = session(t, server);
  const preflight = await ask(client, 'OPTIONS', '/v3/kv/put', { headers: { origin: 'https://ui.example' } });
  t.like(preflight.headers, { ':status': 200, 'access-control-allow-origin': 'https://ui.example', vary: 'Origin' });
  const answer = await ask(client, 'GET', '/connection', { headers: { cookie: ['x=1', 'y=2'], te: 'trailers' } });
  t.deepEqual([answer.headers.connection, answer.headers['keep-alive'], answer.headers.x], [undefined, undefined, 'y']);
  t.deepEqual(answer.headers['set-cookie'], ['a=1', 'b=2']);
  t.deepEqual(JSON.parse(answer.body), {
    host: `127.0.0.1:${server.port}`,
    cookie: 'x=1; y=2',
    ip: '127.0.0.1',
    te: 'trailers',
  });
});

test('a host header that differs from :authority and CONNECT are refused', async (t) => {
  const client = session(t, await startServer(t));
  const headers = { ':authority': 'one.example', host: 'other.example' };
  const differs = await ask(client, 'GET', '/version', { headers });
  t.is(differs.headers[':status'], 400);
  t.regex(differs.body, /the host header differs from :authority/);
  const tunnel = client.request({ ':method': 'CONNECT', ':authority': 'one.example:80' });
  const [fields] = await nextEvent(tunnel, 'response');
  t.is(fields[':status'], 501);
});

test('a body that is too large is refused, whether its length was announced or not', async (t) => {
  const client = session(t, await startServer(t, { maxRequestBytes: 1000 }));
  const body = Buffer.alloc(1_500_000, 'x');
  const announced = await ask(client, 'POST', '/v3/kv/put', {
    body,
    headers: { 'content-length': String(body.length) },
  });
  t.is(announced.headers[':status'], 413);
  t.regex(announced.body, /etcdserver: request is too large/);
  // The server resets the stream only after the client has sent everything: curl discards a
  // response that comes with a reset.
  t.is(announced.stream.rstCode, constants.NGHTTP2_NO_ERROR);
  const unannounced = await ask(client, 'POST', '/v3/kv/put', { body });
  t.is(unannounced.headers[':status'], 413);
});

test('a client that waits for 100 (Continue) gets it', async (t) => {
  const server = await startServer(t);
  const answer = open(session(t, server), 'POST', '/v3/kv/put', { expect: '100-continue' });
  await nextEvent(answer.stream, 'continue');
  answer.stream.end(foo);
  await eventually('the answer', () => answer.closed);
  t.is(answer.headers[':status'], 200);
});

test('a body that stops half-way is refused after a minute', async (t) => {
  const clock = new SimulatedClock();
  const server = await startServer(t, { clock });
  const client = session(t, server);
  const slow = open(client, 'POST', '/v3/kv/put');
  slow.stream.write('{"key"');
  t.is((await ask(client, 'POST', '/health')).headers[':status'], 405);
  clock.advance(60_000);
  await eventually('the refusal', () => slow.closed);
  t.is(slow.headers[':status'], 408);
});

test('a watch answers line by line, takes more requests, and ends when the client resets it', async (t) => {
  const server = await startServer(t);
  const client = session(t, server);
  const watch = open(client, 'POST', '/v3/watch');
  watch.stream.write(`{"create_request":{"key":"${base64('foo')}","watch_id":7}}`);
  await eventually('the creation', () => lines(watch).length === 1);
  t.like(lines(watch)[0], { result: { created: true, watch_id: '7' } });
  await ask(client, 'POST', '/v3/kv/put', { body: foo });
  await eventually('the event', () => lines(watch).length === 2);
  watch.stream.write('{"cancel_request":{"watch_id":"7"}}');
  await eventually('the cancellation', () => lines(watch).length === 3);
  t.is(server.service.streams, 1);
  watch.stream.close(constants.NGHTTP2_CANCEL);
  await eventually('the end', () => server.service.streams === 0);
  t.is(server.service.cancelled, 1);
  t.is((await ask(client, 'GET', '/health')).headers[':status'], 200);
});

test('a unary call whose client resets it is cancelled', async (t) => {
  const server = await startServer(t);
  const call = open(session(t, server), 'POST', '/v3/kv/put');
  call.stream.end(`{"key":"${base64('wait')}"}`);
  await eventually('the call', () => server.service.waiting === 1);
  call.stream.close(constants.NGHTTP2_CANCEL);
  await eventually('the cancellation', () => server.service.cancelled === 1);
  t.is(call.body, '');
});

test('a snapshot waits for a client that does not read, and arrives completely when it does', async (t) => {
  const server = await startServer(t);
  server.service.snapshotMessages = 400;
  const answer = open(session(t, server), 'POST', '/v3/maintenance/snapshot');
  answer.stream.pause();
  answer.stream.end('{}');
  let last = -1;
  await eventually('the snapshot to come to rest', () => {
    const rests = server.service.snapshotSent > 0 && server.service.snapshotSent === last;
    last = server.service.snapshotSent;
    return rests;
  });
  t.true(server.service.snapshotSent < 400, `${server.service.snapshotSent} messages were sent to nobody`);
  answer.stream.resume();
  await eventually('the end', () => answer.ended);
  t.is(lines(answer).length, 400);
});

test('a request body that no route reads stops at the window, and the response still arrives', async (t) => {
  let answerNow: () => void = () => {};
  const server = await startServer(t, {
    routes: (router) => {
      router.post('/unread', 'public', async (context) => {
        await new Promise<void>((resolve) => {
          answerNow = resolve;
        });
        context.body = 'done';
      });
    },
  });
  const answer = open(session(t, server), 'POST', '/unread');
  const fed = feed(answer, 128);
  let last = -1;
  await eventually('the body to come to rest', () => {
    const rests = fed.pieces > 8 && fed.pieces === last;
    last = fed.pieces;
    return rests;
  });
  t.true(fed.pieces < 32, `${fed.pieces} of 128 pieces were taken`);
  answerNow();
  await eventually('the answer', () => answer.ended);
  t.is(answer.body, 'done');
});

test('closing the server ends watches with its reason and finishes current requests', async (t) => {
  const server = await startServer(t);
  const client = session(t, server);
  const watch = open(client, 'POST', '/v3/watch');
  watch.stream.write(`{"create_request":{"key":"${base64('k')}"}}`);
  const call = open(client, 'POST', '/v3/kv/put');
  call.stream.end(`{"key":"${base64('wait')}"}`);
  await eventually('both', () => lines(watch).length === 1 && server.service.waiting === 1);
  const closing = server.served.close(10_000);
  await eventually('the end of the watch', () => watch.closed);
  t.deepEqual(lines(watch).at(-1), { error: { code: 14, message: 'etcdserver: server stopped', details: [] } });
  server.service.release();
  await closing;
  await eventually('the answer', () => call.closed);
  t.is(call.headers[':status'], 200);
  t.is(server.service.streams, 0);
});

test('all incomplete bodies of one connection share a limit', async (t) => {
  const server = await startServer(t, { maxRequestBytes: 16 * 1024 * 1024 });
  const client = session(t, server);
  const open16MiB = Array.from({ length: 12 }, () => open(client, 'POST', '/v3/kv/put'));
  for (const answer of open16MiB) feed(answer, 256);
  const refused = () => open16MiB.filter(({ headers }) => headers[':status'] === 429);
  await eventually('a refusal', () => refused().length > 0);
  await eventually('its end', () => refused().every(({ ended }) => ended));
  t.regex(refused()[0]!.body, /too many half-received requests/);
  t.true(refused().length < 8, `${refused().length} were refused`);
  for (const { stream } of open16MiB) stream.close(constants.NGHTTP2_CANCEL);
  t.is((await ask(client, 'POST', '/v3/kv/put', { body: foo })).headers[':status'], 200);
});

test('many requests at once on one connection are all answered', async (t) => {
  const client = session(t, await startServer(t));
  const answers = await Promise.all(
    Array.from({ length: 500 }, (_, index) =>
      ask(client, index % 2 === 0 ? 'GET' : 'POST', index % 2 === 0 ? '/version' : '/v3/kv/put', {
        body: index % 2 === 0 ? '' : foo,
      }),
    ),
  );
  t.deepEqual(new Set(answers.map(({ headers }) => headers[':status'])), new Set([200]));
});
