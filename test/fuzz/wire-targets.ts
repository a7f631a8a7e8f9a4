// Everything that arrives on connections: HTTP/2 and gRPC from clients, frames from other members,
// DNS queries.

import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { crc32, gzipSync } from 'node:zlib';
import { AnswerError, AnswerReader } from '../../common/http/answer-reader.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import {
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { StreamHandler, UnaryHandler } from '../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { ConnectionError } from '../../common/wire/http2/error-code.ts';
import { clientPreface, encodeSettings, Setting } from '../../common/wire/http2/frame.ts';
import { HpackDecoder } from '../../common/wire/http2/hpack-decoder.ts';
import { clientLimits, serverLimits } from '../../common/wire/http2/limits.ts';
import { encode, WireError } from '../../common/wire/protobuf/codec.ts';
import { foreignAnswer } from '../../dns/recursion/foreign-answer.ts';
import { readReply, upstreamQuery } from '../../dns/recursion/upstream-query.ts';
import { FrameReader } from '../../dns/wire/frame-reader.ts';
import { decodeFrame, encodeFrame } from '../../server/peer/message-codec.ts';
import { decodeSnapshotFrame, encodeSnapshotFrame } from '../../server/peer/snapshot-codec.ts';
import { callFields, message } from '../common/wire/grpc/hand-client.ts';
import { checkBooks, fuzzConnection } from '../common/wire/http2/fuzz-connection.ts';
import {
  block,
  data,
  END_STREAM,
  goaway,
  headers,
  ping,
  requestFields,
  reset,
  settings,
  windowUpdate,
} from '../common/wire/http2/hand-peer.ts';
import { OutputCheck } from '../common/wire/http2/output-check.ts';
import { PlayedPeer, type Role, responseFields } from '../common/wire/http2/played-peer.ts';
import { buildQuery } from '../dns/harness/build-query.ts';
import { buildReply, soa } from '../dns/harness/build-reply.ts';
import { manyInstances, TestZone } from '../dns/harness/zone-view.ts';
import fc from '../harness/fast-check.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { from, peerMessage, to } from '../server/peer/peer-messages.ts';
import { type FuzzTarget, target } from './target.ts';

// ---- HTTP/2 and gRPC

const handshake = Buffer.concat([clientPreface, encodeSettings([])]);

function call(id: number, method: Method, request: Buffer, extra: [string, string][] = []): Buffer {
  return Buffer.concat([headers(id, callFields(method.path, extra)), data(id, request, END_STREAM)]);
}

function grpcCalls(): Buffer[] {
  const put = encode(PutRequest, PutRequest.create({ key: Buffer.from('k'), value: Buffer.alloc(300, 'v') }));
  const range = encode(RangeRequest, RangeRequest.create({ key: Buffer.from('k') }));
  const create = WatchCreateRequest.create({ key: Buffer.from('k') });
  const watch = message(encode(WatchRequest, WatchRequest.create({ createRequest: create })));
  return [
    call(1, methods.put, message(put)),
    call(1, methods.put, message(gzipSync(put), 1), [['grpc-encoding', 'gzip']]),
    Buffer.concat([call(1, methods.range, message(range)), call(3, methods.range, message(range))]),
    Buffer.concat([headers(1, callFields(methods.watch.path)), data(1, watch), data(1, watch, END_STREAM)]),
    call(1, methods.status, message(''), [['grpc-timeout', '100m']]),
  ];
}

/** A socket that delivers bytes when the test asks for it. */
class StillSocket extends Duplex {
  override _read(): void {}

  override _write(_chunk: Buffer, _encoding: string, done: () => void): void {
    done();
  }
}

/** Responds to each request of any call with an empty message. */
function echo(method: Method): UnaryHandler | StreamHandler {
  const answer = (): unknown => messageTypeOf(method.response).create();
  if (!method.requestStream && !method.responseStream) return answer;
  return (_call: Call, out: Outbound<unknown>): Inbound<unknown> => ({
    message: () => void out.send(answer()),
    end: () => out.end(),
    cancel: () => undefined,
  });
}

const grpcClock = new SimulatedClock();
let handlerError: unknown;
const grpcServer = createGrpcServer({
  methods: Object.values<Method>(methods),
  implement: echo,
  clock: grpcClock,
  handlerFailed: (error) => {
    handlerError = error;
  },
});

