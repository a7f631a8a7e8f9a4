// The HTTP half of HTTP/2: turns requests that are not gRPC into the objects that node:http would
// create, so that koa's routes and the gateway serve them unchanged. The engine (common/wire)
// handles connections, streams and their limits; this file handles a single request: its objects,
// its share of the connection's memory, and its end.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import { Status } from '../../wire/api/status.ts';
import type { HttpFallback } from '../../wire/grpc/server-connection.ts';
import { ErrorCode } from '../../wire/http2/error-code.ts';
import { type HeaderField, makeField } from '../../wire/http2/header-field.ts';
import { type RequestHead, unknownLength } from '../../wire/http2/header-rules.ts';
import { encodeStateless } from '../../wire/http2/hpack-encoder.ts';
import type { Http2Stream, StreamReceiver } from '../../wire/http2/stream.ts';
import { drainedBytesMax } from '../gateway/request-body.ts';
import { sendError } from '../gateway/unary-endpoint.ts';
import { answer, type ErrorAnswer } from '../routes/error-answer.ts';
import { Http2Request } from './http2-request.ts';
import { Http2Response } from './http2-response.ts';
import { RequestQueue, startsPerTurnMin, type WaitingRequest } from './request-queue.ts';

export interface Http2SideOptions {
  /** `Gateway.handle`, or koa's callback. */
  readonly handle: (request: IncomingMessage, response: ServerResponse) => void;
  readonly clock: Clock;
  /** The most that any reader keeps of one body; readers drop larger bodies or split them. */
  readonly bodyBytesMax: number;
}

/** Limit for the half-received bodies of one connection, as for gRPC (grpc/server.ts). */
const connectionBytesMax = 128 * 1024 * 1024;

const continueBlock = encodeStateless([makeField(':status', '100')]);

/**
 * The response to a refused request waits for the rest of its body if the length is known and at
 * most this, and no longer than this.
 */
const awaitedBytesMax = drainedBytesMax;
const awaitedMs = 10_000;

/** For `GrpcServerOptions.fallback`: handles the plain requests of each connection. */
export function http2Side(options: Http2SideOptions): (socket: Duplex) => HttpFallback {
  const { clock } = options;
  const date = dateText(clock);
  const turns = new SharedTurns(clock, startsPerTurnMin);
  return (socket) => {
    const queue = new RequestQueue({ clock, turns });
    const context: ConnectionContext = { ...options, socket, date, queue, heldBytes: 0 };
    return (stream, head, endStream) => {
      const exchange = new HttpExchange(context, stream, head);
      exchange.begin(endStream);
      return exchange;
    };
  };
}

/**
 * The only place that treats an Http2Response as a ServerResponse; http2-response.ts lists the
 * members that it has.
 */
function asServerResponse(response: Http2Response): ServerResponse {
  return response as unknown as ServerResponse;
}

function isExpectation({ name, value }: HeaderField): boolean {
  return name === 'expect' && value.toLowerCase() === '100-continue';
}

function refusalOf({ method, authority, fields }: RequestHead): ErrorAnswer | undefined {
  if (method === 'CONNECT') return answer(Status.UNIMPLEMENTED, 'Method Not Allowed');
  // RFC 9113 section 8.3.1: do not trust such a request, because an intermediary that read only one
  // of the two may have been misled.
  const host = fields.find(({ name }) => name === 'host');
  if (host !== undefined && host.value !== authority) {
    return answer(Status.INVALID_ARGUMENT, 'the host header differs from :authority');
  }
  return undefined;
}

/** State shared by the requests of one connection. */
interface ConnectionContext extends Http2SideOptions {
  readonly socket: Duplex;
  readonly date: () => string;
  readonly queue: RequestQueue;
  /** Total bytes of the bodies that have not arrived completely. */
  heldBytes: number;
}

/** The objects that node:http would have created. */
interface HttpObjects {
  readonly request: Http2Request;
  readonly response: Http2Response;
}

