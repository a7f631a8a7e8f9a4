// One attack for each limit in limits.ts. Each test also shows that input just below the limit is
// served.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import { ErrorCode } from '../../../../common/wire/http2/error-code.ts';
import { encodeFrame, Flag, FrameType, Setting } from '../../../../common/wire/http2/frame.ts';
import { RepeatedFields } from '../../../../common/wire/http2/hpack-encoder.ts';
import { pingWithoutStreamsMs } from '../../../../common/wire/http2/limits.ts';
import {
  block,
  brief,
  data,
  END_HEADERS,
  END_STREAM,
  goaway,
  HandPeer,
  headers,
  ping,
  RecordedStream,
  requestFields,
  reset,
  settings,
  windowUpdate,
} from './hand-peer.ts';
import { PlayedPeer, responseFields } from './played-peer.ts';

const calm = `GOAWAY ${ErrorCode.ENHANCE_YOUR_CALM}`;
const nothing = Buffer.alloc(0);

test('concurrentStreamsMax: a client that never ends its requests has a limited number of them', (t) => {
  const peer = HandPeer.connected('server', { concurrentStreamsMax: 100, streamErrors: { burst: 500, perSecond: 0 } });
  for (let index = 0; index < 500; index++) peer.send(headers(1 + 2 * index), data(1 + 2 * index, 'x'));
  t.is(peer.connection.streams.size, 100);
  t.is(peer.requests.length, 100);
});

test('concurrentStreamsMax: a stream above the limit is refused, and the others continue', (t) => {
  const peer = HandPeer.connected('server', { concurrentStreamsMax: 2 });
  peer.send(headers(1), headers(3), headers(5));
  t.deepEqual(brief(peer.take()), [`RST_STREAM 5 ${ErrorCode.REFUSED_STREAM}`]);
  t.is(peer.connection.streams.size, 2);
  peer.send(reset(1), headers(7));
  t.is(peer.requests.at(-1)?.stream.id, 7);
});

test('headerListBytesMax: a larger request is answered with 431 and not passed on', (t) => {
  const peer = HandPeer.connected('server', { headerListBytesMax: 400 });
  const large: [string, string][] = [...requestFields, ['a', 'x'.repeat(400)]];
  peer.send(headers(1, large, END_STREAM), headers(3, large), headers(5, requestFields, END_STREAM));
  const frames = peer.take();
  t.deepEqual(brief(frames), ['HEADERS 1 END', 'HEADERS 3 END', `RST_STREAM 3 ${ErrorCode.NO_ERROR}`]);
  t.deepEqual(peer.fields(frames[0]!), [[':status', '431']]);
  t.deepEqual(
    peer.requests.map(({ stream }) => stream.id),
    [5],
  );
});

test('headerListBytesMax: larger trailers, or a larger answer to our client, end their stream', (t) => {
  const large: [string, string][] = [['a', 'x'.repeat(400)]];
  for (const [role, begin, frame] of [
    ['server', 'open', headers(1, large, END_STREAM)],
    ['client', 'open', headers(1, large, END_STREAM)],
    ['client', 'fresh', headers(1, [...responseFields, ...large])],
  ] as const) {
    const played = new PlayedPeer(role, begin, { headerListBytesMax: 400 });
    const before = played.recorded?.responses.length;
    played.peer.send(frame);
    t.deepEqual(brief(played.peer.take()), [`RST_STREAM 1 ${ErrorCode.ENHANCE_YOUR_CALM}`]);
    t.is(played.recorded?.cause?.code, ErrorCode.ENHANCE_YOUR_CALM);
    t.false(played.recorded?.ended);
    t.is(played.recorded?.responses.length, before);
    t.true(played.works());
  }
});

test('headerListBytesMax: a header bomb of references to one large entry costs its compressed size', (t) => {
  const peer = HandPeer.connected();
  // One literal of 4000 bytes enters the table, followed by 16,000 references: 64 MB if all of them
  // were expanded.
  const literal = Buffer.concat([Buffer.from([0x40, 1, 0x61, 0x7f, 0xa1, 0x1e]), Buffer.alloc(4000, 0x62)]);
  const bomb = Buffer.concat([literal, Buffer.alloc(12_000, 0xbe)]);
  peer.send(encodeFrame(FrameType.HEADERS, END_HEADERS | END_STREAM, 1, bomb));
  t.deepEqual(brief(peer.take()), ['HEADERS 1 END']);
  t.is(peer.requests.length, 0);
});

