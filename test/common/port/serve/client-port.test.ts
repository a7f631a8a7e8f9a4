import { execFileSync } from 'node:child_process';
import type { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { loadCLibrary } from '../../../../common/linux/c-library.ts';
import { silentLogger } from '../../../../common/log.ts';
import { type ClientPort, type ClientPortOptions, listen } from '../../../../common/port/serve/client-port.ts';
import { StartError } from '../../../../common/runtime/role.ts';
import { eventually } from '../../../harness/eventually.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { testUnless } from '../../../harness/tools.ts';
import { base64, type RawConnection, rawConnection, startServer } from '../gateway/gateway-server.ts';

const withKoffi = testUnless((await loadCLibrary()) === undefined ? 'needs Linux' : undefined);

interface Accepted {
  readonly side: 'http' | 'http2';
  readonly socket: Duplex;
  bytes: string;
}

/** A port whose two sides only record what they receive. */
async function openPort(t: ExecutionContext, options: Partial<ClientPortOptions> = {}) {
  const accepted: Accepted[] = [];
  const side = (name: 'http' | 'http2') => ({
    accept(socket: Duplex, alreadyRead?: Buffer) {
      const entry: Accepted = { side: name, socket, bytes: alreadyRead?.toString('latin1') ?? '' };
      socket.on('data', (chunk: Buffer) => {
        entry.bytes += chunk.toString('latin1');
      });
      accepted.push(entry);
      return { activity: 'serving' as const, close: () => socket.destroy() };
    },
    close: () => Promise.resolve(),
  });
  const clock = new SimulatedClock();
  const port: ClientPort = await listen({
    host: '127.0.0.1',
    port: 0,
    http2: side('http2'),
    http: side('http'),
    clock,
    log: silentLogger,
    option: '--listen-client-urls',
    ...options,
  });
  t.teardown(async () => {
    await port.close();
    for (const { socket } of accepted) socket.destroy();
  });
  return { port, accepted, clock };
}

test('the HTTP/2 preface goes to the gRPC side, everything else to HTTP, with all bytes', async (t) => {
  const { port, accepted } = await openPort(t);
  const cases: [bytes: string, side: 'http' | 'http2'][] = [
    ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nframes', 'http2'],
    ['POST /v3/kv/put HTTP/1.1\r\n', 'http'],
    ['PROPFIND / HTTP/1.1\r\n', 'http'],
    ['PRIME', 'http'],
    ['\0\0garbage', 'http'],
  ];
  for (const [index, [bytes, side]] of cases.entries()) {
    const connection = await rawConnection(t, port.address.port);
    connection.send(bytes);
    await eventually(`${bytes} to arrive`, () => accepted[index]?.bytes === bytes);
    t.is(accepted[index]?.side, side, bytes);
  }
});

test('single bytes are kept until they identify the protocol', async (t) => {
  const { port, accepted } = await openPort(t);
  for (const text of ['PRI * HTTP/2.0', 'PROPFIND /', 'GET /']) {
    const before = accepted.length;
    const connection = await rawConnection(t, port.address.port);
    connection.socket.setNoDelay(true);
    for (const character of text) {
      connection.send(character);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await eventually(`${text} to arrive`, () => accepted[before]?.bytes === text);
    t.is(accepted[before]?.side, text.startsWith('PRI ') ? 'http2' : 'http');
  }
});

test('a connection whose protocol is not known within a minute is closed', async (t) => {
  const { port, clock } = await openPort(t);
  const silent = await rawConnection(t, port.address.port);
  const slow = await rawConnection(t, port.address.port);
  slow.send('P');
  await eventually('both to be accepted', () => port.connections === 2);
  clock.advance(59_999);
  t.false(silent.closed() || slow.closed());
  clock.advance(1);
  await eventually('both to be closed', () => silent.closed() && slow.closed());
  await eventually('the count', () => port.connections === 0);
});

test('a port can wait longer for the first bytes', async (t) => {
  const { accepted, port, clock } = await openPort(t, { firstBytesMs: 330_000 });
  const early = await rawConnection(t, port.address.port);
  await eventually('the connection', () => port.connections === 1);
  clock.advance(329_000);
  early.send('POST');
  await eventually('its side', () => accepted.length === 1);
  t.is(accepted[0].side, 'http');
});

test('a connection that ends without sending anything is closed', async (t) => {
  const { port, clock } = await openPort(t);
  const connection = await rawConnection(t, port.address.port);
  connection.socket.end();
  await eventually('the close', () => connection.closed());
  await eventually('the count', () => port.connections === 0);
  t.is(clock.pendingTimers, 0);
});

test('a full port accepts new connections by closing silent ones', async (t) => {
  const { port, accepted } = await openPort(t, { connectionsMax: 4 });
  const served = await rawConnection(t, port.address.port);
  served.send('GET / HTTP/1.1\r\n\r\n');
  await eventually('a request', () => accepted.length === 1);
  const silent: RawConnection[] = [];
  for (let i = 0; i < 5; i++) {
    silent.push(await rawConnection(t, port.address.port));
    await eventually('it to be accepted', () => port.connections === Math.min(i + 2, 2));
  }
  await eventually('all but the newest to be closed', () => silent.slice(0, 4).every(({ closed }) => closed()));
  t.false(silent[4]!.closed() || served.closed());
});

test('a port in use is a StartError that names the address and the option', async (t) => {
  const { port } = await openPort(t);
  const error = await t.throwsAsync(openPort(t, { port: port.address.port }), { instanceOf: StartError });
  t.is(
    error.message,
    `cannot listen on 127.0.0.1:${port.address.port}: the address is in use (another server running?); choose another address with --listen-client-urls`,
  );
});

test('an address that this machine does not have is a StartError', async (t) => {
  const error = await t.throwsAsync(openPort(t, { host: '192.0.2.1' }), { instanceOf: StartError });
  t.regex(error.message, /^cannot listen on 192\.0\.2\.1:0: no interface of this machine has that address; choose/);
});

test('when one of several ports cannot be opened, none is', async (t) => {
  const { port } = await openPort(t);
  const free = await openPort(t);
  await free.port.close();
  const addresses = [free.port.address, port.address];
  const error = await t.throwsAsync(startServer(t, { listen: addresses }), { instanceOf: StartError });
  t.regex(error.message, /the address is in use/);
  await t.notThrowsAsync(openPort(t, { port: free.port.address.port }));
});

test('closing finishes current requests, ends idle connections and accepts no new ones', async (t) => {
  const server = await startServer(t);
  const idle = await rawConnection(t, server.port);
  idle.send('GET /health HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('the first answer', () => idle.received().includes('"true"'));
  const silent = await rawConnection(t, server.port);
  const busy = await rawConnection(t, server.port);
  const body = `{"key":"${base64('wait')}"}`;
  busy.send(`POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await eventually('the call', () => server.service.waiting === 1);

  let closed = false;
  const closing = server.served.close(10_000).then(() => {
    closed = true;
  });
  await eventually('the idle ones to be closed', () => idle.closed() && silent.closed());
  await t.throwsAsync(rawConnection(t, server.port), { code: 'ECONNREFUSED' });
  t.false(closed);
  t.is(busy.received(), '');
  server.service.release();
  await closing;
  await eventually('the busy one to be closed', () => busy.closed());
  t.regex(busy.received(), /^HTTP\/1\.1 200 OK[\s\S]*Connection: close[\s\S]*"revision"/);
});

test('requests that are still running at the end of the grace period are cancelled', async (t) => {
  const server = await startServer(t);
  const busy = await rawConnection(t, server.port);
  const body = `{"key":"${base64('wait')}"}`;
  busy.send(`POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await eventually('the call', () => server.service.waiting === 1);
  await server.served.close(20);
  await eventually('the close', () => busy.closed());
  t.is(busy.received(), '');
  t.is(server.service.cancelled, 1);
});

test('a connection without a first request is closed after a minute, an idle one after five and a half', async (t) => {
  const clock = new SimulatedClock();
  const server = await startServer(t, { clock });
  const slow = await rawConnection(t, server.port);
  slow.send('GET /version HTT');
  const idle = await rawConnection(t, server.port);
  idle.send('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('the answer', () => idle.received().includes('etcdserver'));
  await eventually('both connections', () => server.served.connections === 2);
  clock.advance(60_000);
  await eventually('the slow one to be closed', () => slow.closed());
  clock.advance(230_000);
  idle.send('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('the second answer', () => idle.received().split('etcdserver').length === 3);
  clock.advance(320_000);
  t.false(idle.closed());
  clock.advance(10_000);
  await eventually('the idle one to be closed', () => idle.closed());
});

test('slowly arriving request headers do not get more time, even after an earlier request', async (t) => {
  const clock = new SimulatedClock();
  const server = await startServer(t, { clock });
  const fresh = await rawConnection(t, server.port);
  const kept = await rawConnection(t, server.port);
  kept.send('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  await eventually('the answer', () => kept.received().includes('etcdserver'));
  for (const connection of [fresh, kept]) connection.send('GET /version HTTP/1.1\r\n');
  await eventually('both connections', () => server.served.connections === 2);
  const trickle = async (sweeps: number): Promise<void> => {
    for (let sweep = 0; sweep < sweeps; sweep++) {
      for (const connection of [fresh, kept]) connection.send(`X-${sweep}: y\r\n`);
      await new Promise(setImmediate);
      clock.advance(10_000);
    }
  };
  await trickle(6);
  await eventually('the fresh one to be closed', () => fresh.closed());
  await trickle(26);
  t.false(kept.closed());
  await trickle(1);
  await eventually('the kept one to be closed', () => kept.closed());
});

/** This process is blocked meanwhile, so all wait in the kernel's queue. */
function connectAtOnce({ address }: ClientPort, count: number): void {
  const client = `const socket = net.connect(${address.port}, '127.0.0.1').end('PRI * ', () => socket.unref())`;
  execFileSync(process.execPath, ['-e', `for (let i = 0; i < ${count}; i++) { ${client} }`]);
}

withKoffi(
  'a burst of clients gets in within a few turns of the event loop, and only a real wait is reported',
  async (t) => {
    const waitsMs = [];
    const { port, accepted, clock } = await openPort(t, {
      acceptsPerTurnMax: 8,
      onInputWait: (ms) => waitsMs.push(ms),
    });
    clock.atTurnEnd = (callback) => void setImmediate(callback);
    const longestWaitOf = async (clients) => {
      connectAtOnce(port, clients);
      for (let turn = 0; turn < 20; turn++) {
        await nextTurn();
        clock.pause(100);
      }
      return Math.max(...waitsMs.splice(0));
    };
    t.deepEqual([await longestWaitOf(100), await longestWaitOf(8), await longestWaitOf(8)], [1_100, 0, 0]);
    t.is(accepted.length, 116);
  },
);
