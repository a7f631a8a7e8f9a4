// A TCP relay in front of one member. It changes no byte, counts them all, and notes each request
// with its headers, its time and its answer. script.ts decides what the notes mean.
// For a joined host, it ends TLS on both sides, with the keys of the member and of the host.

import { readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { alpnProtocols } from '../../../common/tls/protocol.ts';
import { clientPreface, Flag, FrameType } from '../../../common/wire/http2/frame.ts';
import { FrameSplitter } from '../../../common/wire/http2/frame-splitter.ts';
import type { HeaderField } from '../../../common/wire/http2/header-field.ts';
import { HpackDecoder } from '../../../common/wire/http2/hpack-decoder.ts';
import { nextEvent } from '../../harness/next-event.ts';
import type { Cleanup } from '../cleanup.ts';
import { machineMs } from '../watch-orders.ts';
import { MessageCutter, revisionOf } from './messages.ts';

/** Stands for the path of an HTTP/2 PING, which is noted like a request. */
export const pingPath = 'ping';
/** The same for a request of HTTP/1.1, which has a connection of its own. */
export const plainPath = 'http/1.1';
const headerListBytesMax = 65_536;
const requestsMax = 100_000;
const pollMs = 2;
const waitMsMax = 30_000;

/** A unary call, a message on a stream, a PING, or a request of HTTP/1.1. */
export interface Request {
  /** Connections and streams are numbered in the order in which they appear. */
  readonly connection: number;
  readonly stream: number;
  readonly path: string;
  readonly fields: readonly HeaderField[];
  readonly body: Buffer;
  readonly atMs: number;
  /** For the first request of a stream: when the first response came, and its revision. */
  answer?: { readonly atMs: number; readonly revision: number };
}

/** What passed during one phase. */
export interface Traffic {
  readonly requests: readonly Request[];
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly begunMs: number;
  readonly lastedMs: number;
}

interface Stream {
  readonly number: number;
  readonly fields: readonly HeaderField[];
  readonly requests: MessageCutter;
  readonly responses: MessageCutter;
  first?: Request;
}

/** The directories with `key.pem` and `cert.pem`. */
type TlsFiles = Readonly<Record<'member' | 'host', string>>;

export class Relay {
  readonly #sockets = new Set<Socket>();
  readonly #requests: Request[] = [];
  #sentBytes = 0;
  #receivedBytes = 0;
  #lastByteMs = 0;
  #connections = 0;
  #streams = 0;

  /** Both ports are on 127.0.0.1. */
  static async start(
    ports: { readonly own: number; readonly member: number },
    cleanup: Cleanup,
    files?: TlsFiles,
  ): Promise<Relay> {
    const relay = new Relay();
    const place = { host: '127.0.0.1', port: ports.member };
    const server =
      files === undefined
        ? createServer((client) => relay.#accept(client, connect(place)))
        : createTlsServer(asMember(files), (client) =>
            relay.#accept(client, connectTls({ ...place, ...asHost(client, files) })),
          );
    cleanup.teardown(() => {
      server.close();
      relay.cut();
    });
    await nextEvent(server.listen(ports.own, '127.0.0.1'), 'listening');
    return relay;
  }

  async during(work: () => Promise<unknown>): Promise<Traffic> {
    const [first, sent, received, begunMs] = [this.#requests.length, this.#sentBytes, this.#receivedBytes, machineMs()];
    await work();
    return {
      requests: this.#requests.slice(first),
      sentBytes: this.#sentBytes - sent,
      receivedBytes: this.#receivedBytes - received,
      begunMs,
      lastedMs: machineMs() - begunMs,
    };
  }

  /** Resolves when a request that is sent after this call matches. */
  next(what: string, matches: (request: Request) => boolean): Promise<void> {
    const first = this.#requests.length;
    return waitFor(what, () => this.#requests.slice(first).some(matches));
  }

  /** Resolves when nothing has passed for this long. */
  quiet(forMs: number): Promise<void> {
    const begunMs = machineMs();
    return waitFor('a pause', () => machineMs() - Math.max(begunMs, this.#lastByteMs) >= forMs);
  }

  /** Closes all connections, as the death of a member does. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(client: Socket, member: Socket): void {
    const streams = new Map<number, Stream>();
    const connection = this.#connections++;
    const requests = this.#requestReader(connection, streams);
    const responses = responseReader(streams);
    let isHttp2: boolean | undefined;
    let plain: Request | undefined;
    client.on('data', (chunk: Buffer) => {
      const isFirst = isHttp2 === undefined;
      isHttp2 ??= chunk.indexOf(clientPreface) === 0;
      this.#sentBytes += chunk.length;
      this.#lastByteMs = machineMs();
      if (isHttp2) requests.push(chunk, isFirst ? clientPreface.length : 0);
      else plain ??= this.#note({ connection, stream: -1, path: plainPath, fields: [], body: chunk });
    });
    member.on('data', (chunk: Buffer) => {
      this.#receivedBytes += chunk.length;
      this.#lastByteMs = machineMs();
      if (plain === undefined) responses.push(chunk, 0);
      else plain.answer ??= { atMs: machineMs(), revision: 0 };
    });
    for (const [from, to] of [
      [client, member],
      [member, client],
    ] as const) {
      this.#sockets.add(from);
      from.setNoDelay().pipe(to);
      from.on('error', () => {});
      from.on('close', () => {
        this.#sockets.delete(from);
        to.end();
      });
    }
  }

  #note(request: Omit<Request, 'atMs'>): Request {
    if (this.#requests.length >= requestsMax) throw new Error(`more than ${requestsMax} requests passed the relay`);
    this.#requests.push({ ...request, atMs: machineMs() });
    return this.#requests.at(-1)!;
  }

  #requestReader(connection: number, streams: Map<number, Stream>): FrameSplitter {
    const decoder = new HpackDecoder({ headerListBytesMax });
    return new FrameSplitter({
      halted: false,
      frame: (type, flags, id, source, start, end) => {
        if (type === FrameType.HEADERS) {
          const fields = decoder.decode(source, start, end);
          const cutters = { requests: new MessageCutter(), responses: new MessageCutter() };
          streams.set(id, { number: this.#streams++, fields, ...cutters });
        } else if (type === FrameType.PING && (flags & Flag.ACK) === 0) {
          this.#note({
            connection,
            stream: -1,
            path: pingPath,
            fields: [],
            body: Buffer.from(source.subarray(start, end)),
          });
        } else if (type === FrameType.DATA) {
          const stream = streams.get(id)!;
          const path = stream.fields.find(({ name }) => name === ':path')!.value;
          stream.requests.push(source.subarray(start, end), (body) => {
            const request = this.#note({
              connection,
              stream: stream.number,
              path,
              fields: stream.fields,
              body: Buffer.from(body),
            });
            stream.first ??= request;
          });
        }
      },
    });
  }
}

function asMember({ member }: TlsFiles): object {
  const [cert, key] = ['cert.pem', 'key.pem'].map((name) => readFileSync(join(member, name)));
  return { cert, key, ALPNProtocols: alpnProtocols, requestCert: true, rejectUnauthorized: false };
}

/** Shows the member the certificate that the host has shown. */
function asHost(client: TLSSocket, { host, member }: TlsFiles): object {
  const cert = client.getPeerX509Certificate()?.toString();
  const own = cert && { cert, key: readFileSync(join(host, 'key.pem')) };
  return { ...own, ca: readFileSync(join(member, 'ca.pem')), ALPNProtocols: [client.alpnProtocol] };
}

function responseReader(streams: ReadonlyMap<number, Stream>): FrameSplitter {
  return new FrameSplitter({
    halted: false,
    frame(type, _flags, id, source, start, end) {
      if (type !== FrameType.DATA) return;
      const { responses, first } = streams.get(id)!;
      responses.push(source.subarray(start, end), (message) => {
        if (first !== undefined) first.answer ??= { atMs: machineMs(), revision: revisionOf(message) };
      });
    },
  });
}

async function waitFor(what: string, condition: () => boolean): Promise<void> {
  const deadlineMs = machineMs() + waitMsMax;
  while (!condition()) {
    if (machineMs() > deadlineMs) throw new Error(`the relay has waited ${waitMsMax} ms for ${what}`);
    await pause(pollMs);
  }
}
