// What is no longer a request with a response: gRPC, WebSocket and CONNECT, with real clients.

import { connect } from 'node:net';
import { type ServiceError, status } from '@grpc/grpc-js';
import test from 'ava';
import { WebSocket, WebSocketServer } from 'ws';
import { nextEvent } from '../../harness/next-event.ts';
import { echoClient, say, startEcho } from './echo-service.ts';
import { exchangeBytes, httpInstance, rawInstance, startPort, web } from './port.ts';

test('gRPC calls keep messages, trailers and errors', async (t) => {
  const { port, serve } = await startPort(t);
  const echo = await startEcho(t, 'a');
  serve(1, echo.port);
  const client = echoClient(t, `127.0.0.1:${port}`, web);
  t.is(await say(client, 'hello'), 'a: hello');
  t.is((await say(client, 'x'.repeat(1_000_000))).length, 1_000_003);
  const error = (await t.throwsAsync(say(client, 'fail'))) as ServiceError;
  t.is(error.code, status.FAILED_PRECONDITION);
  t.is(error.details, 'as asked: 100 %');
  t.deepEqual(error.metadata.get('x-name'), ['a']);
  const stream = client.talk();
  for (const word of ['one', 'two']) {
    stream.write(Buffer.from(word));
    const [answer] = await nextEvent(stream, 'data');
    t.is(String(answer), `a: ${word}`);
  }
  stream.end();
  stream.resume();
  await nextEvent(stream, 'end');
});

test('gRPC calls of one connection are spread, and move when an instance stops', async (t) => {
  const { port, serve } = await startPort(t);
  const [a, b] = [await startEcho(t, 'a'), await startEcho(t, 'b')];
  serve(a.port, b.port);
  const client = echoClient(t, `127.0.0.1:${port}`, web);
  const count = { a: 0, b: 0 };
  for (let index = 0; index < 40; index++) count[(await say(client, 'x'))[0] as 'a' | 'b']++;
  t.deepEqual(count, { a: 20, b: 20 });
  // GOAWAY, then refused connections.
  const stopped = new Promise<void>((resolve) => a.server.tryShutdown(() => resolve()));
  const answers = await Promise.all(Array.from({ length: 40 }, () => say(client, 'x')));
  await stopped;
  t.is(answers.length, 40);
  t.is(await say(client, 'x'), 'b: x');
  serve(1);
  t.is(((await t.throwsAsync(say(client, 'x'))) as ServiceError).code, status.UNAVAILABLE);
  const outside = echoClient(t, `127.0.0.1:${port}`, `127.0.0.1:${b.port}`);
  t.is(((await t.throwsAsync(say(outside, 'x'))) as ServiceError).code, status.PERMISSION_DENIED);
});

test('a WebSocket passes messages both ways and finds a working instance', async (t) => {
  const { port, serve } = await startPort(t);
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
  t.teardown(() => server.close());
  await nextEvent(server, 'listening');
  server.on('connection', (socket) => {
    socket.send('welcome');
    socket.on('message', (data) => socket.send(`echo ${data}`));
  });
  const closed = await rawInstance(t, (socket) => socket.destroy());
  serve({ port: closed, priority: 0 }, (server.address() as { port: number }).port);
  const client = new WebSocket(`ws://127.0.0.1:${port}/chat`, { headers: { host: web } });
  t.is(String((await nextEvent(client, 'message'))[0]), 'welcome');
  client.send('hi');
  t.is(String((await nextEvent(client, 'message'))[0]), 'echo hi');
  client.close(1000);
  t.is((await nextEvent(client, 'close'))[0], 1000);
  serve(await httpInstance(t, (_request, response) => response.writeHead(401).end('no')));
  const refused = new WebSocket(`ws://127.0.0.1:${port}/`, { headers: { host: web } });
  t.regex((await nextEvent(refused, 'error'))[0].message, /401/);
});

