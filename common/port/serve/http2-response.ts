// The response to a request that came over HTTP/2: the part of node:http's ServerResponse that koa
// and the gateway use, written to a stream of our HTTP/2 engine. Node's own class cannot be used,
// because it writes HTTP/1.1 itself.

import { type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse, STATUS_CODES } from 'node:http';
import { Writable } from 'node:stream';
import { ErrorCode } from '../../wire/http2/error-code.ts';
import { type HeaderField, HeaderKind, isConnectionSpecific, makeField } from '../../wire/http2/header-field.ts';
import { encodeStateless } from '../../wire/http2/hpack-encoder.ts';
import type { Http2Stream } from '../../wire/http2/stream.ts';

/** How many bytes of a response may wait here, in addition to those that the stream has queued. */
const waitingBytes = 64 * 1024;
const noBytes: Buffer = Buffer.alloc(0);

type HeaderValue = number | string | readonly string[];
/** The members of ServerResponse that are implemented here. Add others when they are needed. */
type Members =
  | 'statusCode'
  | 'statusMessage'
  | 'headersSent'
  | 'finished'
  | 'req'
  | 'getHeader'
  | 'getHeaderNames'
  | 'getHeaders'
  | 'hasHeader'
  | 'removeHeader'
  | 'flushHeaders';

export interface Http2ResponseParts {
  readonly stream: Http2Stream;
  readonly request: IncomingMessage;
  /** Runs `end` once the peer may see that the response is complete. */
  readonly whenMayEnd: (end: () => void) => void;
  /** The value of the Date field (RFC 9110 section 6.6.1). */
  readonly date: () => string;
}

export class Http2Response extends Writable implements Pick<ServerResponse, Members> {
  statusCode = 200;
  /** HTTP/2 has no status text; this one is only for code that reads it back. */
  statusMessage = '';
  headersSent = false;
  readonly req: IncomingMessage;
  /**
   * There is no socket per response. Code that watches the socket for the end (on-finished) then
   * watches only the response.
   */
  readonly socket = null;
  readonly #parts: Http2ResponseParts;
  readonly #headers = new Map<string, HeaderValue>();
  /** Reports a completed write once the full stream has drained. */
  #whenDrained: (() => void) | undefined;
  #ended = false;

  constructor(parts: Http2ResponseParts) {
    super({ highWaterMark: waitingBytes, decodeStrings: true });
    this.req = parts.request;
    this.#parts = parts;
  }

  get finished(): boolean {
    return this.writableEnded;
  }

  setHeader(name: string, value: HeaderValue): this {
    if (this.headersSent) throw new Error(`cannot set the header ${name}: the headers have been sent`);
    this.#headers.set(name.toLowerCase(), value);
    return this;
  }

  getHeader(name: string): number | string | string[] | undefined {
    return this.#headers.get(name.toLowerCase()) as number | string | string[] | undefined;
  }

  getHeaderNames(): string[] {
    return [...this.#headers.keys()];
  }

  getHeaders(): OutgoingHttpHeaders {
    return Object.fromEntries(this.#headers) as OutgoingHttpHeaders;
  }

  hasHeader(name: string): boolean {
    return this.#headers.has(name.toLowerCase());
  }

  removeHeader(name: string): void {
    this.#headers.delete(name.toLowerCase());
  }

  /** `headers` is a list of alternating names and values, or an object. */
  writeHead(status: number, headers: readonly string[] | Readonly<Record<string, HeaderValue>> = {}): this {
    this.statusCode = status;
    if (isList(headers)) {
      for (let at = 0; at + 1 < headers.length; at += 2) this.#append(headers[at]!, headers[at + 1]!);
    } else {
      for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    }
    this.flushHeaders();
    return this;
  }

  /** A list may repeat a name: `set-cookie`. */
  #append(name: string, value: string): void {
    const before = this.#headers.get(name.toLowerCase());
    if (before === undefined) this.setHeader(name, value);
    else this.setHeader(name, [...(typeof before === 'object' ? before : [String(before)]), value]);
  }

  flushHeaders(): void {
    if (!this.headersSent) this.#sendHeaders(false);
  }

  /** The stream accepts more data. */
  drained(): void {
    const whenDrained = this.#whenDrained;
    this.#whenDrained = undefined;
    whenDrained?.();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.flushHeaders();
    const { stream } = this.#parts;
    if (this.#isBodyless || chunk.length === 0 || stream.sendData(chunk, false)) done();
    // If the stream is closed, `done` is never called: `destroy` follows.
    else this.#whenDrained = done;
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#ended = true;
    this.#parts.whenMayEnd(() => {
      const { stream } = this.#parts;
      if (!this.headersSent) this.#sendHeaders(true);
      else stream.sendData(noBytes, true);
    });
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    // A response that has ended may still wait for the peer's flow-control windows; the engine
    // sends it without us.
    if (!this.#ended) this.#parts.stream.reset(ErrorCode.CANCEL);
    done(error);
  }

  /**
   * RFC 9110 sections 9.3.2, 15.3.5 and 15.4.5: these responses have no body, so written data is
   * dropped.
   */
  get #isBodyless(): boolean {
    return this.req.method === 'HEAD' || this.statusCode === 204 || this.statusCode === 304;
  }

  #sendHeaders(endStream: boolean): void {
    this.headersSent = true;
    this.statusMessage ||= STATUS_CODES[this.statusCode] ?? '';
    if (!this.#headers.has('date')) this.#headers.set('date', this.#parts.date());
    const fields: HeaderField[] = [makeField(':status', String(this.statusCode))];
    for (const [name, value] of this.#headers) {
      // RFC 9113 section 8.2.2: these fields describe an HTTP/1.1 connection.
      if (isConnectionSpecific(name)) continue;
      for (const one of typeof value === 'object' ? value : [value]) fields.push(checkedField(name, String(one)));
    }
    this.#parts.stream.sendHeaders(encodeStateless(fields), endStream);
  }
}

function isList(headers: readonly string[] | Readonly<Record<string, HeaderValue>>): headers is readonly string[] {
  return Array.isArray(headers);
}

function checkedField(name: string, value: string): HeaderField {
  const field = makeField(name, value.trim());
  if (field.kind === HeaderKind.MALFORMED)
    throw new Error(`the header ${name} has characters that HTTP does not allow`);
  return field;
}
