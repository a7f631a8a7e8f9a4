// One request, one answer. This is the product's hot path: a request within one frame is decoded in
// place and, if its handler answers immediately, the answer is in the output buffer before the next
// frame is processed, without a promise or a timer.

import type { MaybePromise } from '../api/call.ts';
import { callerPath } from '../api/caller-path.ts';
import type { Method } from '../api/method.ts';
import { Status } from '../api/status.ts';
import { readUint32, writeUint32 } from '../http2/frame.ts';
import type { Http2Stream, StreamReceiver } from '../http2/stream.ts';
import { inParts, isLong, type LongShape, measureParts, type Part, writeParts } from '../protobuf/long-messages.ts';
import { smallRequestBytes } from './intake.ts';
import { MessageReader, type MessageSink, prefixBytes } from './message-reader.ts';
import { sendMessage } from './message-writer.ts';
import type { UnaryHandler, UnaryRoute } from './route.ts';
import { type CallContext, type RequestInfo, ServerCall } from './server-call.ts';
import { okTrailers, responseHead } from './status-fields.ts';

export class UnaryCall extends ServerCall implements StreamReceiver, MessageSink {
  readonly #method: Method;
  readonly #handler: UnaryHandler;
  readonly #longShape: LongShape | undefined;
  #reader: MessageReader | undefined = undefined;
  #request: unknown = undefined;
  #requests = 0;
  /** A large request, until the intake lets it be decoded. */
  #undecoded: Buffer | undefined = undefined;
  /** What the intake has counted as in progress. */
  #startedBytes = 0;

  constructor(stream: Http2Stream, info: RequestInfo, context: CallContext, route: UnaryRoute) {
    super(stream, info, context, route.stats);
    this.#method = route.method;
    this.#handler = route.handler;
    this.#longShape = route.longShape;
    context.intake.calls++;
  }

  data(source: Buffer, start: number, end: number, endStream: boolean): void {
    if (this.finished) return;
    if (this.#reader === undefined && this.#requests === 0 && this.#isWhole(source, start, end)) {
      this.messageBytes(source, start + prefixBytes, end);
    } else if (end > start) {
      this.#read(source, start, end);
    }
    if (endStream) this.#handle();
  }

  /** The usual case: the frame is one uncompressed message. */
  #isWhole(source: Buffer, start: number, end: number): boolean {
    const length = end - start - prefixBytes;
    if (length < 0 || length > this.context.messageBytesMax) return false;
    return source[start] === 0 && readUint32(source, start + 1) === length;
  }

  #read(source: Buffer, start: number, end: number): void {
    this.#reader ??= new MessageReader(this.messageLimits());
    try {
      this.#reader.push(source, start, end, this);
    } catch (error) {
      this.#reader.discard();
      this.endWithError(error);
    }
  }

  messageBytes(source: Buffer, start: number, end: number): boolean {
    this.#requests++;
    this.stats.received(end - start);
    if (this.#requests > 1) {
      this.endWith(Status.INTERNAL, 'cardinality violation: received multiple request messages for a unary call');
      return false;
    }
    if (end - start > smallRequestBytes) this.#undecoded = source.subarray(start, end);
    else this.#decode(source, start, end);
    return !this.finished;
  }

  #decode(source: Buffer, start: number, end: number): void {
    try {
      this.#request = this.#method.request.read(source, start, end);
    } catch (error) {
      this.endWithMalformed(error);
    }
  }

  /** Request trailers mean nothing to gRPC; they end the request like an empty frame. */
  trailers(): void {
    this.#handle();
  }

  drained(): void {}

  protected override finish(status: Status): void {
    super.finish(status);
    this.#reader?.discard();
    this.#undecoded = undefined;
    this.context.intake.calls--;
    if (this.#startedBytes > 0) this.context.intake.end(this.#startedBytes);
  }

  #handle(): void {
    if (this.finished) return;
    if (this.#requests === 0 || this.#reader?.midMessage === true) {
      this.endWith(Status.INTERNAL, 'cardinality violation: received no whole request message for a unary call');
      return;
    }
    if (this.#undecoded === undefined) {
      this.#call();
      return;
    }
    const [{ intake }, bytes] = [this.context, this.#undecoded.length];
    if (intake.tryStart(bytes)) {
      this.#startLarge();
      return;
    }
    this.armDeadline();
    // A view would keep the whole chunk that it arrived in.
    if (this.#reader === undefined) this.#undecoded = Buffer.from(this.#undecoded);
    intake.wait({ bytes, isOver: () => this.finished || this.stream.closed, start: () => this.#startLarge() });
  }

  #startLarge(): void {
    const bytes = this.#undecoded!;
    this.#undecoded = undefined;
    this.#startedBytes = bytes.length;
    this.#decode(bytes, 0, bytes.length);
    if (!this.finished) this.#call();
  }

  #call(): void {
    let response: MaybePromise<unknown>;
    try {
      response = this.#handler(this.#request, this);
    } catch (error) {
      this.endWithError(error);
      return;
    }
    if (response instanceof Promise) this.#await(response);
    else this.#answer(response);
  }

  #await(response: Promise<unknown>): void {
    this.armDeadline();
    response.then(
      (message) => this.#answer(message),
      (error: unknown) => this.endWithError(error),
    );
  }

  #answer(response: unknown): void {
    if (this.finished) return;
    if (this.stream.host.sender.overloaded) {
      this.endWith(Status.RESOURCE_EXHAUSTED, 'grpc: the client leaves too many answers unread');
      return;
    }
    const codec = this.#method.response;
    if (isLong(this.#longShape, response)) {
      this.#answerInParts(inParts(this.#longShape!, response)).catch((error: unknown) => this.endWithError(error));
      return;
    }
    const size = this.sizeOf(codec, response);
    if (size === undefined) return;
    this.finish(Status.OK);
    this.stats.sent(size);
    this.stream.sendHeaders(responseHead, false);
    sendMessage(this.stream, codec, { message: response, size, endStream: false });
    this.stream.sendTrailers(okTrailers);
  }

  /** Encodes a long answer over several turns, into one buffer, as long as somebody wants it. */
  async #answerInParts(parts: readonly Part[]): Promise<void> {
    const size = await this.#inTurns(measureParts(parts));
    if (size === undefined || !this.isSendable(size)) return;
    await this.holdBytes(size);
    if (this.finished) return;
    const target = Buffer.allocUnsafe(prefixBytes + size);
    target[0] = 0;
    const end = await this.#inTurns(writeParts(parts, target, writeUint32(target, 1, size)));
    if (end === undefined) return;
    this.finish(Status.OK);
    this.stats.sent(size);
    this.stream.sendHeaders(responseHead, false);
    this.stream.sendData(target, false);
    this.stream.sendTrailers(okTrailers);
  }

  /** What `steps` returns, one step a turn; undefined when the call ended before. */
  async #inTurns<T>(steps: Generator<void, T>): Promise<T | undefined> {
    while (!this.finished) {
      const step = steps.next();
      if (step.done === true) return step.value;
      await this.context.turns.next(callerPath(this));
    }
    return undefined;
  }
}
