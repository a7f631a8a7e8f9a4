// Checks that every requirement of rfc-requirements.ts has the proof that it names. Also contains
// the proofs that need more than one response to some frames.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readMetadata, writeMetadata } from '../../../../common/wire/grpc/metadata.ts';
import { errorResponse, errorTrailers, okTrailers, responseHead } from '../../../../common/wire/grpc/status-fields.ts';
import { ErrorCode } from '../../../../common/wire/http2/error-code.ts';
import {
  encodeFrame,
  Flag,
  FrameType,
  readUint32,
  Setting,
  windowDefault,
  windowMax,
} from '../../../../common/wire/http2/frame.ts';
import { parseResponse, validTrailers } from '../../../../common/wire/http2/header-rules.ts';
import { HpackDecoder } from '../../../../common/wire/http2/hpack-decoder.ts';
import { encodeStateless } from '../../../../common/wire/http2/hpack-encoder.ts';
import {
  block,
  brief,
  data,
  END_HEADERS,
  END_STREAM,
  HandPeer,
  headers,
  ping,
  requestFields,
  reset,
  settings,
  windowUpdate,
} from './hand-peer.ts';
import { PlayedPeer, responseFields } from './played-peer.ts';
import { type Requirement, rfc7541, rfc9113 } from './rfc-requirements.ts';
import { rfc9113Cases } from './rfc9113-cases.ts';

// The list.

function testExists(name: string): boolean {
  const colon = name.indexOf(': ');
  const source = readFileSync(join(import.meta.dirname, `${name.slice(0, colon)}.test.ts`), 'utf8');
  return source.includes(`test('${name.slice(colon + 2)}'`);
}

function missing([id, , proof]: Requirement): string[] {
  const wanting: string[] = [];
  if ('cases' in proof) {
    for (const role of proof.cases) {
      if (!rfc9113Cases.some((each) => each.role === role && each.rules.includes(id)))
        wanting.push(`a case for the ${role}`);
    }
  }
  if ('tests' in proof)
    wanting.push(...proof.tests.filter((name) => !testExists(name)).map((name) => `the test “${name}”`));
  return wanting.map((each) => `${id}: ${each}`);
}

test('every requirement of RFC 9113 and RFC 7541 has its proof', (t) => {
  t.deepEqual([...rfc9113, ...rfc7541].flatMap(missing), []);
});

test('every case is one of a requirement', (t) => {
  const known = new Set(rfc9113.map(([id]) => id));
  t.is(known.size, rfc9113.length, 'identifiers are unique');
  t.deepEqual(
    rfc9113Cases.flatMap(({ rules }) => rules).filter((id) => !known.has(id)),
    [],
  );
});

// Settings.

test('our own SETTINGS shrink nothing, allow no pushes and leave the header table as it is', (t) => {
  for (const role of ['server', 'client'] as const) {
    const [frame] = new HandPeer(role).take();
    const { payload } = frame!;
    const announced = new Map<number, number>();
    for (let at = 0; at < payload.length; at += 6) announced.set(payload.readUInt16BE(at), readUint32(payload, at + 2));
    t.is(announced.get(Setting.ENABLE_PUSH), role === 'client' ? 0 : undefined);
    t.false(announced.has(Setting.HEADER_TABLE_SIZE));
    t.false(announced.has(Setting.MAX_FRAME_SIZE));
    const window = announced.get(Setting.INITIAL_WINDOW_SIZE)!;
    t.true(window >= windowDefault && window <= windowMax);
  }
});

test('if a frame has a setting twice, the last value counts', (t) => {
  const { peer, recorded } = new PlayedPeer('server', 'open');
  peer.send(settings([Setting.INITIAL_WINDOW_SIZE, 10], [Setting.INITIAL_WINDOW_SIZE, 20]));
  t.is(recorded?.stream.sendWindow, 20);
});

test('a client’s streams, too, follow SETTINGS_INITIAL_WINDOW_SIZE', (t) => {
  const played = new PlayedPeer('client', 'open');
  const { peer } = played;
  peer.send(settings([Setting.INITIAL_WINDOW_SIZE, 10]));
  const second = played.open(false);
  peer.take();
  for (const { stream } of [played.recorded!, second]) stream.sendData(Buffer.alloc(20), false);
  t.deepEqual(
    peer.take().map(({ payload }) => payload.length),
    [10, 10],
  );
});

test('a client whose server shrinks its header table begins its next block with the new size', (t) => {
  const played = new PlayedPeer('client', 'fresh');
  const { peer } = played;
  played.open(false);
  peer.take();
  peer.send(settings([Setting.HEADER_TABLE_SIZE, 0], [Setting.HEADER_TABLE_SIZE, 40]));
  played.open(false);
  const [acknowledgement, request] = peer.take();
  t.is(acknowledgement?.type, FrameType.SETTINGS);
  t.deepEqual(request?.payload.subarray(0, 3), Buffer.of(0x20, 0x3f, 9));
});

// Streams.

test('a client’s streams have odd identifiers, each larger than the one before', (t) => {
  const played = new PlayedPeer('client', 'fresh');
  t.deepEqual(
    [played.recorded!, played.open(true), played.open(false)].map(({ stream }) => stream.id),
    [1, 3, 5],
  );
});

test('nothing is sent on a stream that has ended, whichever side ended it', (t) => {
  for (const role of ['server', 'client'] as const) {
    for (const begin of ['ended', 'reset by peer', 'reset by us'] as const) {
      const { peer, recorded } = new PlayedPeer(role, begin);
      const { stream } = recorded!;
      stream.sendHeaders(block(responseFields), false);
      stream.sendData(Buffer.from('x'), true);
      stream.sendTrailers(block([['a', 'b']]));
      t.is(stream.reserveData(1, true), -1);
      stream.reset(ErrorCode.CANCEL);
      stream.pause();
      stream.resume();
      t.deepEqual(peer.take(), [], `${role}, ${begin}`);
    }
  }
});