test('headerListBytesMax: fields without names and values count, too (CVE-2019-9516)', (t) => {
  const peer = HandPeer.connected();
  // 4096 empty literals of three bytes: 128 KiB by the rules of RFC 7541 section 4.1.
  const empty = Buffer.concat(new Array(4096).fill(Buffer.of(0, 0, 0)));
  peer.send(encodeFrame(FrameType.HEADERS, END_HEADERS | END_STREAM, 1, empty));
  t.deepEqual(peer.fields(peer.take()[0]!), [[':status', '431']]);
});

test('headerBlockBytesMax: a block that never ends is cut off', (t) => {
  const peer = HandPeer.connected('server', { headerBlockBytesMax: 30_000, continuationsMax: 1000 });
  const piece = Buffer.alloc(10_000);
  peer.send(encodeFrame(FrameType.HEADERS, 0, 1, piece), encodeFrame(FrameType.CONTINUATION, 0, 1, piece));
  t.deepEqual(peer.take(), []);
  peer.send(
    encodeFrame(FrameType.CONTINUATION, 0, 1, piece),
    encodeFrame(FrameType.CONTINUATION, 0, 1, Buffer.alloc(1)),
  );
  t.deepEqual(brief(peer.take()), [calm]);
});

test('continuationsMax: a flood of empty CONTINUATION frames ends the connection (CVE-2024-27316)', (t) => {
  const peer = HandPeer.connected('server', { continuationsMax: 4 });
  const continuation = encodeFrame(FrameType.CONTINUATION, 0, 1, nothing);
  peer.send(encodeFrame(FrameType.HEADERS, END_STREAM, 1, block(requestFields)), ...new Array(4).fill(continuation));
  t.deepEqual(peer.take(), []);
  peer.send(continuation);
  t.deepEqual(brief(peer.take()), [calm]);
});

test('resets: opening and resetting streams without end ends the connection (CVE-2023-44487)', (t) => {
  const peer = HandPeer.connected('server', { resets: { burst: 10, perSecond: 1 } });
  let id = 1;
  const openAndReset = () => {
    peer.send(headers(id), reset(id));
    id += 2;
  };
  for (let count = 0; count < 10; count++) openAndReset();
  peer.clock.advance(2000);
  openAndReset();
  openAndReset();
  t.false(peer.connection.closed);
  openAndReset();
  t.deepEqual(brief(peer.take()), [calm]);
});

test('resets: many calls cancelled at once, as when deadlines pass, are no attack', (t) => {
  const peer = HandPeer.connected();
  const calls = 20_000;
  for (let index = 0; index < calls; index++) peer.send(headers(1 + 2 * index));
  t.is(peer.connection.streams.size, calls);
  for (let index = 0; index < calls; index++) peer.send(reset(1 + 2 * index));
  t.false(peer.connection.closed);
  t.is(peer.connection.streams.size, 0);
});

test('resets: a client that cancels more calls than that resets the rest later, or not at all if they are answered', (t) => {
  const peer = HandPeer.connected('client', { resets: { burst: 2, perSecond: 1 } });
  const calls = [1, 3, 5, 7].map(() => {
    const call = new RecordedStream();
    call.stream = peer.connection.openStream(call, new RepeatedFields([]), [], true);
    return call;
  });
  peer.take();
  for (const { stream } of calls) stream.cancel();
  t.deepEqual(brief(peer.take()), ['RST_STREAM 1 8', 'RST_STREAM 3 8']);
  peer.send(headers(5, [[':status', '200']], END_STREAM));
  t.is(peer.connection.streams.size, 1);
  peer.clock.advance(1000);
  peer.send(ping('keepaliv', Flag.ACK));
  t.deepEqual(brief(peer.take()), ['RST_STREAM 7 8']);
  t.is(peer.connection.streams.size, 0);
  t.deepEqual(calls[2]!.responses, []);
});