test('CONNECT leads to the port of an instance, whatever port it names', async (t) => {
  const { port, serve } = await startPort(t);
  const echo = await rawInstance(t, (socket) => socket.pipe(socket));
  serve(1, echo);
  const client = connect(port, '127.0.0.1');
  // Sent without waiting for the answer, as some clients do.
  client.write(`CONNECT ${web}:443 HTTP/1.1\r\nHost: ${web}:443\r\n\r\nearly`);
  let text = '';
  client.setEncoding('latin1').on('data', (chunk) => {
    text += chunk;
  });
  client.end(' and late');
  await nextEvent(client, 'close');
  t.regex(text, /^HTTP\/1\.1 200 [^\r\n]+\r\n\r\nearly and late$/);
  serve(1);
  const answer = await exchangeBytes(port, `CONNECT ${web}:443 HTTP/1.1\r\nHost: ${web}\r\n\r\n`);
  t.regex(answer, /^HTTP\/1\.1 502 /);
});

test('an upgrade to any protocol but HTTP/2 passes, and a refused one leaves the connection usable', async (t) => {
  const { port, serve } = await startPort(t);
  const instance = await rawInstance(t, (socket) =>
    socket.once('data', (chunk) => {
      const protocol = /\r\nUpgrade: (.*)/.exec(String(chunk))?.[1];
      if (protocol !== 'tcp') socket.end(`HTTP/1.1 426 No\r\nConnection: close\r\n\r\n${protocol}`);
      else socket.pipe(socket).write('HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\nwelcome ');
    }),
  );
  serve(instance);
  const asking = (protocol: string) =>
    `POST / HTTP/1.1\r\nHost: ${web}\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`;
  const client = connect(port, '127.0.0.1').end(`${asking('h2c')}${asking('h2c, irc')}${asking('tcp')}early`);
  const text = Buffer.concat(await client.toArray()).toString();
  t.regex(text, /^HTTP\/1\.1 426 .*undefined.* 426 .*\nirc.* 101 Yes\r\nUpgrade: tcp\r\n.*welcome early$/s);
});

test('the access log has a line for every kind of request that fails', async (t) => {
  const { port, serve, lines } = await startPort(t);
  serve(1);
  await exchangeBytes(port, `CONNECT ${web}:443 HTTP/1.0\r\n\r\n`);
  await nextEvent(new WebSocket(`ws://127.0.0.1:${port}/`, { headers: { host: web } }), 'error');
  await exchangeBytes(port, 'hello\r\n');
  for (const host of [web, 'example.com']) await t.throwsAsync(say(echoClient(t, `127.0.0.1:${port}`, host), 'x'));
  t.deepEqual(
    lines.map(({ kind, method, status, problem }) => [kind, method, status, typeof problem].join(' ')),
    ['http CONNECT 502 string', 'http GET 502 string', 'http  400 string', 'grpc  14 string', 'grpc  7 string'],
  );
});

test('the body of a request that offers an upgrade arrives, and so does the next request', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await httpInstance(t, async (request, response) => response.end(`<${(await request.toArray()).join('')}>`)));
  const bodies = ['Content-Length: 2\r\n\r\nab', 'Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n'];
  const requests = ['h2c', 'irc'].flatMap((protocol) =>
    bodies.map((body) => `POST / HTTP/1.1\r\nHost: ${web}\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n${body}`),
  );
  const client = connect(port, '127.0.0.1').end([...requests, ...requests].join(''));
  t.deepEqual((await client.toArray()).join('').match(/<.*?>/g), Array(8).fill('<ab>'));
});

test('an upgrade that is answered with 200 and no length becomes a tunnel, and one with a length does not', async (t) => {
  const { port, serve } = await startPort(t);
  const answer = (socket) => (head) => {
    const isStream = `${head}`.startsWith('POST /attach');
    socket.write(`HTTP/1.1 200 OK\r\n${isStream ? '' : 'Content-Length: 0\r\n'}\r\n`);
    if (isStream) socket.once('data', (input) => socket.end(`got ${input}`));
    else socket.once('data', answer(socket));
  };
  serve(await rawInstance(t, (socket) => socket.once('data', answer(socket))));
  const asking = (line) => `${line} HTTP/1.1\r\nHost: ${web}\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n`;
  t.is(
    await exchangeBytes(port, `${asking('GET /')}${asking('POST /attach')}input`),
    'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nHTTP/1.1 200 OK\r\nConnection: close\r\n\r\ngot input',
  );
});