test('responses to thousands of simultaneously cancelled calls do no harm', (t) => {
  const played = new PlayedPeer('client', 'fresh');
  const { peer } = played;
  const calls = Array.from({ length: 5000 }, () => played.open(true));
  peer.take();
  for (const { stream } of calls) stream.reset(ErrorCode.CANCEL);
  peer.take();
  for (const { stream } of calls) peer.send(headers(stream.id, responseFields), data(stream.id, 'x'), reset(stream.id));
  t.deepEqual(peer.take(), []);
  t.true(played.works());
});

test('a response stays a response when the server then resets the stream with NO_ERROR', (t) => {
  const { peer, recorded } = new PlayedPeer('client', 'open');
  peer.send(data(1, 'all', END_STREAM), reset(1, ErrorCode.NO_ERROR));
  t.is(recorded?.responses.length, 1);
  t.is(recorded?.body, 'all');
  t.true(recorded?.ended);
  t.deepEqual(peer.take(), []);
});

test('host is the authority of a request that names no other', (t) => {
  const { peer } = new PlayedPeer('server', 'fresh');
  const withoutAuthority = requestFields.filter(([name]) => name !== ':authority');
  peer.send(headers(1, [...requestFields, ['host', 'b']]), headers(3, [...withoutAuthority, ['host', 'b']]));
  t.deepEqual(
    peer.requests.map(({ head }) => head?.authority),
    ['localhost', 'b'],
  );
});

// Going away.

test('a GOAWAY names the last stream that was passed on', (t) => {
  const peer = HandPeer.connected('server', { concurrentStreamsMax: 2 });
  // The third is refused, the fourth is malformed, and the last frame is an error.
  peer.send(headers(1), headers(3), headers(5), reset(1), headers(7, [['a', 'b']]), data(0, 'x'));
  const last = peer.take().at(-1)!;
  t.is(last.type, FrameType.GOAWAY);
  t.is(readUint32(last.payload, 0), 3);
});

test('frames of streams beyond our GOAWAY still count for the connection', (t) => {
  const { peer } = new PlayedPeer('server', 'open');
  peer.connection.drain();
  const pinged = peer.take().find(({ type }) => type === FrameType.PING)!;
  peer.send(ping(pinged.payload.toString(), Flag.ACK));
  peer.take();
  const adding = Buffer.concat([block(requestFields), Buffer.from('4001610162', 'hex')]);
  peer.send(encodeFrame(FrameType.HEADERS, END_HEADERS, 3, adding));
  peer.send(...new Array(513).fill(data(3, Buffer.alloc(16_384))));
  t.deepEqual(brief(peer.take()), [`WINDOW_UPDATE 0 ${8 << 20}`]);
  // The entry of a block that was not processed is in the table all the same.
  peer.send(encodeFrame(FrameType.HEADERS, END_HEADERS | END_STREAM, 1, Buffer.of(0xbe)));
  t.is(peer.requests[0]?.trailerFields?.[0]?.name, 'a');
  t.is(peer.requests.length, 1);
});

// Flow control.

test('frames outside flow control are taken when all windows are used up', (t) => {
  const peer = HandPeer.connected('server', { streamWindow: 65_535, connectionWindow: 65_535 });
  peer.send(headers(1));
  peer.requests[0]!.stream.pause();
  peer.send(...new Array(4).fill(data(1, Buffer.alloc(8192))), ping(), headers(3), settings(), windowUpdate(1, 1));
  peer.send(headers(1, [['a', 'b']], END_STREAM));
  t.deepEqual(brief(peer.take()), ['WINDOW_UPDATE 0 32768', 'PING ACK', 'SETTINGS ACK']);
  t.true(peer.requests[0]?.ended);
  t.is(peer.requests.length, 2);
});

test('DATA that are ignored or refused still count for the connection window', (t) => {
  const limits = { streamWindow: 65_535, connectionWindow: 65_535 };
  const piece = Buffer.alloc(16_384);
  for (const begin of ['half-closed', 'ended', 'reset by us', 'reset by peer'] as const) {
    for (const role of ['server', 'client'] as const) {
      const { peer } = new PlayedPeer(role, begin, limits);
      peer.send(data(1, piece), data(1, piece));
      t.is(brief(peer.take()).filter((each) => each === 'WINDOW_UPDATE 0 32768').length, 1, `${role}, ${begin}`);
    }
  }
});

// What we send.

function decoded(bytes: Buffer): ReturnType<HpackDecoder['decode']> {
  return new HpackDecoder({ headerListBytesMax: 1 << 20 }).decode(bytes, 0, bytes.length);
}

test('what gRPC answers is well-formed by our own rules', (t) => {
  for (const answer of [responseHead, errorResponse(5, 'no such\nkey\0 '), errorResponse(3, '', 415)]) {
    t.not(parseResponse(decoded(answer)), undefined);
  }
  for (const trailers of [okTrailers, errorTrailers(13, ' é\r\n')]) t.true(validTrailers(decoded(trailers)));
});

test('metadata is sent never indexed, as it may have come', (t) => {
  const metadata = new Map([
    ['token', 'secret'],
    ['hasleader', 'true'],
  ]);
  const fields = decoded(encodeStateless(writeMetadata(metadata)));
  t.true(fields.every(({ sensitive }) => sensitive));
  t.deepEqual(readMetadata(fields), metadata);
});