test('streamErrors: frames that make us reset streams are limited like resets (CVE-2025-8671)', (t) => {
  const limits = { streamErrors: { burst: 5, perSecond: 1 }, streamWindow: 1000 };
  const short: [string, string][] = [...requestFields, ['content-length', '1']];
  const ended = (id: number): Buffer => headers(id, requestFields, END_STREAM);
  const provocations: [what: string, frames: (id: number) => Buffer[]][] = [
    ['a malformed request', (id) => [headers(id, [['a', 'b']])]],
    ['an increment of 0', (id) => [headers(id), windowUpdate(id, 0)]],
    ['a window above its maximum', (id) => [headers(id), windowUpdate(id, 2 ** 31 - 1)]],
    ['DATA beyond the window', (id) => [headers(id), data(id, Buffer.alloc(1001))]],
    ['DATA beyond content-length', (id) => [headers(id, short), data(id, 'abc')]],
    ['DATA after the end', (id) => [ended(id), data(id, 'x')]],
    ['trailers after the end', (id) => [ended(id), headers(id, [['a', 'b']], END_STREAM)]],
    ['malformed trailers', (id) => [headers(id), headers(id, [['a', 'b']])]],
    ['PRIORITY of a wrong size', (id) => [headers(id), encodeFrame(FrameType.PRIORITY, 0, id, Buffer.alloc(4))]],
    ['DATA after its own reset', (id) => [headers(id), reset(id), data(id, 'x')]],
  ];
  for (const [what, frames] of provocations) {
    const peer = HandPeer.connected('server', limits);
    for (let index = 0; index < 5; index++) peer.send(...frames(1 + 2 * index));
    peer.clock.advance(1000);
    peer.send(...frames(21));
    t.false(peer.connection.closed, what);
    t.is(peer.connection.streams.size, 0, what);
    peer.send(...frames(23));
    t.is(brief(peer.take()).at(-1), calm, what);
  }
});

test('streamErrors: so are streams that are refused, and requests that are too large', (t) => {
  const crowded = HandPeer.connected('server', { streamErrors: { burst: 5, perSecond: 0 }, concurrentStreamsMax: 0 });
  const narrow = HandPeer.connected('server', { streamErrors: { burst: 5, perSecond: 0 }, headerListBytesMax: 10 });
  for (const peer of [crowded, narrow]) {
    for (let index = 0; index < 5; index++) peer.send(headers(1 + 2 * index));
    t.false(peer.connection.closed);
    peer.send(headers(21));
    t.is(brief(peer.take()).at(-1), calm);
  }
});

test('controlFrames: floods of frames that carry nothing end the connection', (t) => {
  const floods = [
    encodeFrame(FrameType.SETTINGS, Flag.ACK, 0, nothing),
    encodeFrame(FrameType.PRIORITY, 0, 1, Buffer.alloc(5)),
    encodeFrame(FrameType.PRIORITY, 0, 99, Buffer.alloc(5)),
    encodeFrame(0x42, 0, 0, nothing),
    ping('12345678', Flag.ACK),
    goaway(0),
    data(1, ''),
    encodeFrame(FrameType.DATA, Flag.PADDED, 1, Buffer.of(1, 0)),
    // On a stream that we have reset.
    data(3, ''),
  ];
  for (const frame of floods) {
    const peer = HandPeer.connected('server', { controlFrames: { burst: 20, perSecond: 0 } });
    peer.send(headers(1), headers(3));
    peer.requests[1]!.stream.reset(ErrorCode.CANCEL);
    peer.send(...new Array(20).fill(frame));
    t.false(peer.connection.closed);
    peer.send(frame);
    t.is(brief(peer.take()).at(-1), calm);
  }
});

test('settings: a flood of them ends the connection (CVE-2019-9515)', (t) => {
  for (const role of ['server', 'client'] as const) {
    const peer = HandPeer.connected(role, { settings: { burst: 5, perSecond: 1 } });
    // The peer's first SETTINGS consumed one token.
    peer.send(...new Array(4).fill(settings([Setting.HEADER_TABLE_SIZE, 0], [Setting.HEADER_TABLE_SIZE, 4096])));
    peer.clock.advance(1000);
    peer.send(settings());
    t.false(peer.connection.closed);
    peer.send(settings());
    t.is(brief(peer.take()).at(-1), calm);
  }
});

