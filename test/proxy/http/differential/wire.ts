// Both ends of an exchange as bytes: a client and an instance that send what a case says, and
// describe what they receive. Their reader is their own, and accepts nearly everything.

import { createHash } from 'node:crypto';
import { connect as connectHttp2, type OutgoingHttpHeaders } from 'node:http2';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { web } from '../port.ts';

/** All text is latin1. */
export interface Case {
  readonly name: string;
  /** Bytes of HTTP/1, or the header fields of HTTP/2 with a body. */
  readonly request: string | { readonly headers: OutgoingHttpHeaders; readonly body?: string };
  /** Sent after a 100 or 101 response. */
  readonly later?: string;
  /** Written one by one. */
  readonly response: readonly string[];
  /** `early`: before it reads the body. `echo`: after its response, it returns one line. */
  readonly instance?: 'closes' | 'early' | 'echo' | 'continues';
  readonly client?: 'half-closes' | 'reads slowly' | 'trickles';
}

/** What arrived at both ends, by aspect. */
export type Seen = Record<string, string>;

/** Fields that proxies write themselves. */
const ownFields = /^(connection|keep-alive|transfer-encoding|content-length|date|server|via|expect|te|trailer)$/;

class Incoming {
  #text = '';
  readonly #chunks: AsyncIterator<string>;
  isSlow = false;

  constructor(socket: Socket) {
    this.#chunks = socket.setEncoding('latin1').iterator({ destroyOnReturn: false });
  }

  /** Rejects at the end of the connection. */
  async #more(): Promise<void> {
    if (this.isSlow) await new Promise(setImmediate);
    const { value, done } = await this.#chunks.next();
    if (done) throw new Error('ended');
    this.#text += value;
  }

  async bytes(count: number): Promise<string> {
    while (this.#text.length < count) await this.#more();
    const taken = this.#text.slice(0, count);
    this.#text = this.#text.slice(count);
    return taken;
  }

  async line(): Promise<string> {
    while (!this.#text.includes('\n')) await this.#more();
    return (await this.bytes(this.#text.indexOf('\n') + 1)).replace(/\r?\n$/, '');
  }

  async fields(): Promise<[string, string][]> {
    const fields: [string, string][] = [];
    for (let line = await this.line(); line !== ''; line = await this.line()) {
      const [, name = line, value = ''] = /^([^:]*?) *:[ \t]*(.*?)[ \t]*$/s.exec(line) ?? [];
      if (/^[ \t]/.test(line) && fields.length > 0) fields.at(-1)![1] += line.replace(/^[ \t]+/, ' ');
      else fields.push([name.toLowerCase(), value]);
    }
    return fields;
  }

  async body(fields: [string, string][], untilClose: boolean): Promise<{ body: string; trailers: string }> {
    const named = new Map(fields);
    let body = '';
    if (/chunked/i.test(named.get('transfer-encoding') ?? '')) {
      for (let size = await this.#size(); size > 0; size = await this.#size()) {
        body += await this.bytes(size);
        await this.line();
      }
      return { body: brief(body), trailers: describe(await this.fields()) };
    }
    if (named.has('content-length') || !untilClose) body = await this.bytes(Number(named.get('content-length')) || 0);
    else {
      try {
        for (;;) await this.#more();
      } catch (error) {
        if ((error as Error).message !== 'ended') throw error;
        body = this.#text;
      }
    }
    return { body: brief(body), trailers: '' };
  }

  async #size(): Promise<number> {
    const size = Number.parseInt(await this.line(), 16);
    if (!(size >= 0 && size < 1e8)) throw new Error('invalid');
    return size;
  }
}

function brief(text: string): string {
  return text.length <= 120 ? text : `${text.length} bytes ${createHash('sha1').update(text).digest('hex')}`;
}

function describe(fields: readonly (readonly [string, string])[]): string {
  const kept = fields.filter(([name]) => !ownFields.test(name)).sort(([a], [b]) => (a < b ? -1 : Number(a > b)));
  return brief(kept.map((field) => field.join(': ')).join(' | '));
}

/** One way from the client to an instance of its own; plays one case at a time. */
export class Path {
  readonly server: Server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    this.#serve(socket).catch(() => socket.destroy());
  });
  #case: Case | undefined;
  #seen: Seen = {};

  async play(played: Case, port: number): Promise<Seen> {
    const seen: Seen = {};
    this.#case = played;
    this.#seen = seen;
    const { request } = played;
    const asked = typeof request === 'string' ? askHttp1(played, request, port, seen) : askHttp2(request, port, seen);
    await asked.catch(() => {
      // How much of a broken response arrives depends on buffers.
      for (const aspect of Object.keys(seen)) if (!aspect.startsWith('request')) delete seen[aspect];
      seen.status = 'broken';
    });
    // A proxy's own answer differs in everything but its status.
    return seen.status?.startsWith('own') === true ? { status: seen.status } : seen;
  }

  async #serve(socket: Socket): Promise<void> {
    const incoming = new Incoming(socket);
    for (;;) {
      const line = await incoming.line();
      if (line === '') continue;
      const [played, seen] = [this.#case!, this.#seen];
      const fields = await incoming.fields();
      seen.request = brief(line.replace(/ HTTP\/1\.\d$/, ''));
      seen['request fields'] = describe(fields);
      if (played.instance === 'continues') socket.write('HTTP/1.1 100 Continue\r\n\r\n');
      if (played.instance !== 'early') {
        const { body, trailers } = await incoming.body(fields, false);
        Object.assign(seen, { 'request body': body, 'request trailers': trailers });
      }
      for (const piece of played.response) {
        await new Promise((resolve) => socket.write(piece, 'latin1', () => setImmediate(resolve)));
      }
      if (played.instance === 'echo') socket.write(`${await incoming.line()}\n`, 'latin1');
      if (played.instance === undefined || played.instance === 'continues') continue;
      socket.end();
      await incoming.body([], true);
      return;
    }
  }
}

