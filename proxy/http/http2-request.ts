// A request on an HTTP/2 stream that is no gRPC call. It goes to an instance as HTTP/1.1, which
// every web server understands.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { ErrorCode } from '../../common/wire/http2/error-code.ts';
import { type HeaderField, makeField } from '../../common/wire/http2/header-field.ts';
import { type RequestHead as Http2Head, unknownLength } from '../../common/wire/http2/header-rules.ts';
import { encodeStateless } from '../../common/wire/http2/hpack-encoder.ts';
import type { Http2Stream, StreamReceiver } from '../../common/wire/http2/stream.ts';
import { ClientBytes } from '../sockets/client-bytes.ts';
import type { ClientRequest, Peer, RequestListener } from './client-request.ts';
import { linesOf, splitLines } from './field-lines.ts';
import { forwardedTrailers, type RawHeaders } from './header-fields.ts';
import { readRequestHead } from './request-fields.ts';
import type { RequestHead } from './request-head.ts';
import type { ResponseHead } from './response-head.ts';

const noBytes: Buffer = Buffer.alloc(0);
/** How long the end of an early response waits for a request that is dropped or stands still. */
const lingerMs = 2_000;
/** A stream that waits for its instance keeps up to one window of its body in memory. */
const heldBytesMax = 1024 * 1024;
const connectionBytesMax = 128 * 1024 * 1024;

export interface Http2Peer extends Peer {
  /** What the incomplete bodies of the connection may keep in memory. */
  heldBytes: number;
}

export interface Http2RequestParts {
  readonly stream: Http2Stream;
  readonly head: Http2Head;
  readonly hasBody: boolean;
  readonly peer: Http2Peer;
  readonly clock: Clock;
}

export class Http2Request implements ClientRequest, StreamReceiver {
  readonly head: RequestHead;
  readonly body: ClientBytes;
  readonly peer: Http2Peer;
  listener: RequestListener | undefined;
  readonly #stream: Http2Stream;
  readonly #clock: Clock;
  #heldBytes = 0;
  /** Set when the response is complete. */
  #trailers: RawHeaders | undefined;
  #linger: Timer | undefined;

  constructor({ stream, head, hasBody, peer, clock }: Http2RequestParts) {
    const { method, path, authority, contentLength, fields } = head;
    const raw = rawOf(fields.filter(({ name }) => !name.startsWith(':')));
    // RFC 9113 section 8.3.1: a Host that differs from :authority is a second one, and is refused.
    const isNamed = authority === '' || fields.some(({ name, value }) => name === 'host' && value === authority);
    if (!isNamed) raw.push('host', authority);
    if (hasBody && contentLength === unknownLength) raw.push('transfer-encoding', 'chunked');
    // The engine has checked the fields, so this does not throw.
    this.head = readRequestHead({ method, url: path, version: '2' }, linesOf(raw));
    this.body = new ClientBytes(stream);
    this.peer = peer;
    this.#stream = stream;
    this.#clock = clock;
    if (!hasBody) this.body.end();
  }

  sendHead({ status, lines }: ResponseHead): void {
    const fields = fieldsOf(splitLines(lines));
    this.#stream.sendHeaders(encodeStateless([makeField(':status', String(status)), ...fields]), false);
  }

  sendData(chunk: Buffer): void {
    if (chunk.length > 0) this.#stream.sendData(Buffer.from(chunk), false);
  }

  /** Ending before the request resets the stream, and curl then drops the response unread. */
  sendEnd(trailers: RawHeaders): void {
    this.#trailers = trailers;
    if (this.body.isComplete) {
      this.#end();
      return;
    }
    let { length } = this.body;
    this.#linger = this.#clock.every(lingerMs, () => {
      if (this.listener !== undefined && (this.body.length > length || !this.body.isAwaited)) length = this.body.length;
      else {
        this.#end();
        this.aborted();
      }
    });
  }

  flush(): boolean {
    return this.#trailers !== undefined || this.#stream.writable;
  }

  release(): void {
    this.listener = undefined;
    this.body.forget();
    if (this.#trailers === undefined) this.#stream.reset(ErrorCode.INTERNAL_ERROR);
    this.#hold(0);
  }

  takeOver(): never {
    throw new Error('a stream of HTTP/2 has no socket');
  }

  // Called by the stream.

  headers(): void {}

  data(source: Buffer, start: number, end: number, endStream: boolean): void {
    this.body.add(source.subarray(start, end));
    if (endStream) this.trailers([]);
    else if (this.#trailers === undefined) this.#hold(Math.min(this.body.length, heldBytesMax));
    if (this.#heldBytes === 0 || this.peer.heldBytes <= connectionBytesMax) return;
    this.#stream.reset(ErrorCode.ENHANCE_YOUR_CALM);
    this.aborted();
  }

  trailers(fields: readonly HeaderField[]): void {
    this.#hold(0);
    this.body.end(forwardedTrailers(rawOf(fields)));
    if (this.#trailers !== undefined) this.#end();
  }

  aborted(): void {
    this.#hold(0);
    this.listener?.clientLeft();
    this.#linger?.cancel();
  }

  drained(): void {
    this.listener?.clientDrained();
  }

  #hold(bytes: number): void {
    this.peer.heldBytes += bytes - this.#heldBytes;
    this.#heldBytes = bytes;
  }

  #end(): void {
    this.#linger?.cancel();
    if (this.#trailers!.length === 0) this.#stream.sendData(noBytes, true);
    else this.#stream.sendTrailers(encodeStateless(fieldsOf(this.#trailers!)));
  }
}

export function rawOf(fields: readonly HeaderField[]): string[] {
  const raw: string[] = [];
  for (const { name, value } of fields) raw.push(name, value);
  return raw;
}

export function fieldsOf(raw: RawHeaders): HeaderField[] {
  const fields: HeaderField[] = [];
  for (let at = 0; at + 1 < raw.length; at += 2) fields.push(makeField(raw[at]!.toLowerCase(), raw[at + 1]!));
  return fields;
}