test('settings: windows that grow byte by byte do not make us send forever (CVE-2019-9511)', (t) => {
  const peer = HandPeer.connected();
  peer.send(settings([Setting.INITIAL_WINDOW_SIZE, 0]), windowUpdate(0, 2 ** 30));
  for (let index = 0; index < 4096; index++) peer.send(headers(1 + 2 * index, requestFields, END_STREAM));
  for (const { stream } of peer.requests) stream.sendData(Buffer.alloc(10_000), true);
  peer.take();
  let sent = 0;
  for (let window = 1; window < 10_000 && !peer.connection.closed; window++) {
    peer.send(settings([Setting.INITIAL_WINDOW_SIZE, window]));
    sent += peer.take().length;
  }
  t.true(peer.connection.closed);
  t.true(sent <= 100 * 4097, `${sent} frames`);
});

test('settings: one frame may hold thousands of values and is answered once', (t) => {
  const flips = Array.from({ length: 2700 }, (_, index): [number, number] => [1 + (index % 2) * 3, (index % 4) * 1000]);
  for (const role of ['server', 'client'] as const) {
    const { peer, recorded } = new PlayedPeer(role, 'open');
    peer.send(settings(...flips));
    t.deepEqual(brief(peer.take()), ['SETTINGS ACK']);
    t.is(recorded?.stream.sendWindow, 3000);
  }
});

test('pings: too many in a short time end the connection with the message that gRPC clients expect', (t) => {
  const peer = HandPeer.connected('server', { pingIntervalMinMs: 5000, pingStrikesMax: 2 });
  peer.send(headers(1), ping());
  peer.send(ping(), ping());
  t.deepEqual(brief(peer.take()), ['PING ACK', 'PING ACK', 'PING ACK']);
  peer.send(ping());
  const [last] = peer.take();
  t.deepEqual(brief([last!]), [calm]);
  t.is(last!.payload.toString('latin1', 8), 'too_many_pings');
});

test('pings: at the minimum interval, or between responses, they may continue forever', (t) => {
  const peer = HandPeer.connected('server', { pingIntervalMinMs: 5000, pingStrikesMax: 0 });
  peer.send(headers(1));
  for (let count = 0; count < 20; count++) {
    peer.clock.advance(5000);
    peer.send(ping());
  }
  for (let count = 0; count < 20; count++) {
    peer.requests[0]!.stream.sendHeaders(block([[':status', '103']]), false);
    peer.send(ping());
  }
  t.false(peer.connection.closed);
});

test('pings: without streams, the interval is two hours if that is configured', (t) => {
  const peer = HandPeer.connected('server', { pingStrikesMax: 0, pingWithoutStreams: false });
  peer.send(ping());
  peer.clock.advance(pingWithoutStreamsMs);
  peer.send(ping());
  t.false(peer.connection.closed);
  peer.clock.advance(60_000);
  peer.send(ping());
  t.true(peer.connection.closed);
});

test('unsentBytesMax: the streams of a peer that requests much and reads nothing are reset', (t) => {
  const peer = HandPeer.connected('server', { unsentBytesMax: 1 << 20 });
  peer.send(
    headers(1, requestFields, END_STREAM),
    headers(3, requestFields, END_STREAM),
    headers(5, requestFields, END_STREAM),
  );
  const [first, second, third] = peer.requests;
  first!.stream.sendData(Buffer.alloc(1 << 20), true);
  second!.stream.sendData(Buffer.alloc(1 << 20), true);
  third!.stream.sendData(Buffer.alloc(1), true);
  t.is(third?.cause?.code, ErrorCode.ENHANCE_YOUR_CALM);
  t.is(second?.cause, undefined);
  t.is(peer.connection.sender.queuedBytes, 2 << 20);
});

test('controlBytesMax: answers to pings do not pile up for a peer that does not read (CVE-2019-9512)', (t) => {
  const peer = HandPeer.connected('server', { controlBytesMax: 10_000, pingIntervalMinMs: 0 });
  peer.connection.sender.socketBlocked = true;
  let pings = 0;
  while (!peer.connection.sender.flooded && pings < 100_000) {
    peer.send(ping());
    pings++;
  }
  // The output may have had 256 KiB waiting anyway.
  t.true(pings < (10_000 + 256 * 1024) / 17 + 2);
});

