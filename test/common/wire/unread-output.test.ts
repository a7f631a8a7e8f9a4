// Peers that do not read: a connection with waiting output is closed after a minute, one without is
// left alone.

import { Duplex } from 'node:stream';
import test from 'ava';
import type { Outbound } from '../../../common/wire/api/call.ts';
import { Status } from '../../../common/wire/api/status.ts';
import { createGrpcClient } from '../../../common/wire/grpc/client.ts';
import { UnreadSockets } from '../../../common/wire/unread-output.ts';
import { eventually } from '../../harness/eventually.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { rawConnection, startServer } from '../port/gateway/gateway-server.ts';
import { call, callFields, HandClient, MemorySocket, message, settle, testServer } from './grpc/hand-client.ts';
import { chat, download, echo } from './grpc/text-codec.ts';
import { data, headers, settings, windowUpdate } from './http2/hand-peer.ts';

const windowSetting = 4;

/** Accepts written data when the test allows it. */
class SlowSocket extends Duplex {
  takeWritten: () => void = () => {};
  #takenBytes = 0;

  get bytesWritten(): number {
    return this.#takenBytes + this.writableLength;
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.takeWritten = () => {
      this.#takenBytes += chunk.length;
      done();
    };
  }
}

test('a socket whose peer reads nothing for a minute is closed, and one without pending output is not', (t) => {
  const clock = new SimulatedClock();
  const sockets = new UnreadSockets(clock);
  const [idle, reading, silent] = [new SlowSocket(), new SlowSocket(), new SlowSocket()];
  for (const socket of [idle, reading, silent]) sockets.add(socket);
  silent.write('for nobody');
  for (let i = 0; i < 12; i++) {
    reading.write('for somebody');
    clock.advance(10_000);
    reading.takeWritten();
    if (i === 5) t.false(silent.destroyed);
  }
  t.deepEqual([idle.destroyed, reading.destroyed, silent.destroyed], [false, false, true]);
  sockets.close();
  t.is(clock.pendingTimers, 0);
});

test('a gRPC stream whose client reads nothing for a minute ends with a reason; an idle one stays open', async (t) => {
  const out: Outbound<string>[] = [];
  let cancelled = 0;
  const client = new HandClient({
    Chat: (_call, outbound) => {
      out.push(outbound);
      return { message() {}, end() {}, cancel: () => cancelled++ };
    },
  });
  await client.send(settings([windowSetting, 0]), headers(1, callFields(chat.path)), headers(3, callFields(chat.path)));
  out[0]!.send('unread');
  await client.send();
  client.clock.advance(59_000);
  await client.send();
  t.false(client.answer(1).ended);
  client.clock.advance(11_000);
  await client.send();
  const { ended, trailers } = client.answer(1);
  t.true(ended);
  t.is(trailers.get('grpc-status'), String(Status.UNAVAILABLE));
  t.is(cancelled, 1);
  client.clock.advance(3_600_000);
  await client.send();
  t.false(client.answer(3).ended);
  t.is(cancelled, 1);
});

test('a client that reads a little from time to time keeps its stream', async (t) => {
  const client = new HandClient({
    Download: (_call, out) => ({ message: () => out.send('x'.repeat(1000)), end() {}, cancel() {} }),
  });
  await client.send(settings([windowSetting, 0]), headers(1, callFields(download.path)), data(1, message('go'), 1));
  for (let i = 0; i < 10; i++) {
    client.clock.advance(50_000);
    await client.send(windowUpdate(1, 10));
  }
  t.false(client.answer(1).ended);
});

test('a response that nobody reads is dropped', async (t) => {
  const client = new HandClient({ Echo: (request) => request });
  await client.send(settings([windowSetting, 0]), call(1, echo, 'unread'));
  client.clock.advance(70_000);
  await client.send();
  t.is(client.answer(1).trailers.get('grpc-status'), String(Status.UNAVAILABLE));
});

test('a snapshot over HTTP/1.1 whose client does not read is ended', async (t) => {
  const clock = new SimulatedClock();
  const server = await startServer(t, { clock });
  server.service.snapshotMessages = 400;
  const connection = await rawConnection(t, server.port);
  connection.socket.pause();
  connection.send('POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}');
  let last = -1;
  await eventually('the snapshot to come to rest', () => {
    clock.endTurn();
    const rests = server.service.snapshotSent > 0 && server.service.snapshotSent === last;
    last = server.service.snapshotSent;
    return rests;
  });
  t.is(server.service.cancelled, 0);
  clock.advance(80_000);
  await eventually('its end', () => server.service.cancelled === 1);
  t.is(server.served.connections, 0);
});

test('our own client keeps a stream whose reader pauses for more than a minute, as in a proxy', async (t) => {
  const clock = new SimulatedClock();
  let cancelled = 0;
  const server = testServer(clock, {
    Download: (_call, out) => ({ message: () => out.send('x'.repeat(1_500_000)), end() {}, cancel: () => cancelled++ }),
  });
  const client = createGrpcClient({
    connect: () => {
      const [ours, theirs] = MemorySocket.pair();
      server.accept(theirs);
      return ours;
    },
    authority: 'test',
    clock,
    keepAliveMs: 10_000,
    http2: { streamWindow: 100_000 },
  });
  const stream = client.open(download, {}, { message() {}, end() {}, cancel() {} });
  stream.pause();
  stream.send('go');
  stream.end();
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    for (let turn = 0; turn < 5; turn++) {
      await settle();
      clock.endTurn();
    }
  };
  await pass(0);
  for (let i = 0; i < 60; i++) await pass(5_000);
  t.is(cancelled, 0);
  client.close();
  await pass(0);
  t.is(cancelled, 1);
});
