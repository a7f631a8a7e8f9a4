// Attempts to reach what the port must not reach, and to make proxy and instance disagree on where
// a request ends.

import { connect } from 'node:net';
import test from 'ava';
import { exchangeBytes, httpInstance, rawInstance, startPort, web } from './port.ts';

test('no spelling of a request reaches a host outside the domain', async (t) => {
  const { port, serve } = await startPort(t);
  let connections = 0;
  const outside = await rawInstance(t, (socket) => {
    connections++;
    socket.destroy();
  });
  serve(outside);
  const end = 'Connection: close\r\n\r\n';
  const attempts = [
    `GET / HTTP/1.1\r\nHost: 127.0.0.1:${outside}\r\n${end}`,
    `GET / HTTP/1.1\r\nHost: localhost:${outside}\r\n${end}`,
    `GET / HTTP/1.1\r\nHost: [::1]:${outside}\r\n${end}`,
    `GET / HTTP/1.1\r\nHost: ${web}@127.0.0.1:${outside}\r\n${end}`,
    `GET / HTTP/1.1\r\nHost: ${web}\r\nHost: 127.0.0.1:${outside}\r\n${end}`,
    `GET / HTTP/1.1\r\nHost: ${web}, 127.0.0.1\r\n${end}`,
    `GET http://127.0.0.1:${outside}/ HTTP/1.1\r\nHost: ${web}\r\n${end}`,
    `GET http://${web}@127.0.0.1:${outside}/ HTTP/1.1\r\nHost: ${web}\r\n${end}`,
    `GET http://[::ffff:127.0.0.1]:${outside}/ HTTP/1.1\r\nHost: ${web}\r\n${end}`,
    `GET http://2130706433:${outside}/ HTTP/1.1\r\nHost: ${web}\r\n${end}`,
    `GET http:127.0.0.1:${outside}/ HTTP/1.1\r\nHost: ${web}\r\n${end}`,
    `CONNECT 127.0.0.1:${outside} HTTP/1.1\r\nHost: ${web}:443\r\n\r\n`,
    `CONNECT localhost:${outside} HTTP/1.1\r\nHost: ${web}:443\r\n\r\n`,
    `CONNECT [::1]:${outside} HTTP/1.1\r\nHost: ${web}:443\r\n\r\n`,
    `GET / HTTP/1.1\r\nHost: ${web}.evil.example\r\n${end}`,
    `GET / HTTP/1.0\r\n\r\n`,
    `GET / HTTP/1.1\r\nHost: 127.0.0.1:${outside}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n`,
  ];
  for (const attempt of attempts) {
    const answer = await exchangeBytes(port, attempt);
    t.regex(answer, /^HTTP\/1\.1 40[03] /, `${attempt}\n${answer}`);
  }
  t.is(connections, 0);
});

test('hosts that an operator allows are reached, and their names only', async (t) => {
  const { port } = await startPort(t, { httpAllowHost: ['localhost', '*.example.com'] });
  const outside = await httpInstance(t, (request, response) => response.end(`${request.headers.host}${request.url}`));
  const answer = await exchangeBytes(
    port,
    `GET http://localhost:${outside}/a HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`,
  );
  t.true(answer.endsWith(`localhost:${outside}/a`), answer);
  for (const host of ['example.com', 'example.com.evil', '127.0.0.1']) {
    t.regex(
      await exchangeBytes(port, `GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`),
      /^HTTP\/1\.1 403/,
    );
  }
});

test('settings that could never match are refused', async (t) => {
  for (const host of ['example.com:80', 'http://example.com', '', '*example.com']) {
    await t.throwsAsync(startPort(t, { httpAllowHost: [host] }), { message: /^--http-allow-host / }, host);
  }
  await t.throwsAsync(startPort(t, { domain: ['a..b'] }), { message: /^--domain "a..b" is not/ });
});

