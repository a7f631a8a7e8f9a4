// Details of gRPC, with grpc-js as the client: a core node and a proxy must respond like Debian's
// etcd to calls that are unknown, malformed, too large or too late, to half-closed streams, and to
// calls that return 64 MiB.

import test from 'ava';
import {
  LeaseKeepAliveRequest,
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { etcdEndpoint, proxyEndpoint, rollcallEndpoint } from '../harness/endpoints.ts';
import { type GrpcCalls, grpcCalls, grpcOutcome } from '../harness/grpc-calls.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const mebibyte = 1024 * 1024;

function put(calls: GrpcCalls, key: string, bytes: number): Promise<unknown> {
  return calls.unary(methods.put, PutRequest.create({ key: Buffer.from(key), value: Buffer.alloc(bytes, 'v') }));
}

/**
 * The messages and the end of a stream whose client sends one request, half-closes, and cancels
 * half a second after the response.
 */
function halfClosed<Q, A>(calls: GrpcCalls, method: Parameters<typeof calls.bidi<Q, A>>[0], request: Q) {
  const stream = calls.bidi(method);
  // Does not use a deadline: the server would also end the stream at that time, and its code might
  // come first.
  let patience: NodeJS.Timeout | undefined;
  let messages = 0;
  return new Promise<string>((resolve) => {
    stream.on('data', () => {
      messages++;
      patience ??= setTimeout(() => stream.cancel(), 500);
    });
    stream.on('error', () => {});
    stream.on('status', ({ code }) => {
      clearTimeout(patience);
      resolve(`${messages} messages, code ${code}`);
    });
    stream.write(request);
    stream.end();
  });
}

/** The response to each of these, one per line. */
async function behaviour(calls: GrpcCalls): Promise<string[]> {
  const lines: string[] = [];
  const told = async (what: string, call: Promise<unknown>) => void lines.push(`${what}: ${await grpcOutcome(call)}`);
  await told('an unknown service', calls.raw('/no.Such/Method', Buffer.alloc(0)));
  await told('an unknown method', calls.raw('/etcdserverpb.KV/Nope', Buffer.alloc(0)));
  await told('an unknown health service', calls.raw('/grpc.health.v1.Health/Check', Buffer.from([10, 1, 65])));
  await told('the health of all', calls.raw('/grpc.health.v1.Health/Check', Buffer.alloc(0)));
  await told('almost 1.5 MiB', put(calls, 'large', 1.5 * mebibyte - 100));
  await told('more than 1.5 MiB', put(calls, 'large', 1.5 * mebibyte));
  await told('more than the transport takes', put(calls, 'large', 3 * mebibyte));
  const watch = WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from('w') }) });
  lines.push(`a half-closed watch goes on: ${await halfClosed(calls, methods.watch, watch)}`);
  const keepAlive = LeaseKeepAliveRequest.create({ id: 5n });
  lines.push(`half-closed keepalives end: ${await halfClosed(calls, methods.leaseKeepAlive, keepAlive)}`);
  for (let i = 0; i < 64; i++) await put(calls, `big/${i}`, mebibyte);
  const range = RangeRequest.create({ key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') });
  const { kvs } = await calls.unary(methods.range, range);
  lines.push(`64 MiB: ${kvs.reduce((sum, { value }) => sum + value.length, 0)}`);
  return lines;
}

const expected = [
  'an unknown service: UNIMPLEMENTED unknown service no.Such',
  'an unknown method: UNIMPLEMENTED unknown method Nope for service etcdserverpb.KV',
  'an unknown health service: NOT_FOUND unknown service',
  'the health of all: ok',
  'almost 1.5 MiB: ok',
  'more than 1.5 MiB: INVALID_ARGUMENT etcdserver: request is too large',
  'more than the transport takes: RESOURCE_EXHAUSTED grpc: received message larger than max (3145740 vs. 2097152)',
  'a half-closed watch goes on: 1 messages, code 1',
  'half-closed keepalives end: 1 messages, code 0',
  `64 MiB: ${64 * mebibyte}`,
];

for (const [where, open] of [
  ['etcd', etcdEndpoint],
  ['a core node', rollcallEndpoint],
  ['a proxy', proxyEndpoint],
] as const) {
  testUnless(where === 'etcd' ? missingTools('etcd') : undefined)(
    `${where} answers invalid and large calls with these messages`,
    async (t) => {
      t.deepEqual(await behaviour(grpcCalls(t, await open(t))), expected);
    },
  );
}

test('a range stream transfers 64 MiB through a proxy, in parts', async (t) => {
  const calls = grpcCalls(t, await proxyEndpoint(t));
  for (let i = 0; i < 64; i++) await put(calls, `big/${String(i).padStart(2, '0')}`, mebibyte);
  const range = RangeRequest.create({ key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') });
  const sizes: number[] = [];
  let count = 0;
  const stream = calls.stream(methods.rangeStream, range);
  await new Promise((resolve, reject) => {
    stream.on('data', ({ rangeResponse }) => {
      sizes.push(rangeResponse!.kvs.length);
      count += rangeResponse!.count;
    });
    stream.on('error', reject);
    stream.on('end', resolve);
  });
  t.is(count, 64);
  t.true(sizes.length >= 64);
  t.is(
    sizes.reduce((sum, size) => sum + size, 0),
    64,
  );
});
