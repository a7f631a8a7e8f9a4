// Calls per second of the engine alone: a fixed unary response, loaded by h2load, then by our own
// client.
// `node test/common/wire/grpc/measure-canned.ts [calls]`; needs h2load (Debian:
// nghttp2-client).

import net from 'node:net';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import type { Method } from '../../../../common/wire/api/method.ts';
import { createGrpcClient } from '../../../../common/wire/grpc/client.ts';
import type { UnaryHandler } from '../../../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../../../common/wire/grpc/server.ts';
import { Cleanup } from '../../../bench/cleanup.ts';
import { grpcLoad, runLoad } from '../../../bench/load.ts';
import { enterOwnNetwork } from '../../../harness/own-network.ts';
import { bytesCodec } from './text-codec.ts';

await enterOwnNetwork();

const cleanup = new Cleanup();
const rangeRequest = Buffer.from('0a03666f6f', 'hex');
const cannedAnswer = Buffer.alloc(60, 7);
const inFlight = 500;

const method: Method<Buffer, Buffer> = {
  name: 'range',
  path: '/etcdserverpb.KV/Range',
  request: bytesCodec,
  response: bytesCodec,
  requestStream: false,
  responseStream: false,
  httpPaths: [],
};

const handlers: Record<string, UnaryHandler> = {
  'answered at once': () => cannedAnswer,
  'answered through a promise': () => Promise.resolve(cannedAnswer),
};

async function underH2load(port: number, calls: number): Promise<string> {
  const load = grpcLoad(method, rangeRequest, calls, inFlight);
  const { perSecond } = await runLoad(`http://127.0.0.1:${port}`, load, cleanup);
  return `${perSecond.toFixed(0)} calls/s`;
}

/** Runs both ends in this process. */
async function underOurClient(port: number, calls: number): Promise<string> {
  const connect = () => net.connect(port, '127.0.0.1');
  const client = createGrpcClient({ connect, authority: 'localhost', clock: realClock });
  const startedMs = performance.now();
  let left = calls;
  const worker = async () => {
    while (left-- > 0) await client.unary(method, rangeRequest);
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  const rate = (calls / (performance.now() - startedMs)) * 1000;
  client.close();
  return `${rate.toFixed(0)} calls/s, client and server sharing one thread`;
}

const calls = Number(process.argv[2] ?? 300_000);
for (const [name, handler] of Object.entries(handlers)) {
  const server = createGrpcServer({ methods: [method as Method], implement: () => handler, clock: realClock });
  const listener = net.createServer((socket) => server.accept(socket));
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port } = listener.address() as net.AddressInfo;
  await underH2load(port, Math.ceil(calls / 5));
  console.log(`${name}, h2load -c 10 -m 50: ${await underH2load(port, calls)}`);
  console.log(`${name}, our client: ${await underOurClient(port, calls)}`);
  listener.close();
  await server.close();
}
await cleanup.run();
