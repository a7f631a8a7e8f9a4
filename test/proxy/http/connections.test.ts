// Which requests share a connection to an instance, and what becomes of slow or silent clients.

import { Agent } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { ask, exchangeBytes, httpInstance, rawInstance, startPort, web } from './port.ts';

const minuteMs = 60_000;

/** Lets the time pass only as far as the port needs to go on. */
function settle<Value>(clock: SimulatedClock, promise: Promise<Value>): Promise<Value> {
  const ticking = setInterval(() => clock.advance(0), 1);
  return promise.finally(() => clearInterval(ticking));
}

test('all methods reuse connections, but a POST only one that the instance is known to keep', async (t) => {
  const clock = new SimulatedClock();
  const { port, serve } = await startPort(t, {}, clock);
  const sockets: Socket[] = [];
  serve(
    await httpInstance(t, (request, response) => {
      if (!sockets.includes(request.socket)) sockets.push(request.socket);
      request.resume().on('end', () => response.end(String(sockets.indexOf(request.socket))));
    }),
  );
  const used = async (method: string, body = 'x'): Promise<string> =>
    (await ask(port, { method, body: method === 'GET' ? '' : body })).body;
  for (const method of ['POST', 'PATCH', 'PUT', 'GET']) t.is(await used(method), '0');
  t.is(await used('POST', 'x'.repeat(300_000)), '0');
  clock.advance(2_000);
  t.is(await used('POST'), '1', 'the instance may be closing the first one');
  clock.advance(2_000);
  t.is(await used('POST'), '1', 'it has kept the first one for twice as long');
  clock.advance(20_000);
  t.is(await used('GET'), '1');
});

test('a request that may be repeated survives a connection that closes just then; a POST is not sent twice', async (t) => {
  const { port, serve, balancer } = await startPort(t, {}, new SimulatedClock());
  const received: string[] = [];
  const instance = await rawInstance(t, (socket) => {
    let count = 0;
    socket.on('data', (chunk) => {
      received.push(chunk.toString().split(' ', 1)[0]!);
      if (++count > 1) socket.destroy();
      else socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok');
    });
  });
  serve(instance);
  const statuses: number[] = [];
  for (const method of ['DELETE', 'POST', 'GET', 'GET', 'POST', 'POST'])
    statuses.push((await ask(port, { method })).status);
  t.deepEqual(statuses, [200, 502, 200, 200, 200, 200]);
  t.deepEqual(received, ['DELETE', 'POST', 'GET', 'GET', 'GET', 'POST', 'POST']);
  t.is([...balancer.services()][0]!.failed, 0);
});

test('a login stays with its client, at one instance, and ends with the connection', async (t) => {
  const { port, serve } = await startPort(t);
  const states = new Map<Socket, string>();
  const instance = (): Promise<number> =>
    httpInstance(t, ({ socket, headers: { authorization } }, response) => {
      if (authorization === 'NTLM first') states.set(socket, 'challenged');
      if (authorization === 'ntlm third' && states.get(socket) === 'challenged') states.set(socket, 'clerk');
      response.end(states.get(socket) ?? 'nobody');
    });
  serve(await instance(), await instance(), await instance());
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.teardown(() => agent.destroy());
  t.is((await ask(port, { agent, headers: { authorization: 'NTLM first' } })).body, 'challenged');
  t.is((await ask(port, { agent, headers: { authorization: 'ntlm third' } })).body, 'clerk');
  for (const method of ['GET', 'POST', 'GET', 'POST']) {
    t.is((await ask(port, { method })).body, 'nobody');
    t.is((await ask(port, { agent, method })).body, 'clerk');
  }
  agent.destroy();
  await eventually('the login has ended', () => [...states.keys()].every(({ destroyed }) => destroyed));
});