async function askHttp1({ later, client }: Case, request: string, port: number, seen: Seen): Promise<void> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true }).on('error', () => {});
  try {
    const incoming = new Incoming(socket);
    incoming.isSlow = client === 'reads slowly';
    if (client !== 'trickles') socket.write(request, 'latin1');
    else
      for (const byte of request) await new Promise((done) => socket.write(byte, 'latin1', () => setImmediate(done)));
    if (client === 'half-closes') socket.end();
    for (;;) {
      const [, status, reason = ''] = /^HTTP\/1\.\d (\d{3}) ?(.*)$/s.exec(await incoming.line())!;
      const fields = await incoming.fields();
      if (later !== undefined && (status === '100' || status === '101')) socket.write(later, 'latin1');
      if (status![0] === '1' && status !== '101') {
        seen.interim = `${seen.interim ?? ''}${status} ${describe(fields)};`;
        continue;
      }
      const isOwn = !fields.some(([name]) => name === 'x-instance');
      Object.assign(seen, { status: isOwn ? `own ${status}` : status, reason, fields: describe(fields) });
      if (status === '101') seen.body = await incoming.line();
      else if (request.startsWith('HEAD') || status === '304')
        seen.length = new Map(fields).get('content-length') ?? '';
      else if (!isOwn && status !== '204') Object.assign(seen, await incoming.body(fields, true));
      return;
    }
  } finally {
    socket.destroy();
  }
}

async function askHttp2({ headers, body }: Exclude<Case['request'], string>, port: number, seen: Seen): Promise<void> {
  // A session that has refused too many fields can abort Node.js when it is garbage-collected.
  const session = connectHttp2(`http://127.0.0.1:${port}`, { maxHeaderListPairs: 4_000 }).on('error', () => {});
  const pairs = (raw: string[]): [string, string][] =>
    raw.flatMap((name, at) => (at % 2 === 0 && name[0] !== ':' ? [[name, raw[at + 1]!] as [string, string]] : []));
  try {
    const stream = session.request({ ':authority': web, ...headers }, { endStream: body === undefined });
    if (body !== undefined) stream.end(body, 'latin1');
    stream.on('headers', (head) => {
      seen.interim = `${seen.interim ?? ''}${head[':status']};`;
    });
    stream.on('response', (head, _flags, raw: string[] = []) => {
      seen.status = `${head['x-instance'] === undefined ? 'own ' : ''}${head[':status']}`;
      seen.fields = describe(pairs(raw));
    });
    stream.on('trailers', (_head, _flags, raw: string[] = []) => {
      seen.trailers = describe(pairs(raw));
    });
    seen.body = brief(Buffer.concat(await stream.toArray()).toString('latin1'));
    if (seen.status === undefined || stream.rstCode) throw new Error('reset');
  } finally {
    session.destroy();
  }
}
