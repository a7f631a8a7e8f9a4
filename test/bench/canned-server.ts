// A server with fixed answers: one value, or the value of a numbered key. It replaces a product to
// show what the load generators can reach when a call costs almost nothing. It only remembers the
// number of puts and the size of the last one, so that the checks of the loads pass. Started like a
// member, with `--listen-client-urls`.

import type { Duplex } from 'node:stream';
import { silentLogger } from '../../common/log.ts';
import { listen } from '../../common/port/serve/client-port.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import type { Inbound, Outbound } from '../../common/wire/api/call.ts';
import {
  Event,
  KeyValue,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  WatchRequest,
  WatchResponse,
} from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import type { StreamHandler, UnaryHandler } from '../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { bytesCodec } from '../common/wire/grpc/text-codec.ts';
import { benchKey, benchValue } from './checked-load.ts';
import { numberedKey, numberedValue, numberOf } from './numbered.ts';

const listKeys = 1_000;
let revision = 1;
/** Size of the last put value. */
let valueBytes = 0;

const header = (): ResponseHeader => ResponseHeader.create({ clusterId: 1n, memberId: 1n, revision, raftTerm: 2 });

/** Encodes again only after the revision has changed. */
function perRevision(make: () => Buffer): () => Buffer {
  let at = 0;
  let bytes: Buffer = Buffer.alloc(0);
  return () => {
    if (at !== revision) {
      at = revision;
      bytes = make();
    }
    return bytes;
  };
}

const oneKey = (key: Buffer, value: Buffer = benchValue): KeyValue =>
  KeyValue.create({ key, value, createRevision: 2, modRevision: revision, version: 1 });
const putAnswer = perRevision(() => encode(PutResponse, PutResponse.create({ header: header() })));
const rangeAnswer = perRevision(() =>
  encode(RangeResponse, RangeResponse.create({ header: header(), kvs: [oneKey(benchKey)], count: 1 })),
);

function numberedAnswer(key: Buffer): Buffer {
  const kvs = [oneKey(key, numberedValue(numberOf(key), valueBytes))];
  return encode(RangeResponse, RangeResponse.create({ header: header(), kvs, count: 1 }));
}

const listAnswer = perRevision(() => {
  const kvs = Array.from({ length: listKeys }, (_, number) => oneKey(numberedKey('list/', number)));
  return encode(RangeResponse, RangeResponse.create({ header: header(), kvs, count: listKeys }));
});

interface Watching {
  readonly out: Outbound<Buffer>;
  /** Number of its watches; ids start at zero. */
  watches: number;
}
const watching = new Set<Watching>();
/** The encoded events of this turn's puts. */
let events: Buffer[] = [];

function put(value: Buffer): Buffer {
  revision++;
  valueBytes = value.length;
  if (watching.size > 0) {
    const kv = oneKey(benchKey, value);
    if (events.length === 0) realClock.atTurnEnd(tellWatchers);
    events.push(encode(WatchResponse, WatchResponse.create({ events: [Event.create({ kv })] })));
  }
  return putAnswer();
}

/** Sends one message per watch and turn; only its head differs between watches. */
function tellWatchers(): void {
  const tail = Buffer.concat(events);
  events = [];
  const most = Math.max(0, ...[...watching].map(({ watches }) => watches));
  const messages = Array.from({ length: most }, (_, watchId) => {
    const head = encode(WatchResponse, WatchResponse.create({ header: header(), watchId }));
    return Buffer.concat([head, tail]);
  });
  for (const { out, watches } of watching) for (let id = 0; id < watches; id++) out.send(messages[id]!);
}

function watch(out: Outbound<Buffer>): Inbound<Buffer> {
  const own: Watching = { out, watches: 0 };
  watching.add(own);
  return {
    message(bytes): void {
      if (decode(WatchRequest, bytes).createRequest === undefined) return;
      const created = { header: header(), watchId: own.watches++, created: true };
      out.send(encode(WatchResponse, WatchResponse.create(created)));
    },
    end: () => out.end(),
    cancel: () => watching.delete(own),
  };
}

function keepAlive(out: Outbound<Buffer>): Inbound<Buffer> {
  return {
    message(bytes): void {
      const { id } = decode(LeaseKeepAliveRequest, bytes);
      out.send(encode(LeaseKeepAliveResponse, LeaseKeepAliveResponse.create({ header: header(), id, ttl: 3_600 })));
    },
    end: () => out.end(),
    cancel: () => {},
  };
}

const unary: Record<string, (request: Buffer) => Buffer> = {
  put: (request) => put(decode(methods.put.request, request).value),
  range: (request) => {
    const { key, rangeEnd, countOnly } = decode(RangeRequest, request);
    if (rangeEnd.length === 0) return key.equals(benchKey) ? rangeAnswer() : numberedAnswer(key);
    if (!countOnly) return listAnswer();
    return encode(RangeResponse, RangeResponse.create({ header: header(), count: listKeys }));
  },
  leaseGrant: (request) => {
    const { id, ttl } = decode(LeaseGrantRequest, request);
    return encode(LeaseGrantResponse, LeaseGrantResponse.create({ header: header(), id, ttl }));
  },
};
const streams: Record<string, (out: Outbound<Buffer>) => Inbound<Buffer>> = { watch, leaseKeepAlive: keepAlive };

const served = [methods.put, methods.range, methods.leaseGrant, methods.watch, methods.leaseKeepAlive];
const grpcServer = createGrpcServer({
  methods: served.map((method) => ({ ...method, request: bytesCodec, response: bytesCodec }) as unknown as Method),
  implement: ({ name }) => {
    const [answer, stream] = [unary[name], streams[name]];
    if (answer !== undefined) return answer as UnaryHandler;
    return ((_call, out) => stream!(out as Outbound<Buffer>)) as StreamHandler;
  },
  clock: realClock,
});

const [key, value] = [benchKey.toString('base64'), benchValue.toString('base64')];
const jsonPut = httpAnswer({ header: { revision: '1' } });
const jsonRange = httpAnswer({ header: { revision: '1' }, kvs: [{ key, value }], count: '1' });
const healthy = httpAnswer({ health: 'true' });

function httpAnswer(body: object): string {
  const text = JSON.stringify(body);
  return `HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: ${text.length}\r\n\r\n${text}`;
}

/**
 * The part of HTTP/1.1 that h2load and `fetch` use: one request at a time, with content-length or
 * without a body.
 */
function acceptHttp(socket: Duplex): void {
  let received = '';
  socket.on('data', (chunk: Buffer) => {
    received += chunk.toString('latin1');
    const headEnd = received.indexOf('\r\n\r\n');
    if (headEnd < 0) return;
    const bodyLength = Number(/^content-length: *(\d+)/im.exec(received.slice(0, headEnd))?.[1] ?? 0);
    if (received.length < headEnd + 4 + bodyLength) return;
    const path = received.split(' ', 2)[1];
    received = '';
    if (path === '/v3/kv/put') put(benchValue);
    socket.write(path === '/v3/kv/put' ? jsonPut : path === '/v3/kv/range' ? jsonRange : healthy);
  });
  socket.on('end', () => socket.end());
  socket.on('error', () => {});
}

const url = process.argv.find((argument) => argument.startsWith('--listen-client-urls='))!.split('=')[1]!;
await listen({
  host: '127.0.0.1',
  port: Number(new URL(url).port),
  http2: grpcServer,
  http: {
    accept(socket) {
      acceptHttp(socket);
      return undefined;
    },
    close: async () => {},
  },
  clock: realClock,
  log: silentLogger,
  option: '--listen-client-urls',
});