class HttpExchange implements StreamReceiver, WaitingRequest {
  readonly #context: ConnectionContext;
  readonly #stream: Http2Stream;
  readonly #head: RequestHead;
  /**
   * Created when first needed: they take more memory than everything else that a waiting request
   * has.
   */
  #objects: HttpObjects | undefined;
  /** The whole request has arrived. */
  #hasEnded = false;
  /** This body's share of the connection's bytes. */
  #heldBytes = 0;
  /** Ends the response, which waits for the rest of the request. */
  #end: (() => void) | undefined;
  #endTimer: Timer | undefined;

  constructor(context: ConnectionContext, stream: Http2Stream, head: RequestHead) {
    this.#context = context;
    this.#stream = stream;
    this.#head = head;
  }

  begin(endStream: boolean): void {
    this.#hasEnded = endStream;
    const refusal = refusalOf(this.#head);
    if (refusal !== undefined) {
      sendError(asServerResponse(this.#made().response), refusal);
      return;
    }
    if (!endStream && this.#head.fields.some(isExpectation)) this.#stream.sendHeaders(continueBlock, false);
    this.#context.queue.add(this);
  }

  get isGone(): boolean {
    return this.#stream.closed || this.#objects?.response.writableEnded === true;
  }

  start(): void {
    const { request, response } = this.#made();
    this.#context.handle(request, asServerResponse(response));
  }

  #made(): HttpObjects {
    if (this.#objects !== undefined) return this.#objects;
    const stream = this.#stream;
    const { socket, date } = this.#context;
    const request = new Http2Request(socket, stream, this.#head);
    const response = new Http2Response({ stream, request, date, whenMayEnd: (end) => this.#whenMayEnd(end) });
    response.once('close', () => {
      this.#release();
      request.dropRest();
    });
    if (this.#hasEnded) request.finish();
    this.#objects = { request, response };
    return this.#objects;
  }

  headers(): void {}

  data(source: Buffer, start: number, end: number, endStream: boolean): void {
    const { request } = this.#made();
    if (!request.destroyed) {
      if (!this.#hold(end - start)) this.#refuse();
      else if (end > start) request.receive(source, start, end);
    }
    if (endStream) this.#finish();
  }

  trailers(): void {
    this.#finish();
  }

  aborted(): void {
    this.#release();
    this.#endTimer?.cancel();
    this.#objects?.request.destroy();
    this.#objects?.response.destroy();
  }

  drained(): void {
    this.#objects?.response.drained();
  }

  #finish(): void {
    this.#release();
    this.#hasEnded = true;
    this.#objects?.request.finish();
    this.#endNow();
  }

  #hold(bytes: number): boolean {
    const more = Math.min(bytes, this.#context.bodyBytesMax - this.#heldBytes);
    this.#heldBytes += more;
    this.#context.heldBytes += more;
    return this.#context.heldBytes <= connectionBytesMax;
  }

  #release(): void {
    this.#context.heldBytes -= this.#heldBytes;
    this.#heldBytes = 0;
  }

  #refuse(): void {
    const refusal = answer(Status.RESOURCE_EXHAUSTED, 'too many half-received requests on this connection');
    const { request, response } = this.#made();
    if (response.headersSent) this.#stream.reset(ErrorCode.ENHANCE_YOUR_CALM);
    else sendError(asServerResponse(response), refusal);
    request.dropRest();
  }

  /**
   * If a response ends before its request, the engine resets the stream (RFC 9113 section 8.1), and
   * curl then drops the response unread. So the end of the response waits for a body that will soon
   * be complete.
   */
  #whenMayEnd(end: () => void): void {
    const missing = this.#stream.bytesExpected;
    if (this.#stream.remoteEnded || missing === unknownLength || missing > awaitedBytesMax) {
      end();
      return;
    }
    this.#end = end;
    this.#endTimer = this.#context.clock.after(awaitedMs, () => this.#endNow());
  }

  #endNow(): void {
    this.#endTimer?.cancel();
    const end = this.#end;
    this.#end = undefined;
    end?.();
  }
}

/** The current time as an HTTP date, formatted once a second. */
function dateText(clock: Clock): () => string {
  let second = Number.NaN;
  let text = '';
  return () => {
    const now = Math.floor(clock.wallMs() / 1000);
    if (now !== second) {
      second = now;
      text = new Date(now * 1000).toUTCString();
    }
    return text;
  };
}
