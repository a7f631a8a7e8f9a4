import test, { type ExecutionContext } from 'ava';
import { jsonBytesMax } from '../../../../common/port/gateway/gateway.ts';
import { eventually } from '../../../harness/eventually.ts';
import { base64, rawConnection, startServer, type TestServer } from './gateway-server.ts';

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

async function post(
  server: TestServer,
  path: string,
  body: string,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const response = await fetch(server.url + path, { method: 'POST', body, headers });
  return { status: response.status, body: await response.json() };
}

async function refused(
  t: ExecutionContext,
  server: TestServer,
  path: string,
  body: string,
  expected: { status: number; code: number; message: string },
) {
  const { status, code, message } = expected;
  t.deepEqual(await post(server, path, body), { status, body: { code, message, details: [] } });
}

const header = (revision: string) => ({
  cluster_id: '14841639068965178418',
  member_id: '10276657743932975437',
  revision,
  raft_term: '2',
});

test('a put and a range pass through as JSON', async (t) => {
  const server = await startServer(t);
  t.deepEqual(await post(server, '/v3/kv/put', `{"key":"${base64('foo')}","value":"${base64('bar')}"}`), {
    status: 200,
    body: { header: header('2') },
  });
  t.deepEqual(await post(server, '/v3/kv/range', `{"key":"${base64('foo')}"}`), {
    status: 200,
    body: {
      header: header('2'),
      kvs: [{ key: base64('foo'), create_revision: '2', mod_revision: '2', version: '1', value: base64('bar') }],
      count: '1',
    },
  });
});

test('the paths of etcd 3.2 and 3.3 lead to the same calls, and a query is ignored', async (t) => {
  const server = await startServer(t);
  for (const path of ['/v3beta/kv/range', '/v3alpha/kv/range', '/v3/kv/range?x=1']) {
    t.is((await post(server, path, `{"key":"${base64('k')}"}`)).status, 200, path);
  }
});

test('an error of the service has its code, its message and the HTTP status of the code', async (t) => {
  const server = await startServer(t);
  await refused(t, server, '/v3/kv/put', '{}', { status: 400, code: 3, message: 'etcdserver: key is not provided' });
  await refused(t, server, '/v3/kv/put', `{"key":"${base64('rejected')}"}`, {
    status: 429,
    code: 8,
    message: 'etcdserver: mvcc: database space exceeded',
  });
  await refused(t, server, '/v3/kv/put', `{"key":"${base64('broken')}"}`, {
    status: 500,
    code: 2,
    message: 'a programming mistake',
  });
  await refused(t, server, '/v3/cluster/member/list', '', {
    status: 501,
    code: 12,
    message: 'memberList is not part of the fake',
  });
});

test('a service that returns no message is reported as an error', async (t) => {
  const server = await startServer(t);
  const answer = await post(server, '/v3/kv/put', `{"key":"${base64('no message')}"}`);
  t.is(answer.status, 500);
  t.like(answer.body, { code: 2 });
});

test('an unauthenticated call gets a WWW-Authenticate header with its 401', async (t) => {
  const server = await startServer(t);
  const response = await fetch(`${server.url}/v3/kv/put`, {
    method: 'POST',
    body: `{"key":"${base64('unauthenticated')}"}`,
  });
  t.is(response.status, 401);
  t.is(response.headers.get('www-authenticate'), 'etcdserver: invalid auth token');
});

test('a 401 whose message is not a valid header value still arrives', async (t) => {
  const server = await startServer(t);
  const response = await fetch(`${server.url}/v3/kv/put`, {
    method: 'POST',
    body: `{"key":"${base64('unauthenticated elsewhere')}"}`,
  });
  t.is(response.status, 401);
  t.is(response.headers.get('www-authenticate'), '????????????????');
  t.like(await response.json(), { message: 'войдите\r\nсначала' });
});

test('an unknown path is 404 and a wrong method 501, as grpc-gateway answers them', async (t) => {
  const server = await startServer(t);
  await refused(t, server, '/v3/nope', '{}', { status: 404, code: 5, message: 'Not Found' });
  await refused(t, server, '/', '{}', { status: 404, code: 5, message: 'Not Found' });
  for (const path of ['/v3/kv/put', '/v3/watch']) {
    for (const method of ['GET', 'PUT', 'DELETE']) {
      const response = await fetch(server.url + path, { method });
      t.is(response.status, 501);
      t.deepEqual(await response.json(), { code: 12, message: 'Method Not Allowed', details: [] });
    }
  }
});

test('a request may have scheme and authority before the path, even unusual ones', async (t) => {
  const server = await startServer(t, { hostWhitelist: ['elsewhere'] });
  const connection = await rawConnection(t, server.port);
  const body = `{"key":"${base64('foo')}"}`;
  const heads = [
    `POST http://elsewhere/v3/kv/range HTTP/1.1\r\nContent-Length: ${body.length}`,
    'GET http://elsewhere/health HTTP/1.1',
    'GET http://[::1 HTTP/1.1',
  ];
  const bodies = [body, '', ''];
  heads.forEach((head, index) => {
    connection.send(`${head}\r\nHost: elsewhere\r\n\r\n${bodies[index]}`);
  });
  const statuses = () => connection.received().match(/HTTP\/1\.1 \d+/g) ?? [];
  await eventually('all answers', () => statuses().length === heads.length);
  t.deepEqual(statuses(), ['HTTP/1.1 200', 'HTTP/1.1 200', 'HTTP/1.1 404']);
});

