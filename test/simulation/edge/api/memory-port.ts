// The HTTP port of a simulated host: a real node:http server whose connections are streams in memory.
// Each request has a connection of its own, and no client has a timeout.

import { createServer, type Server } from 'node:http';
import { Duplex } from 'node:stream';
import type { HttpListener } from '../../../../agent/listen.ts';
import type { SimProcess } from '../../process.ts';

/** As in agent/listen.ts. */
const stopGraceMs = 2_000;

export interface Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The path after `/v1/`, with its query. */
  readonly path: string;
  readonly body?: string | undefined;
}

export interface Reply {
  /** 0 if the connection was refused or has broken. */
  readonly status: number;
  readonly text: string;
  readonly index: number;
  readonly lastContactMs: number;
}

interface Exchange {
  readonly request: Request;
  readonly done: (reply: Reply) => void;
}

const noReply: Reply = { status: 0, text: '', index: 0, lastContactMs: 0 };

export class MemoryPort {
  /** Whether the service manager keeps it open, so that connections wait for the next process. */
  readonly isKept: boolean;
  readonly #open = new Set<Exchange>();
  #backlog: Exchange[] = [];
  #serving: { readonly server: Server; readonly process: SimProcess } | undefined;
  #hasPower = true;
  #onIdle: () => void = () => {};

  constructor(isKept: boolean) {
    this.isKept = isKept;
  }

  listen(process: SimProcess): HttpListener {
    this.#hasPower = true;
    return {
      address: { host: '127.0.0.1', port: 8500 },
      isKept: this.isKept,
      handle: (listener) => {
        this.#serving = { server: createServer(listener), process };
        for (const { request, done } of this.#backlog.splice(0)) this.send(request, done);
      },
      close: () =>
        new Promise((resolve) => {
          this.#serving = undefined;
          this.#onIdle = resolve;
          process.after(this.#open.size === 0 ? 0 : stopGraceMs, resolve);
        }),
    };
  }

  send(request: Request, done: (reply: Reply) => void): void {
    const exchange = { request, done };
    if (this.#serving === undefined) {
      if (this.isKept && this.#hasPower) this.#backlog.push(exchange);
      else done(noReply);
      return;
    }
    const { process, server } = this.#serving;
    this.#open.add(exchange);
    process.run(() => server.emit('connection', this.#connection(exchange)));
  }

  /** The process has ended, so its connections break. */
  reset(): void {
    this.#serving = undefined;
    for (const exchange of this.#open) this.#end(exchange, noReply);
  }

  /** The machine has lost power, and the service manager with it. */
  losePower(): void {
    this.#hasPower = false;
    for (const { done } of this.#backlog.splice(0)) done(noReply);
  }

  #connection(exchange: Exchange): Duplex {
    const { body = '', method, path } = exchange.request;
    let written = '';
    const socket = new Duplex({
      decodeStrings: false,
      read: () => {},
      write: (chunk, _, next) => {
        written += chunk;
        next();
      },
      final: (next) => {
        this.#end(exchange, parseReply(written));
        next();
        socket.destroy();
      },
    });
    const headers = `Host: 127.0.0.1\r\nConnection: close\r\nContent-Length: ${body.length}`;
    socket.push(`${method} /v1/${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
    return Object.assign(socket, { remoteAddress: '127.0.0.1' });
  }

  #end(exchange: Exchange, reply: Reply): void {
    if (this.#open.delete(exchange)) exchange.done(reply);
    if (this.#open.size === 0) this.#onIdle();
  }
}

/** A missing header counts as 0, as it does for Consul's Go client. */
function parseReply(written: string): Reply {
  const bodyAt = written.indexOf('\r\n\r\n') + 4;
  const head = written.slice(0, bodyAt);
  return {
    status: Number(head.split(' ', 2)[1] ?? 0),
    text: written.slice(bodyAt),
    index: Number(/^x-consul-index: (\d+)/im.exec(head)?.[1] ?? 0),
    lastContactMs: Number(/^x-consul-lastcontact: (\d+)/im.exec(head)?.[1] ?? 0),
  };
}
