import { createSocket } from 'node:dgram';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { exchange, GuessedReplies } from '../../../dns/recursion/exchange.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const query = Buffer.from('a query');
const isReply = (message: Buffer) => (message.toString() === 'the reply' ? message.toString() : undefined);
const options = (port: number, timeoutMs = 60_000) => ({
  server: { host: '127.0.0.1', port },
  query,
  read: isReply,
  timeoutMs,
  clock: realClock,
});

/** Sends these messages for each query, the first one from another port. */
async function udpServer(t: ExecutionContext, messages: readonly string[]): Promise<{ port: number; ports: number[] }> {
  const ports: number[] = [];
  const [socket, stranger] = [createSocket('udp4'), createSocket('udp4')];
  socket.on('message', (_, { port }) => {
    ports.push(port);
    stranger.send('the reply', port, '127.0.0.1');
    for (const message of messages) socket.send(message, port, '127.0.0.1');
  });
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  t.teardown(() => {
    socket.close();
    stranger.close();
  });
  return { port: socket.address().port, ports };
}

async function tcpServer(t: ExecutionContext, serve: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    serve(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('over UDP, only the recursor can reply, and each query has a port of its own', async (t) => {
  const { port, ports } = await udpServer(t, ['something else', 'the reply']);
  t.is(await exchange('udp', options(port)), 'the reply');
  await Promise.all([1, 2, 3].map(() => exchange('udp', options(port))));
  // By chance, the system may give a port again.
  t.true(new Set(ports).size >= 3, ports.join());
});

test('many wrong messages end the query, because somebody guesses', async (t) => {
  const { port } = await udpServer(
    t,
    Array.from({ length: 20 }, () => 'a guess'),
  );
  await t.throwsAsync(exchange('udp', options(port)), { instanceOf: GuessedReplies });
});

test('silence ends with the timeout, and a closed port at once', async (t) => {
  const { port } = await udpServer(t, []);
  await t.throwsAsync(exchange('udp', options(port, 50)), { message: /no reply within 50 ms/ });
  const closedPort = await freePort();
  await t.throwsAsync(exchange('udp', options(closedPort)), { code: 'ECONNREFUSED' });
  await t.throwsAsync(exchange('tcp', options(closedPort)), { code: 'ECONNREFUSED' });
});

test('over TCP, messages have their length in front, in any number of parts', async (t) => {
  const received: Buffer[] = [];
  const port = await tcpServer(t, (socket) => {
    socket.on('data', (chunk: Buffer) => {
      received.push(chunk);
      socket.setNoDelay(true);
      socket.write(Buffer.of(0));
      setImmediate(() => socket.write(Buffer.concat([Buffer.of(9), Buffer.from('the rep')])));
      setImmediate(() => setImmediate(() => socket.write('ly')));
    });
  });
  t.is(await exchange('tcp', options(port)), 'the reply');
  t.deepEqual(Buffer.concat(received), Buffer.concat([Buffer.of(0, 7), query]));
});

test('over TCP, a wrong message or the end of the connection is an error', async (t) => {
  const wrong = await tcpServer(t, (socket) => socket.end(Buffer.concat([Buffer.of(0, 5), Buffer.from('wrong')])));
  await t.throwsAsync(exchange('tcp', options(wrong)), { message: /malformed/ });
  const closing = await tcpServer(t, (socket) => socket.end());
  await t.throwsAsync(exchange('tcp', options(closing)), { message: /closed the connection/ });
  const silent = await tcpServer(t, (socket) => socket.resume());
  await t.throwsAsync(exchange('tcp', options(silent, 50)), { message: /no reply over TCP/ });
});

test('a query without a reply is sent again from the same port, until nobody needs the reply', async (t) => {
  const { port, ports } = await udpServer(t, []);
  const clock = new SimulatedClock();
  const settled = new AbortController();
  const reply = exchange('udp', { ...options(port), clock, signal: settled.signal });
  await eventually('the query', () => ports.length === 1);
  await clock.runFor(1_500);
  await eventually('its copy', () => ports.length === 2);
  t.is(ports[0], ports[1]);
  settled.abort();
  await t.throwsAsync(reply);
  t.is(clock.pendingTimers, 0);
});