function serveGrpc(input: Buffer): void {
  const socket = new StillSocket();
  grpcServer.accept(socket);
  socket.emit('data', handshake);
  // Frames and messages may be split anywhere.
  const cut = input.length === 0 ? 0 : input[0]! % input.length;
  socket.emit('data', Buffer.from(input.subarray(0, cut)));
  grpcClock.endTurn();
  socket.emit('data', Buffer.from(input.subarray(cut)));
  grpcClock.endTurn();
  socket.destroy();
  socket.emit('close');
  grpcClock.endTurn();
  assert.equal(grpcServer.connections, 0, 'the connection is gone and still counted');
  assert.equal(grpcClock.pendingTimers, 0, 'the connection is gone and its timers are not');
  assert.equal(handlerError, undefined);
}

/** A server's responses to the calls of `frames`. */
function answers(): Buffer[] {
  const value = message(Buffer.alloc(300, 'v'));
  return [
    Buffer.concat([headers(1, responseFields), data(1, value), headers(1, [['grpc-status', '0']], END_STREAM)]),
    Buffer.concat([
      headers(3, [...responseFields, ['grpc-status', '5']], END_STREAM),
      headers(1, [[':status', '103']]),
    ]),
    Buffer.concat([settings([Setting.HEADER_TABLE_SIZE, 0], [Setting.INITIAL_WINDOW_SIZE, 9]), windowUpdate(1, 7)]),
    Buffer.concat([
      ping(),
      reset(1, 7),
      goaway(3, 0, 'bye'),
      data(3, value.subarray(0, 100)),
      data(3, value, END_STREAM),
    ]),
  ];
}

/** Frames for our server or our client, each of which has two streams open. */
const frames = (role: Role) => (input: Buffer) => {
  const played = new PlayedPeer(role, 'fresh');
  const output = new OutputCheck(played.peer, false);
  if (role === 'client') played.open(false).stream.sendData(Buffer.alloc(100_000), true);
  played.peer.onRequest = ({ stream }) => void stream.sendData(Buffer.alloc(1000), false);
  output.sent(played.peer.take());
  played.peer.send(input);
  output.sent(played.peer.take());
  checkBooks(played.peer, role === 'server' ? serverLimits : clientLimits);
};

/**
 * Decodes it twice, because repeated blocks are cached, and the second decoding sees the table
 * entries of the first.
 */
function hpack(input: Buffer): void {
  const decoder = new HpackDecoder({ headerListBytesMax: 4_096 });
  for (let time = 0; time < 2; time++) {
    const fields = decoder.decode(input, 0, input.length);
    assert.ok(fields.reduce((sum, { name, value }) => sum + name.length + value.length, 0) <= 4_096);
  }
}

// ---- between members

/** With the correct checksum, so that the rest is read. */
function sealed(input: Buffer): Buffer {
  const frame = Buffer.concat([Buffer.alloc(4), input]);
  frame.writeUInt32BE(crc32(input), 0);
  return frame;
}

const peerFrames = async (): Promise<Buffer[]> =>
  (await fc.sample(fc.array(peerMessage, { minLength: 1, maxLength: 3 }), { numRuns: 200, seed: 1 })).map(encodeFrame);

function readPeerFrame(frame: Buffer): void {
  decodeFrame(frame, from, to, () => undefined);
}

const position = { index: 10, term: 2 };
const snapshotFrames = (): Buffer[] => [
  encodeSnapshotFrame({
    kind: 'header',
    header: { term: 3, position, voters: [1n, 2n], learners: [3n], rowsEstimate: 9, details: Buffer.from('details') },
  }),
  encodeSnapshotFrame({
    kind: 'rows',
    rows: [
      { key: Buffer.from('a'), value: Buffer.alloc(200, 'v') },
      { key: Buffer.from('b'), value: Buffer.alloc(0) },
    ],
  }),
  encodeSnapshotFrame({ kind: 'end', totals: { rows: 2, bytes: 202 }, checksum: 7 }),
  encodeSnapshotFrame({ kind: 'progress', totals: { rows: 2, bytes: 202 } }),
];

const unsealed = (make: () => Buffer[] | Promise<Buffer[]>) => async (): Promise<Buffer[]> =>
  (await make()).map((frame) => frame.subarray(4));

// ---- DNS

const queries = (): Buffer[] => [
  buildQuery('web.service.rollcall.internal'),
  buildQuery('_web._tcp.service.rollcall.internal', { type: 'SRV', edns: {} }),
  buildQuery('rollcall.internal', { type: 'SOA', edns: { udpOctets: 512, dnssecOk: true, data: Buffer.alloc(12) } }),
  buildQuery('WEB-1.web.service.ROLLCALL.internal', { type: 'AAAA', recursionDesired: true }),
];