test('malformed JSON is 400 and says where', async (t) => {
  const server = await startServer(t);
  const bodies: [string, string][] = [
    ['{', "json: Expected property name or '}' in JSON at position 1 (line 1 column 2)"],
    ['nonsense', `json: Unexpected token 'o', "nonsense" is not valid JSON`],
    ['{"key":1}', 'json: expected etcdserverpb.PutRequest.key as base64 text, found 1'],
    ['{"key":"Zg=="}\n{}', 'json: Unexpected non-whitespace character after JSON at position 15 (line 2 column 1)'],
  ];
  for (const [body, message] of bodies) await refused(t, server, '/v3/kv/put', body, { status: 400, code: 3, message });
});

test('a body over the limit is refused with etcd’s words, whether its length is declared or not', async (t) => {
  const server = await startServer(t, { maxRequestBytes: 1000 });
  const limit = jsonBytesMax(1000);
  const fitting = `{"key":"${base64('k')}"${' '.repeat(limit - 14)}}`;
  t.is((await post(server, '/v3/kv/put', fitting)).status, 200);
  const expected = { status: 413, body: { code: 3, message: 'etcdserver: request is too large', details: [] } };
  t.deepEqual(await post(server, '/v3/kv/put', `${fitting}${' '.repeat(20)}`), expected);

  const chunked = await rawConnection(t, server.port);
  chunked.send('POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n');
  const chunk = 'x'.repeat(100_000);
  for (let sent = 0; sent <= limit; sent += chunk.length) chunked.send(`${chunk.length.toString(16)}\r\n${chunk}\r\n`);
  await eventually('the refusal', () => chunked.received().includes('request is too large'));
  t.true(chunked.received().startsWith('HTTP/1.1 413 '));
  // The connection can be used again once the rest of the body has arrived.
  chunked.send(`0\r\n\r\nPOST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n{"key":"Zg=="}`);
  await eventually('the next answer', () => chunked.received().includes('HTTP/1.1 200 OK'));
});

test('pipelined requests are answered in order', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const body = `{"key":"${base64('k')}"}`;
  const request = `POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  connection.send(request.repeat(5));
  await eventually('five answers', () => connection.received().split('"revision"').length === 6);
  t.deepEqual(
    [...connection.received().matchAll(/"revision":"(\d+)"/g)].map((match) => match[1]),
    ['2', '3', '4', '5', '6'],
  );
});

test('a pipelined call is cancelled with its connection, and those after it never start', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const post = (path: string, body: string) =>
    connection.send(`POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  for (let count = 0; count < 3; count++) post('/v3/kv/put', `{"key":"${base64('wait')}"}`);
  for (let count = 0; count < 2; count++) post('/v3/watch', `{"create_request":{"key":"${base64('k')}"}}`);
  await eventually('the first call', () => server.service.waiting === 1);
  server.service.release();
  await eventually('the second call', () => connection.received() !== '' && server.service.waiting === 1);
  connection.socket.destroy();
  await eventually('its end', () => server.service.cancelled === 1 && server.served.connections === 0);
  t.is(server.service.streams, 0);
});

test('a client that closes its side after the request still gets the response', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const body = `{"key":"${base64('wait')}"}`;
  connection.send(`POST /v3/kv/put HTTP/1.0\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  connection.socket.end();
  await eventually('the call', () => server.service.waiting === 1);
  // By then, the server has seen the end as well.
  await (await fetch(`${server.url}/version`)).text();
  server.service.release();
  await eventually('the answer and the end', () => connection.closed());
  t.regex(connection.received(), /^HTTP\/1\.1 200 OK/);
});

test('a disconnecting client cancels its call', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const body = `{"key":"${base64('wait')}"}`;
  connection.send(`POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await eventually('the call', () => server.service.waiting === 1);
  t.is(server.service.cancelled, 0);
  connection.socket.destroy();
  await eventually('the cancellation', () => server.service.cancelled === 1);
  t.notThrows(() => server.service.release());
});

test('Grpc-Timeout bounds a call', async (t) => {
  const server = await startServer(t);
  const body = `{"key":"${base64('wait')}"}`;
  t.deepEqual(await post(server, '/v3/kv/put', body, { 'grpc-timeout': '20m' }), {
    status: 504,
    body: { code: 4, message: 'context deadline exceeded', details: [] },
  });
  t.is(server.service.cancelled, 1);
  t.deepEqual(await post(server, '/v3/kv/put', body, { 'grpc-timeout': 'soon' }), {
    status: 400,
    body: { code: 3, message: 'invalid grpc-timeout: soon', details: [] },
  });
});

