// The protocol of gRPC calls: the client's stream on one side, a stream to an instance on the
// other. Messages, trailers and resets pass unchanged. No header says that a call may be repeated,
// so only one that an instance has certainly not processed goes to the next. There is no time limit
// for an instance that runs, because clients have deadlines and streams may be silent. Other requests to a gRPC
// service come here too (http-sides.ts), with the limits and repeats of HTTP.

import { Status } from '../../common/wire/api/status.ts';
import { isGrpc } from '../../common/wire/grpc/server-connection.ts';
import { errorResponse, errorTrailers } from '../../common/wire/grpc/status-fields.ts';
import { ErrorCode } from '../../common/wire/http2/error-code.ts';
import { type HeaderField, makeField } from '../../common/wire/http2/header-field.ts';
import type { RequestHead } from '../../common/wire/http2/header-rules.ts';
import { encodeStateless } from '../../common/wire/http2/hpack-encoder.ts';
import type { AbortCause, Http2Stream, StreamReceiver } from '../../common/wire/http2/stream.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Attempt } from '../attempts/attempt.ts';
import { Attempts } from '../attempts/attempts.ts';
import type { Failure, Repeat, Target, Work } from '../attempts/work.ts';
import { ClientBytes, type Sink } from '../sockets/client-bytes.ts';
import type { Peer } from './client-request.ts';
import { forwardedTrailers } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import { fieldsOf, rawOf } from './http2-request.ts';
import type { Http2Upstream } from './http2-upstream.ts';
import { type AnyRequest, Outcome, repeats } from './outcome.ts';
import { grpcStatusOf, partsOf } from './refusal.ts';
import { withForwarded } from './request-fields.ts';

const noBytes: Buffer = Buffer.alloc(0);
/** What status 5xx is in HTTP. */
const serverErrors = [Status.UNKNOWN, Status.INTERNAL, Status.UNAVAILABLE, Status.DATA_LOSS].map(String);

export interface GrpcCall {
  readonly client: Http2Stream;
  readonly head: RequestHead;
  readonly peer: Peer;
}

export class GrpcRelay implements Work, StreamReceiver {
  readonly isRequest = true;
  readonly #context: HttpContext;
  readonly #call: GrpcCall;
  readonly #isGrpc: boolean;
  readonly #target: Target;
  readonly #outcome: Outcome;
  readonly #attempts: Attempts;
  readonly #messages: ClientBytes;
  /** The stream of the attempt that has answered, or else of the latest one. */
  #instance: Http2Stream | undefined;
  /** The request has ended with its headers. */
  #isBare = false;

  constructor(context: HttpContext, call: GrpcCall, target: Target) {
    this.#context = context;
    this.#call = call;
    this.#isGrpc = isGrpc(call.head);
    this.#target = target;
    this.#messages = new ClientBytes(call.client);
    this.#outcome = new Outcome(context, describeCall(call));
    const limits = this.#isGrpc ? context.limits.call : context.limits.request;
    this.#attempts = new Attempts(context, this, this.#outcome.plan(target, limits, 'grpc'));
  }

  start(hasEnded: boolean): this {
    this.#isBare = hasEnded;
    if (hasEnded) this.#messages.end();
    this.#attempts.start();
    return this;
  }

  // Called by the loop.

  /** A gRPC stream may wait for either side. */
  get isClientsTurn(): boolean {
    return !this.#isGrpc && this.#instance !== undefined && this.#messages.isAwaited;
  }

