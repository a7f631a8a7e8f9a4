// Instances that serve `/test.Echo/Who` for the programs in clients/: they wait for the milliseconds
// in the request, and respond with their name. Tests use the one in this process, and benchmarks the
// one in Go.

import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { nextEvent } from '../../harness/next-event.ts';
import { type Running, type Scope, spawnProgram } from '../../harness/rollcall.ts';
import { commandOf } from './programs.ts';

/** A gRPC message starts with a flag for compression and four bytes of length. */
const prefixBytes = 5;

export interface EchoAddress {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** `HOST:PORT`, which is also a target for a client. */
  readonly address: string;
}

export interface EchoInstance extends EchoAddress {
  /** The calls that have arrived, and are neither answered nor cancelled. */
  readonly open: number;
  /** The calls that it has answered. */
  readonly finished: number;
  readonly connections: number;
  /** The gRPC status of its answers. */
  status: number;
  readonly lastHeaders: IncomingHttpHeaders | undefined;
  /** Closes the port and destroys every connection, without a GOAWAY. */
  stop(): Promise<void>;
}

export async function startEchoInstance(
  t: Scope,
  name: string,
  { host = '127.0.0.1', port = 0 }: { host?: string; port?: number } = {},
): Promise<EchoInstance> {
  const sockets = new Set<Socket>();
  const open = new Set<ServerHttp2Stream>();
  let finished = 0;
  let lastHeaders: IncomingHttpHeaders | undefined;
  const server = createServer();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
  });
  server.on('stream', (stream, headers) => {
    lastHeaders = headers;
    open.add(stream.once('close', () => open.delete(stream)));
    afterDelay(stream, () => {
      open.delete(stream);
      finished++;
      respond(stream, name, instance.status);
    });
  });
  const stop = async (): Promise<void> => {
    if (!server.listening) return;
    const closed = nextEvent(server, 'close');
    server.close();
    for (const socket of sockets) socket.destroy();
    open.clear();
    await closed;
  };
  t.teardown(stop);
  await nextEvent(server.listen(port, host), 'listening');
  const bound = (server.address() as AddressInfo).port;
  const instance: EchoInstance = {
    name,
    status: 0,
    host,
    port: bound,
    address: `${host.includes(':') ? `[${host}]` : host}:${bound}`,
    get open() {
      return open.size;
    },
    get finished() {
      return finished;
    },
    get connections() {
      return sockets.size;
    },
    get lastHeaders() {
      return lastHeaders;
    },
    stop,
  };
  return instance;
}

/** Reads the request, and calls `then` after its delay, unless the call ends before that. */
function afterDelay(stream: ServerHttp2Stream, then: () => void): void {
  const chunks: Buffer[] = [];
  let timer: NodeJS.Timeout | undefined;
  const ifOpen = (): void => {
    if (!stream.closed && !stream.destroyed) then();
  };
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  stream.once('end', () => {
    const delayMs = Number(Buffer.concat(chunks).subarray(prefixBytes).toString());
    if (delayMs > 0) timer = setTimeout(ifOpen, delayMs).unref();
    else ifOpen();
  });
  // A client may reset its call.
  stream.on('error', () => {}).once('close', () => clearTimeout(timer));
}

function respond(stream: ServerHttp2Stream, name: string, status: number): void {
  const message = Buffer.concat([Buffer.alloc(prefixBytes), Buffer.from(name)]);
  message.writeUInt32BE(message.length - prefixBytes, 1);
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': String(status) }));
  stream.end(message);
}

/** Starts the instance as a process of its own, on 127.0.0.1. It needs what the Go client needs. */
export async function startGoInstance(t: Scope, name: string): Promise<EchoAddress & { readonly running: Running }> {
  const host = '127.0.0.1';
  const running = spawnProgram(t, [...(await commandOf('go')), 'serve', `${host}:0`, name]);
  await running.waitFor('\n');
  const port = Number(running.readyLines[0]!.split(':').at(-1));
  return { name, host, port, address: `${host}:${port}`, running };
}
