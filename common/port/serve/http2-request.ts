// A request received over HTTP/2, in the form in which node:http would deliver it: the same class,
// fed from a stream of our HTTP/2 engine instead of Node's parser. Data that arrives while no one
// reads is collected in one buffer, and the stream is paused.

import { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { ErrorCode } from '../../wire/http2/error-code.ts';
import type { RequestHead } from '../../wire/http2/header-rules.ts';
import type { Http2Stream } from '../../wire/http2/stream.ts';

const noBytes: Buffer = Buffer.alloc(0);

export class Http2Request extends IncomingMessage {
  readonly #stream: Http2Stream;
  /** The reader has room for more. */
  #isWanted = false;
  #hasEnded = false;
  /**
   * Bytes that have not been read yet: at most one flow-control window, in a buffer that grows with
   * them.
   */
  #gathered = noBytes;
  #gatheredBytes = 0;

  /**
   * The connection's socket supplies the peer's address. All requests share it, and none closes it.
   */
  constructor(socket: Duplex, stream: Http2Stream, head: RequestHead) {
    super(socket as Socket);
    this.#stream = stream;
    this.httpVersion = '2.0';
    this.httpVersionMajor = 2;
    this.httpVersionMinor = 0;
    this.method = head.method;
    this.url = head.path;
    this.headers = headersOf(head);
    this.rawHeaders = rawHeadersOf(head);
  }

  /** Receives the payload of a DATA frame. */
  receive(source: Buffer, start: number, end: number): void {
    if (this.destroyed) return;
    if (this.#isWanted) {
      this.#isWanted = this.push(source.subarray(start, end));
      return;
    }
    this.#gather(source, start, end);
    this.#stream.pause();
  }

  /** The whole request has arrived. */
  finish(): void {
    if (this.destroyed) return;
    this.complete = true;
    this.#hasEnded = true;
    if (this.#gatheredBytes === 0) this.push(null);
  }

  /**
   * The response is complete, so the rest of the request will not be read. That must not reset the
   * stream and take back the response.
   */
  dropRest(): void {
    this.#hasEnded = true;
    this.destroy();
    this.#stream.resume();
  }

  override _read(): void {
    if (this.#gatheredBytes > 0) {
      const bytes = this.#gathered.subarray(0, this.#gatheredBytes);
      this.#gathered = noBytes;
      this.#gatheredBytes = 0;
      this.push(bytes);
      if (this.#hasEnded) this.push(null);
    }
    this.#isWanted = true;
    this.#stream.resume();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#gathered = noBytes;
    this.#gatheredBytes = 0;
    if (!this.#hasEnded) this.#stream.reset(ErrorCode.CANCEL);
    done(error);
  }

  #gather(source: Buffer, start: number, end: number): void {
    const needed = this.#gatheredBytes + end - start;
    if (needed > this.#gathered.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, this.#gathered.length * 2));
      this.#gathered.copy(larger, 0, 0, this.#gatheredBytes);
      this.#gathered = larger;
    }
    source.copy(this.#gathered, this.#gatheredBytes, start, end);
    this.#gatheredBytes = needed;
  }
}

/**
 * If these headers are repeated, node:http keeps the first, because a list of their values would be
 * meaningless.
 */
const single = new Set(['authorization', 'content-length', 'content-type', 'host', 'user-agent']);

function headersOf(head: RequestHead): Record<string, string> {
  const headers: Record<string, string> = {};
  if (head.authority !== '') headers.host = head.authority;
  for (const { name, value } of head.fields) {
    if (name.startsWith(':')) continue;
    const before = headers[name];
    if (before === undefined) headers[name] = value;
    // RFC 9113 section 8.2.3: a cookie may be sent in several fields.
    else if (!single.has(name)) headers[name] = `${before}${name === 'cookie' ? '; ' : ', '}${value}`;
  }
  return headers;
}

function rawHeadersOf({ fields }: RequestHead): string[] {
  const raw: string[] = [];
  for (const { name, value } of fields) raw.push(name === ':authority' ? 'host' : name, value);
  return raw;
}