test('an answer that comes before the end of an upload reaches the client', async (t) => {
  const { port, serve, balancer } = await startPort(t);
  const refusal = 'HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno';
  serve(await rawInstance(t, (socket) => socket.once('data', () => socket.write(refusal, () => socket.destroy()))));
  const upload = `POST / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\nContent-Length: 4000000\r\n\r\n${'x'.repeat(4e6)}`;
  for (let round = 0; round < 10; round++) t.regex(await exchangeBytes(port, upload), /^HTTP\/1\.1 413 .*no$/s);
  t.is([...balancer.services()][0]!.failed, 0);
  let received = 0;
  const accepting = await rawInstance(t, (socket) => {
    socket.once('data', () => socket.write('HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n'));
    socket.on('data', (chunk) => {
      received += chunk.length;
    });
  });
  serve(accepting);
  const client = connect(port, '127.0.0.1');
  t.teardown(() => void client.destroy());
  client.write(upload);
  await eventually('an instance that accepts it early gets all of it', () => received > 4e6);
});

test('a client that ends its side gets a late answer, and the instance sees the end', async (t) => {
  const clock = new SimulatedClock();
  const { port, serve } = await startPort(t, {}, clock);
  let instance: Socket | undefined;
  serve(
    await rawInstance(t, (socket) => {
      socket.allowHalfOpen = true;
      instance = socket.resume();
    }),
  );
  const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).end(
    `GET / HTTP/1.1\r\nHost: ${web}\r\n\r\n`,
  );
  await eventually('the request', () => (instance?.bytesRead ?? 0) > 0);
  await eventually('its end', () => {
    if (clock.monotonicMs() < 30_000) clock.advance(1_000);
    return instance!.readableEnded;
  });
  clock.advance(15_000);
  instance!.end('HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate');
  t.regex(Buffer.concat(await client.toArray()).toString(), /^HTTP\/1\.1 200 .*late$/s);
});

test('a client may leave a response unread until the idle timeout, in HTTP/1.1 and HTTP/2', async (t) => {
  const clock = new SimulatedClock();
  const { port, url, serve, lines } = await startPort(t, { httpIdleTimeout: 60 * minuteMs }, clock);
  const body = Buffer.alloc(32 * 1024 * 1024);
  serve(await httpInstance(t, (_request, response) => response.end(body)));
  const session = connectHttp2(url).on('error', () => {});
  t.teardown(() => session.destroy());
  const begin = async () => {
    const readers = [connect(port, '127.0.0.1'), session.request({ ':authority': web }).end()] as const;
    readers[0].write(`GET / HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`);
    for (const reader of readers) reader.on('error', () => {});
    t.teardown(() => void readers[0].destroy());
    await settle(clock, Promise.all(readers.map((reader) => nextEvent(reader, 'readable'))));
    return readers;
  };
  const patient = await begin();
  clock.advance(59 * minuteMs);
  for (const reader of patient) t.true(Buffer.concat(await settle(clock, reader.toArray())).length >= body.length);
  await begin();
  clock.advance(62 * minuteMs);
  t.deepEqual(
    lines.map(({ problem }) => problem),
    [undefined, undefined, 'idle', 'idle'],
  );
});

test('connections without a complete head end after a minute, idle ones later', async (t) => {
  const clock = new SimulatedClock();
  const { port, serve } = await startPort(t, {}, clock);
  serve(await httpInstance(t, (_request, response) => response.end()));
  const [slow, idle] = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  const request = `GET / HTTP/1.1\r\nHost: ${web}\r\n\r\n`;
  for (const client of [slow, idle]) {
    client.write(request);
    await nextEvent(client, 'data');
  }
  slow.write('GET / HTTP/1.1\r\n');
  idle.write(request);
  await nextEvent(idle, 'data');
  clock.advance(80_000);
  await nextEvent(slow, 'close');
  idle.write(request);
  await nextEvent(idle, 'data');
  clock.advance(6 * minuteMs);
  await nextEvent(idle, 'close');
  t.pass();
});

test('an HTTP/2 client may send PINGs as often as it likes', async (t) => {
  const session = connectHttp2((await startPort(t)).url);
  t.teardown(() => session.destroy());
  await nextEvent(session, 'connect');
  for (let count = 0; count < 10; count++) t.is(await new Promise((resolve) => session.ping(resolve)), null);
});
