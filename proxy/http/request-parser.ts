// Adapter: node:http parses the requests of one HTTP/1 connection. It gets a stream of its own
// instead of the socket, and its responses are dropped: on a socket it would close when the client
// ends its side, and it changes some bytes of headers and cannot forward every 1xx response.

import { createServer, IncomingMessage, type ServerResponse } from 'node:http';
import { Duplex, type DuplexOptions } from 'node:stream';
import { fieldsWhere, forwardedTrailers, linesOf, MessageError, type RawHeaders } from './header-fields.ts';
import { type RequestHead, readRequestHead } from './request-fields.ts';

export interface ParsedRequest {
  readonly head: RequestHead;
  /** Parts of the body that the caller has not removed yet. */
  readonly chunks: Buffer[];
  /** Set when the request is complete. */
  trailers: RawHeaders | undefined;
}

const noBytes = Buffer.alloc(0);
const noHeaders = Object.freeze({});

/**
 * A request with only its raw headers, and its body in a list: running it as a stream would cost
 * more than parsing it. Without `headers`, node:http also leaves `Expect` to us.
 */
class Message extends IncomingMessage {
  override headers = noHeaders;
  readonly chunks: Buffer[] = [];

  override push(chunk: Buffer | null): boolean {
    if (chunk !== null) this.chunks.push(chunk);
    return true;
  }

  override resume(): this {
    return this;
  }
}

const streamOptions: DuplexOptions = {
  read() {},
  write: (_chunk, _encoding, done) => done(),
  decodeStrings: false,
  // Otherwise node:http stops reading when answers pile up. `read` lets only one chunk do that.
  writableHighWaterMark: 2 ** 30,
};

/** What node:http reports while it parses a chunk. `rest` follows an upgrade or CONNECT. */
let reports: { message?: Message; response?: ServerResponse; rest?: Buffer; error?: Error }[] = [];
const server = createServer({
  IncomingMessage: Message,
  maxHeaderSize: 64 * 1024,
  requireHostHeader: false,
  insecureHTTPParser: false,
  keepAliveTimeout: 0,
});
server.maxHeadersCount = 0;
server.on('request', (message, response) => reports.push({ message, response }));
for (const event of ['upgrade', 'connect']) server.on(event, (message, _, rest) => reports.push({ message, rest }));
server.on('clientError', (error) => reports.push({ error }));

export class RequestParser {
  /** Oldest first. The caller removes the first when it is complete and answered. */
  readonly requests: ParsedRequest[] = [];
  /** It is in the last request if that is incomplete, otherwise after it. */
  error: MessageError | undefined;
  #stream: Duplex | undefined;
  #open: { request: ParsedRequest; message: Message; response: ServerResponse } | undefined;
  /** Bytes that the body of an upgrade still has. node:http stops before it. */
  #left = 0;

  /** Reads nothing while the first request is complete. Returns how many bytes it has used. */
  read(chunk: Buffer): number {
    let rest = chunk;
    try {
      while (rest.length > 0 && this.error === undefined && this.requests[0]?.trailers === undefined)
        rest = this.#left > 0 ? this.#count(rest) : this.#parse(rest);
    } catch (error) {
      if (!(error instanceof MessageError)) throw error;
      this.error = error;
    }
    return chunk.length - rest.length;
  }

  close(): void {
    this.#stream?.destroy();
  }

  /** Returns the bytes after an upgrade or CONNECT. */
  #parse(chunk: Buffer): Buffer {
    if (this.#stream?.writable !== true) {
      this.close();
      this.#stream = new Duplex(streamOptions);
      server.emit('connection', this.#stream);
    }
    reports = [];
    // `read` emits the chunk at once if `push` has not.
    this.#stream.push(chunk);
    this.#stream.read();
    for (const { message, response, rest, error } of reports) {
      this.#collect();
      if (message === undefined) throw messageError(error!, chunk);
      const { method = '', url = '', httpVersion: version, rawHeaders } = message;
      if (version !== '1.0' && version !== '1.1') throw new MessageError(`HTTP/${version} is not supported`, 505);
      const head = readRequestHead({ method, url, version }, rawHeaders);
      const accepted = rest || head.upgrade === '' ? head : { ...head, upgrade: '' };
      const request: ParsedRequest = { head: accepted, chunks: message.chunks, trailers: undefined };
      if (rest === undefined) this.#open = { request, message, response: response! };
      else this.close();
      if (rest && method !== 'CONNECT' && (head.upgrade === '' || head.framing === 'chunked')) {
        // The offer is ignored, so node:http reads the request again without it, body included.
        const fields = linesOf(fieldsWhere(rawHeaders, (name) => name !== 'upgrade'));
        this.#parse(Buffer.from(`${method} ${url} HTTP/${version}\r\n${fields}\r\n`, 'latin1'));
        return rest;
      }
      this.requests.push(request);
      if (rest === undefined) continue;
      this.#left = method === 'CONNECT' ? 0 : Number(head.framing ?? 0);
      return this.#count(rest);
    }
    this.#collect();
    return noBytes;
  }

  #count(chunk: Buffer): Buffer {
    const [request, part] = [this.requests.at(-1)!, chunk.subarray(0, this.#left)];
    request.chunks.push(part);
    this.#left -= part.length;
    if (this.#left === 0) request.trailers = [];
    return chunk.subarray(part.length);
  }

  #collect(): void {
    if (this.#open === undefined) return;
    const { request, message, response } = this.#open;
    if (!message.complete) return;
    request.trailers = forwardedTrailers(message.rawTrailers);
    this.#open = undefined;
    // node:http keeps a request until it is answered. The stream drops the answer.
    response.sendDate = false;
    response.writeHead(200, ['Content-Length', '0']).end();
  }
}

function messageError({ code, message }: NodeJS.ErrnoException, chunk: Buffer): MessageError {
  const isMethod = code === 'HPE_INVALID_METHOD' && /^[\w-]+ \S+ HTTP\//.test(chunk.toString('latin1'));
  if (isMethod) return new MessageError('the HTTP port does not know this method; a TCP route passes it', 501);
  return new MessageError(`invalid request: ${message}`, code === 'HPE_HEADER_OVERFLOW' ? 431 : 400);
}