const zone = new TestZone({ registry: manyInstances('web', 40), cacheBounds: { entriesMax: 50, octetsMax: 100_000 } });

function answerQuery(input: Buffer): void {
  for (const transport of ['udp', 'tcp'] as const) {
    const answer = zone.respond(input, { transport, address: '192.0.2.1' });
    if (answer === undefined) continue;
    assert.equal(answer.readUInt16BE(0), input.readUInt16BE(0), 'another id than the query has');
    assert.ok(answer.length <= (transport === 'udp' ? 1_232 : 65_535), `${answer.length} octets`);
  }
}

function readDnsStream(input: Buffer): void {
  const reader = new FrameReader();
  let octets = 0;
  const count = (each: Buffer): boolean => {
    octets += each.length;
    return true;
  };
  for (let at = 0; at < input.length; at += 7) reader.push(input.subarray(at, at + 7), count);
  assert.ok(octets <= input.length);
}

const asked = buildQuery('www.example.com', { recursionDesired: true });
const foreignQuestion = { octets: asked.subarray(12), type: 1, dnssecOk: false, checkingDisabled: false };
const forwarded = upstreamQuery(0x1234, foreignQuestion, true);

const dnsReplies = (): Buffer[] => [
  buildReply(forwarded, { answer: [['www.example.com', 'A', 60, Buffer.of(192, 0, 2, 1)]] }),
  buildReply(forwarded, { rcode: 3, authority: [['example.com', 'SOA', 60, soa(60)]] }),
  buildReply(forwarded, { additional: [['', 'OPT', 0, Buffer.alloc(0)]], isTruncated: true }),
];

function passOnReply(input: Buffer): void {
  const reply = readReply(input, forwarded, foreignQuestion);
  if (reply === undefined) return;
  assert.ok(reply.ttlSeconds >= 0 && reply.ttlSeconds <= 86_400, `a TTL of ${reply.ttlSeconds}`);
  for (const octetsMax of [60, 512]) {
    const opts = { opt: Buffer.alloc(11), staleOpt: Buffer.alloc(17) };
    const asker = { start: asked, ...opts, dnssecOk: false, octetsMax, mayTruncate: true };
    const response = foreignAnswer(reply, asker, { ageSeconds: 30, isStale: octetsMax === 60 });
    assert.ok(response.length <= octetsMax, `${response.length} octets`);
  }
}

const dnsStreams = (): Buffer[] =>
  queries().map((query) => Buffer.concat([Buffer.of(query.length >> 8, query.length & 0xff), query, query]));

// ---- HTTP checks

function checkAnswers(): Buffer[] {
  return [
    'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 302 Found\r\nLocation: /a\r\nContent-Length: 2\r\n\r\nup',
    'HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2\r\nup\r\n0\r\n\r\n',
  ].map((text) => Buffer.from(text));
}

function readCheckAnswer(input: Buffer): void {
  const reader = new AnswerReader('GET', 16);
  for (let at = 0; at < input.length; at += 7) reader.receive(input.subarray(at, at + 7));
  reader.end();
  assert.ok((reader.answer?.body.length ?? 0) <= 16);
}

export const wireTargets: readonly FuzzTarget[] = [
  target('gRPC server', grpcCalls, serveGrpc),
  target('HTTP/2 frames to a server', grpcCalls, frames('server')),
  target('HTTP/2 frames to a client', answers, frames('client')),
  target(
    'HTTP/2 conversations',
    () => [],
    (input) => fuzzConnection(input.length < 4 ? 0 : input.readUInt32BE(0), 1),
  ),
  target('HPACK', () => [block(requestFields), block(callFields('/a/b'))], hpack, ConnectionError),
  target('peer frames', peerFrames, readPeerFrame, WireError),
  target('peer messages', unsealed(peerFrames), (input) => readPeerFrame(sealed(input)), WireError),
  target('peer snapshots', unsealed(snapshotFrames), (input) => decodeSnapshotFrame(sealed(input)), WireError),
  target('responses to HTTP checks', checkAnswers, readCheckAnswer, AnswerError),
  target('DNS queries', queries, answerQuery),
  target('DNS over TCP', dnsStreams, readDnsStream),
  target('replies of DNS recursors', dnsReplies, passOnReply),
];
