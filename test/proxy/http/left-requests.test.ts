// Clients that send requests and close without reading.

import { connect } from 'node:net';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { ask, httpInstance, startPort, web } from './port.ts';

const post = (path, bytes = 10, fields = '') =>
  `POST ${path} HTTP/1.1\r\nHost: ${web}\r\n${fields}Content-Length: ${bytes}\r\n\r\n${'x'.repeat(bytes)}`;

/** `got` has the paths of the complete requests. `/held` gets no response until `release`. */
async function recorder(t) {
  const [got, held] = [[], []];
  const port = await httpInstance(t, (request, response) => {
    request.resume().on('end', () => {
      got.push(request.url);
      if (request.url === '/held') held.push(response);
      else response.end('ok');
    });
  });
  const proxy = await startPort(t);
  proxy.serve(port);
  return { got, proxy, release: () => held.shift().end('ok') };
}

async function send(port, text) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  await new Promise((resolve) => socket.write(text, resolve));
  return socket;
}

for (const [count, bytes] of [
  [5, 10],
  [25, 2_000],
]) {
  test(`${count} pipelined requests of ${bytes} bytes arrive in order, although their client has closed`, async (t) => {
    const { got, proxy } = await recorder(t);
    const paths = Array.from({ length: count }, (_, at) => `/${at}`);
    (await send(proxy.port, paths.map((path) => post(path, bytes)).join(''))).destroy();
    await eventually('a line for each', () => proxy.lines.length === count);
    t.deepEqual(got, paths);
  });
}

test('they also arrive after a reset, except for an incomplete one', async (t) => {
  const { got, proxy, release } = await recorder(t);
  const socket = await send(proxy.port, post('/held') + post('/b') + post('/c').slice(0, -1));
  await eventually('the first request', () => got.length === 1);
  await new Promise((resolve) => socket.resetAndDestroy().on('close', resolve));
  release();
  await eventually('the end of all three', () => proxy.lines.length === 3);
  t.deepEqual(got, ['/held', '/b']);
});

test('nothing is delivered after a request that closes the connection', async (t) => {
  const { got, proxy, release } = await recorder(t);
  const socket = await send(proxy.port, post('/held', 1, 'Connection: close\r\n') + post('/b'));
  await eventually('the first request', () => got.length === 1);
  await new Promise((resolve) => socket.resetAndDestroy().on('close', resolve));
  release();
  await eventually('its end', () => proxy.lines.length === 1);
  await ask(proxy.port, { path: '/later' });
  t.deepEqual(got, ['/held', '/later']);
});