  get repeat(): Repeat {
    if (!this.#messages.isKept) return 'never';
    return repeats.get(this.#call.head.method) ?? 'unprocessed';
  }

  open(attempt: Attempt): void {
    const { http2Pool } = this.#context;
    const waiting = {
      limits: this.#attempts.limits,
      fields: this.#call.head.fields,
      ready: (upstream: Http2Upstream) => this.#send(attempt, upstream),
      failed: (error: Error) => attempt.failed(error),
    };
    attempt.onCancel(() => http2Pool.cancel(attempt, waiting));
    http2Pool.request(attempt, waiting);
  }

  abort(failure: Failure): void {
    const hasBegun = this.#outcome.status !== 0;
    const refusal = this.#outcome.fail(failure, this.#target);
    if (!hasBegun) return;
    const { client } = this.#call;
    if (this.#isGrpc) client.sendTrailers(errorTrailers(grpcStatusOf(refusal), `rollcall: ${refusal.message}`));
    else client.reset(ErrorCode.INTERNAL_ERROR);
  }

  ended(service: string): void {
    this.#messages.forget();
    this.#outcome.ended(service);
  }

  record(): AccessRecord {
    return this.#outcome.record();
  }

  // Called by the client's stream.

  headers(): void {}

  data(source: Buffer, start: number, end: number, endStream: boolean): void {
    this.#messages.add(source.subarray(start, end));
    if (endStream) this.#messages.end();
  }

  trailers(fields: readonly HeaderField[]): void {
    this.#messages.end(forwardedTrailers(rawOf(fields)));
  }

  aborted({ message }: AbortCause): void {
    this.#attempts.finish(`client: ${message}`);
  }

  drained(): void {
    this.#instance?.resume();
  }

  askServer(): boolean {
    const { active } = this.#attempts;
    for (const attempt of active) attempt.askServer();
    return active.length === 0 || active.some(({ unansweredMs }) => unansweredMs === undefined);
  }

  #send(attempt: Attempt, upstream: Http2Upstream): void {
    if (!this.#messages.isKept) {
      attempt.lost('declined', 'the body has become too long for a hedge');
      return;
    }
    const receiver = this.#receiverFor(attempt, () => instance);
    const instance: Http2Stream = upstream.open(receiver, this.#call.head, () => this.#fields(), this.#isBare);
    const sink: Sink = {
      write(chunk) {
        attempt.sent(chunk.length);
        return instance.sendData(chunk, false);
      },
      end(trailers) {
        if (trailers.length === 0) instance.sendData(noBytes, true);
        else instance.sendTrailers(encodeStateless(fieldsOf(trailers)));
      },
    };
    this.#instance = instance;
    attempt.use(upstream);
    attempt.onCancel(() => {
      this.#messages.detach(sink);
      instance.cancel();
    });
    attempt.connected();
    attempt.sent(0);
    this.#messages.attach(sink);
  }

  #fields(): HeaderField[] {
    const { head, peer } = this.#call;
    const origin = this.#context.originOf(peer, head.authority);
    const fields = head.fields.filter(({ name }) => !name.startsWith(':') && name !== 'host');
    return [
      makeField(':method', head.method),
      makeField(':scheme', 'http'),
      makeField(':path', head.path),
      makeField(':authority', head.authority),
      ...(origin === undefined ? fields : fieldsOf(withForwarded(rawOf(fields), origin))),
      this.#isGrpc ? makeField('via', this.#context.via.replace('1.1 ', '2.0 ')) : makeField('cdn-loop', 'rollcall'),
    ];
  }

  #receiverFor(attempt: Attempt, streamOf: () => Http2Stream): StreamReceiver {
    const [{ client }, outcome] = [this.#call, this.#outcome];
    const end = (fields: readonly HeaderField[]): void => {
      const status = fields.find(({ name }) => name === 'grpc-status')?.value;
      outcome.grpcStatus = status;
      if (outcome.error !== undefined) attempt.judged(outcome.error);
      else attempt.judged(serverErrors.includes(status ?? '') ? `gRPC status ${status}` : undefined, 'grpc');
      this.#attempts.finish();
    };
    return {
      headers: ({ status, fields }, endStream) => {
        attempt.received(0);
        if (this.#attempts.discards(attempt, status)) return;
        client.sendHeaders(encodeStateless(fields), endStream);
        if (status < 200) return;
        this.#instance = streamOf();
        outcome.answered(attempt, status);
        this.#messages.forget();
        if (endStream) end(fields);
      },
      data: (source, start, stop, endStream) => {
        attempt.received(stop - start);
        // A stream may never end, so its first message is its outcome until then.
        if (attempt.bytesReceived === stop - start && outcome.error === undefined) attempt.judged(undefined);
        const hasRoom = client.sendData(source.subarray(start, stop), endStream);
        if (endStream) end([]);
        else if (!hasRoom) this.#instance!.pause();
      },
      trailers: (fields) => {
        client.sendTrailers(encodeStateless(fields));
        end(fields);
      },
      aborted: ({ code, message, source, unprocessed }) => {
        // The reset of one instance must not end a request that another one may answer.
        if (unprocessed || source !== 'peer' || (outcome.status === 0 && repeats.has(this.#call.head.method))) {
          attempt.lost(unprocessed ? 'declined' : 'broken', message);
          return;
        }
        client.reset(code as ErrorCode);
        this.#attempts.finish(message);
      },
      drained: () => this.#messages.drained(),
    };
  }
}

export function describeCall({ client, head, peer }: GrpcCall): AnyRequest {
  const isCall = isGrpc(head);
  return {
    peer,
    isGrpc: isCall,
    method: head.method,
    host: head.authority,
    path: head.path,
    header: (lowerName) => head.fields.find(({ name }) => name === lowerName)?.value,
    refuse(refusal) {
      // gRPC reports errors under the HTTP status 200, which any other client would take for a success.
      if (isCall) return client.sendHeaders(errorResponse(grpcStatusOf(refusal), `rollcall: ${refusal.message}`), true);
      const { body, headers } = partsOf(refusal);
      client.sendHeaders(encodeStateless([makeField(':status', String(refusal.status)), ...fieldsOf(headers)]), false);
      client.sendData(head.method === 'HEAD' ? noBytes : body, true);
    },
  };
}