// What an attack leaves in memory while it stays below every limit.

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function bytesInUse(): number {
  collectGarbage();
  // V8 frees array buffers in the background. The next collection waits until that is done.
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test.serial('frames that never cause an error do not leak memory', (t) => {
  const rounds = 30_000;
  const bytesMax = 2 * 1024 * 1024;
  const name = (index: number): string => `x-${index}`;
  const adding = (index: number): Buffer =>
    Buffer.concat([
      block(requestFields),
      Buffer.of(0x40, name(index).length),
      Buffer.from(name(index)),
      Buffer.of(1, 0x61),
    ]);
  const floods: [what: string, frames: (id: number, round: number) => Buffer[]][] = [
    ['requests that are reset', (id) => [headers(id), reset(id)]],
    ['requests that we reset', (id) => [headers(id, [['a', 'b']])]],
    ['DATA on streams that we have reset', (id) => [headers(id, [['a', 'b']]), data(id, 'late')]],
    [
      'fields that are new each time',
      (id, round) => [encodeFrame(FrameType.HEADERS, END_HEADERS, id, adding(round)), reset(id)],
    ],
    ['trailers', (id) => [headers(id), headers(id, [['a', 'b']], END_STREAM), reset(id)]],
    ['windows of one byte', (id) => [headers(id), windowUpdate(id, 1), windowUpdate(0, 1), reset(id)]],
    ['PRIORITY of idle streams', (id) => [encodeFrame(FrameType.PRIORITY, 0, id + 2 ** 20, Buffer.alloc(5))]],
    ['SETTINGS with another table and window', (_, round) => [settings([1, (round % 2) * 4096], [4, round])]],
    ['unknown settings', (_, round) => [settings([100 + (round % 60_000), round])]],
    ['PING', () => [ping()]],
    ['GOAWAY', () => [goaway(0, 0, 'x'.repeat(100))]],
    ['unknown frames', (id) => [encodeFrame(0x77, 0, id, Buffer.alloc(100))]],
  ];
  for (const [what, frames] of floods) {
    const peer = HandPeer.connected('server', { pingIntervalMinMs: 0 });
    // Keeps the connection open.
    peer.send(headers(1));
    let before = 0;
    for (let round = 0; round < rounds; round++) {
      // Tables and other one-time allocations are complete after the first tenth.
      if (round === rounds / 10) before = bytesInUse();
      peer.clock.advance(100);
      peer.send(...frames(3 + 2 * round, round));
      peer.connection.sender.takeOutput();
      peer.requests.length = 0;
      peer.log.length = 0;
    }
    t.is(peer.cause, undefined, what);
    t.is(peer.connection.streams.size, 1, what);
    const grown = bytesInUse() - before;
    t.true(grown < bytesMax, `${what}: ${grown} bytes`);
  }
});

test.serial('incomplete frames and header blocks take only the memory of what has arrived, up to their limits', (t) => {
  const connections = 300;
  const attack = (pieces: Buffer[]): number => {
    const before = bytesInUse();
    const peers = Array.from({ length: connections }, () => {
      const peer = HandPeer.connected();
      for (const piece of pieces) peer.send(piece);
      return peer;
    });
    const bytes = (bytesInUse() - before) / connections;
    t.true(peers.every(({ connection }) => !connection.closed));
    return bytes;
  };
  const idle = attack([]);
  const frame = encodeFrame(FrameType.DATA, 0, 1, Buffer.alloc(16_384));
  const announced = attack([frame.subarray(0, 9)]) - idle;
  t.true(announced < 40_000, `a frame that is announced: ${announced} bytes`);
  const bytewise = attack(Array.from({ length: 4000 }, (_, at) => frame.subarray(at, at + 1))) - idle;
  // A small buffer keeps its whole pool alive, whose size depends on the version of Node.js.
  t.true(bytewise < 32_000 + Buffer.poolSize, `a frame that comes byte by byte: ${bytewise} bytes`);
  const block = [
    encodeFrame(FrameType.HEADERS, 0, 1, Buffer.alloc(4096, 0x82)),
    ...new Array(15).fill(encodeFrame(FrameType.CONTINUATION, 0, 1, Buffer.alloc(4096, 0x82))),
  ];
  const unfinished = attack(block) - idle;
  t.true(unfinished < 150_000, `a block of 64 KiB without an end: ${unfinished} bytes`);
});