test('no request can hide in another one', async (t) => {
  const { port, serve } = await startPort(t);
  const received: string[] = [];
  const instance = await httpInstance(t, (request, response) => {
    received.push(`${request.method} ${request.url}`);
    request.resume().on('end', () => response.end('ok'));
  });
  serve(instance);
  const hidden = 'GET /hidden HTTP/1.1\r\nHost: x\r\n\r\n';
  const head = `POST /outer HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n`;
  const attempts = [
    `${head}Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${hidden}`,
    `${head}Transfer-Encoding: chunked\r\nContent-Length: 4\r\n\r\n0\r\n\r\n${hidden}`,
    `${head}Content-Length: 0\r\nContent-Length: ${hidden.length}\r\n\r\n${hidden}`,
    `${head}Content-Length: +${hidden.length}\r\n\r\n${hidden}`,
    `${head}Transfer-Encoding: xchunked\r\n\r\n${hidden}`,
    `${head}Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n${hidden}`,
    `${head}Transfer-Encoding:\r\n chunked\r\nContent-Length: 3\r\n\r\n0\r\n\r\n${hidden}`,
    `${head}X: a\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${hidden}`,
    `${head}Transfer-Encoding: chunked\r\n\r\n0\n\n${hidden}`,
    `${head}Transfer-Encoding: chunked\r\n\r\n1\r\nab0\r\n\r\n${hidden}`,
    `${head}Connection: Content-Length\r\nContent-Length: ${hidden.length}\r\n\r\n${hidden}`,
    `${head}Connection: Transfer-Encoding\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${hidden}`,
  ];
  for (const attempt of attempts) await exchangeBytes(port, attempt);
  t.deepEqual(
    received.filter((line) => line !== 'POST /outer'),
    [],
  );
});

test('a service that relays requests back to the proxy is a loop, and ends', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await rawInstance(t, (socket) => socket.pipe(connect(port, '127.0.0.1')).pipe(socket)));
  const answer = await exchangeBytes(port, `GET / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
  t.regex(answer, /^HTTP\/1\.1 508 Loop Detected\r\n/);
});

test('hostile input is answered and leaves the port usable', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await httpInstance(t, (request, response) => request.resume().on('end', () => response.end('ok'))));
  const endless = `GET / HTTP/1.1\r\nHost: ${web}\r\n${'X: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\n'.repeat(3_000)}`;
  t.regex(await exchangeBytes(port, endless), /^HTTP\/1\.1 431 /);
  t.regex(await exchangeBytes(port, '\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03'), /^HTTP\/1\.1 400 /);
  const pipelined = `GET / HTTP/1.1\r\nHost: ${web}\r\n\r\n`.repeat(2_000);
  const answer = await exchangeBytes(port, `${pipelined}GET / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
  t.is(answer.match(/HTTP\/1\.1 200 OK/g)?.length, 2_001);
});

test('what the parser refuses gets a status that says why, after the responses to earlier requests', async (t) => {
  const { port, serve } = await startPort(t);
  serve(await httpInstance(t, (_request, response) => response.end('ok')));
  const ask = (line: string, field = '') => `${line}\r\nHost: ${web}\r\n${field}\r\n`;
  const statuses = async (request: string) =>
    [...(await exchangeBytes(port, request)).matchAll(/HTTP\/1\.1 (\d{3}) /g)].map(([, status]) => status).join();
  t.regex(await exchangeBytes(port, ask('BAN / HTTP/1.1')), /^HTTP\/1\.1 501 .*does not know this method/s);
  t.is(await statuses(ask('GET / HTTP/2.0')), '505');
  t.is(await statuses(ask('GET / HTTP/1.1') + ask('GET / HTTP/1.1', 'X-A: \x01\r\n')), '200,400');
});

test('a request with an unknown expectation gets the answer of its instance, and the next one its own', async (t) => {
  const { port, serve } = await startPort(t);
  const answer = (path) => `HTTP/1.1 200 OK\r\nContent-Length: ${path.length}\r\n\r\n${path}`;
  const answerEach = (socket) => (chunk) => {
    for (const [, path] of String(chunk).matchAll(/(\/\w+) HTTP/g)) socket.write(answer(path));
  };
  serve(await rawInstance(t, (socket) => socket.on('data', answerEach(socket))));
  const first = `POST /first HTTP/1.1\r\nHost: ${web}\r\nExpect: 202-accepted\r\nContent-Length: 2\r\n\r\nhi`;
  const second = `GET /second HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`;
  t.deepEqual((await exchangeBytes(port, first + second)).match(/\/first|\/second/g), ['/first', '/second']);
});