test('Authorization and Grpc-Metadata headers become metadata', async (t) => {
  const server = await startServer(t);
  await post(server, '/v3/kv/range', `{"key":"${base64('k')}"}`, {
    authorization: 'Bearer abc.1',
    'grpc-metadata-hasleader': 'true',
  });
  await post(server, '/v3/kv/range', `{"key":"${base64('k')}"}`, { authorization: 'abc.2' });
  t.deepEqual(
    server.service.seen.map((metadata) => [
      metadata.get('token'),
      metadata.get('authorization'),
      metadata.get('hasleader'),
    ]),
    [
      ['abc.1', 'Bearer abc.1', 'true'],
      ['abc.2', 'abc.2', undefined],
    ],
  );
});

test('the User-Agent of a request becomes metadata', async (t) => {
  const server = await startServer(t);
  await post(server, '/v3/kv/range', `{"key":"${base64('k')}"}`, { 'user-agent': 'backup/1' });
  t.is(server.service.seen[0].get('user-agent'), 'backup/1');
});

test('without origins there are no CORS headers; with some, those origins get them', async (t) => {
  const closed = await startServer(t);
  const ask = (server: TestServer, origin: string) =>
    fetch(`${server.url}/v3/kv/put`, { method: 'OPTIONS', headers: { origin } });
  t.is((await ask(closed, 'https://a.example')).headers.get('access-control-allow-origin'), null);

  const some = await startServer(t, { corsOrigins: ['https://a.example'] });
  const preflight = await ask(some, 'https://a.example');
  t.is(preflight.status, 200);
  t.is(preflight.headers.get('access-control-allow-origin'), 'https://a.example');
  t.is(preflight.headers.get('access-control-allow-methods'), 'POST, GET, OPTIONS, PUT, DELETE');
  t.is(preflight.headers.get('access-control-allow-headers'), 'accept, content-type, authorization');
  const other = await ask(some, 'https://b.example');
  t.is(other.status, 403);
  t.is(other.headers.get('access-control-allow-origin'), null);

  const all = await startServer(t, { corsOrigins: ['*'] });
  const answer = await fetch(`${all.url}/v3/kv/range`, { method: 'POST', body: `{"key":"${base64('k')}"}` });
  t.is(answer.headers.get('access-control-allow-origin'), '*');
});

test('a role can add routes', async (t) => {
  const server = await startServer(t, {
    routes: (router) => {
      router.get('/v1/agent/self', 'public', (context) => {
        context.body = { hello: 'agent' };
      });
      router.get('/broken', 'public', () => {
        throw new Error('a route of the role failed');
      });
    },
  });
  t.deepEqual(await (await fetch(`${server.url}/v1/agent/self`)).json(), { hello: 'agent' });
  const broken = await fetch(`${server.url}/broken`);
  t.is(broken.status, 500);
  t.deepEqual(await broken.json(), { code: 2, message: 'a route of the role failed', details: [] });
});

const brokenHttp: [title: string, bytes: string, answer: RegExp][] = [
  ['a request line that is none', 'hello there\r\n\r\n', /^HTTP\/1\.1 400 Bad Request[\s\S]*malformed HTTP request/],
  [
    'a header line that is none',
    'GET / HTTP/1.1\r\nHost x\r\n\r\n',
    /^HTTP\/1\.1 400 Bad Request[\s\S]*malformed HTTP request/,
  ],
  [
    'a content length that is no number',
    'POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ten\r\n\r\n',
    /^HTTP\/1\.1 400 Bad Request/,
  ],
  [
    'headers without end',
    `GET / HTTP/1.1\r\nHost: x\r\nX: ${'y'.repeat(40_000)}\r\n\r\n`,
    /^HTTP\/1\.1 431 [\s\S]*larger than 32768 bytes/,
  ],
  [
    'a chunk length that is none',
    'POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n',
    /^HTTP\/1\.1 400 Bad Request/,
  ],
];

for (const [title, bytes, answer] of brokenHttp) {
  test(`${title} gets an error and the connection is closed`, async (t) => {
    const server = await startServer(t);
    const connection = await rawConnection(t, server.port);
    connection.send(bytes);
    await eventually('the connection to close', () => connection.closed());
    t.regex(connection.received(), answer);
    t.is((await post(server, '/v3/kv/range', '{"key":"Zg=="}')).status, 200);
  });
}

test('an offer to upgrade to HTTP/2 is ignored and the request answered', async (t) => {
  const server = await startServer(t);
  const connection = await rawConnection(t, server.port);
  const body = '{"key":"Zg=="}';
  connection.send(
    `POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n` +
      `Content-Length: ${body.length}\r\n\r\n${body}`,
  );
  await eventually('the answer', () => connection.received().includes('"revision"'));
  t.regex(connection.received(), /^HTTP\/1\.1 200 OK/);
  connection.send(`POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await eventually('the next answer', () => connection.received().split('"revision"').length === 3);
});
