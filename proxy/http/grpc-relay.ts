// The protocol of gRPC calls: the client's stream on one side, a stream to an instance on the
// other. Messages, trailers and resets pass unchanged. No header says that a call may be repeated,
// so only one that an instance has certainly not processed goes to the next. There is no time limit
// for an instance that runs, because clients have deadlines and streams may be silent. Other requests to a gRPC
// service come here too (http2-side.ts), with the limits and repeats of HTTP.

import { isOwnUserAgent } from '../../common/http/own-user-agent.ts';
import { Status } from '../../common/wire/api/status.ts';
import { isGrpc } from '../../common/wire/grpc/server-connection.ts';
import { errorResponse, errorTrailers } from '../../common/wire/grpc/status-fields.ts';
import { ErrorCode } from '../../common/wire/http2/error-code.ts';
import { type HeaderField, makeField } from '../../common/wire/http2/header-field.ts';
import type { RequestHead } from '../../common/wire/http2/header-rules.ts';
import { encodeStateless } from '../../common/wire/http2/hpack-encoder.ts';
import type { AbortCause, Http2Stream, StreamReceiver } from '../../common/wire/http2/stream.ts';
import type { AccessRecord } from '../access-log.ts';
import { Attempts } from '../attempts/attempts.ts';
import type { Leg } from '../attempts/leg.ts';
import type { Failure, Repeat, Target, Work } from '../attempts/work.ts';
import { ClientBytes, type Sink } from '../sockets/client-bytes.ts';
import type { Peer } from './client-request.ts';
import { repeats } from './exchange.ts';
import { forwardedTrailers } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import { fieldsOf, rawOf } from './http2-request.ts';
import type { Http2Upstream } from './http2-upstream.ts';
import { type Refusal, refusalOfFailure } from './refusal.ts';
import { withForwarded } from './request-fields.ts';
import { recordOf } from './request-record.ts';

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
  readonly #target: Target;
  readonly #attempts: Attempts;
  readonly #messages: ClientBytes;
  /** The stream of the leg that has answered, or else of the latest one. */
  #instance: Http2Stream | undefined;
  /** The request has ended with its headers. */
  #isBare = false;
  /** The HTTP status, for the metrics; 0 until the response begins. */
  #httpStatus = 0;
  #status: string | undefined;

  constructor(context: HttpContext, call: GrpcCall, target: Target) {
    this.#context = context;
    this.#call = call;
    this.#target = target;
    this.#messages = new ClientBytes(call.client);
    this.#attempts = new Attempts(context, this, {
      target,
      limits: isGrpc(call.head) ? context.limits.call : context.limits.request,
      request: this,
      address: call.peer.address,
      sender: call.peer.sender,
      protocol: 'grpc',
      isProbe: call.head.fields.some(({ name, value }) => name === 'user-agent' && isOwnUserAgent(value)),
    });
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
    return !isGrpc(this.#call.head) && this.#instance !== undefined && this.#messages.isAwaited;
  }

  get repeat(): Repeat {
    if (!this.#messages.isKept) return 'never';
    return repeats.get(this.#call.head.method) ?? 'unprocessed';
  }

  header(lowerName: string): string | undefined {
    return headerOf(this.#call.head, lowerName);
  }

  open(leg: Leg): void {
    const { http2Pool } = this.#context;
    const waiting = {
      limits: this.#attempts.limits,
      fields: this.#call.head.fields,
      ready: (upstream: Http2Upstream) => this.#send(leg, upstream),
      failed: (cause: string) => leg.lost('broken', cause),
    };
    leg.cancel = () => http2Pool.cancel(leg, waiting);
    http2Pool.request(leg, waiting);
  }

  abort(failure: Failure): void {
    const { client, head } = this.#call;
    const refusal = refusalOfFailure(failure, this.#target);
    const text = `rollcall: ${refusal.message}`;
    const [status, httpStatus] =
      failure.kind === 'denied' ? [Status.PERMISSION_DENIED, 403] : [Status.UNAVAILABLE, 503];
    if (this.#httpStatus === 0) refuseCall(this.#call, status, refusal);
    else if (isGrpc(head)) client.sendTrailers(errorTrailers(status, text));
    else client.reset(ErrorCode.INTERNAL_ERROR);
    this.#httpStatus ||= isGrpc(head) ? httpStatus : refusal.status;
    this.#status = String(status);
  }

  ended(service: string): void {
    this.#messages.forget();
    this.#context.metrics.finished(service, this.#httpStatus);
  }

  record(): AccessRecord {
    return callRecord(this.#call, this.#status, this.#httpStatus);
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
    const { legs } = this.#attempts;
    for (const leg of legs) leg.askServer();
    return legs.length === 0 || legs.some(({ unansweredMs }) => unansweredMs === undefined);
  }

  #send(leg: Leg, upstream: Http2Upstream): void {
    if (!this.#messages.isKept) {
      leg.lost('declined', 'the body has become too long for a hedge');
      return;
    }
    const receiver = this.#receiverFor(leg, () => instance);
    const instance: Http2Stream = upstream.open(receiver, this.#call.head, () => this.#fields(), this.#isBare);
    const sink: Sink = {
      write(chunk) {
        leg.sent(chunk.length);
        return instance.sendData(chunk, false);
      },
      end(trailers) {
        if (trailers.length === 0) instance.sendData(noBytes, true);
        else instance.sendTrailers(encodeStateless(fieldsOf(trailers)));
      },
    };
    this.#instance = instance;
    leg.link = upstream;
    leg.cancel = () => {
      this.#messages.detach(sink);
      instance.cancel();
    };
    leg.connected();
    leg.sent(0);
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
      isGrpc(head) ? makeField('via', this.#context.via.replace('1.1 ', '2.0 ')) : makeField('cdn-loop', 'rollcall'),
    ];
  }

  #receiverFor(leg: Leg, streamOf: () => Http2Stream): StreamReceiver {
    const { client } = this.#call;
    const end = (fields: readonly HeaderField[]): void => {
      this.#status = fields.find(({ name }) => name === 'grpc-status')?.value;
      if (this.#httpStatus >= 500) leg.judged(`status ${this.#httpStatus}`);
      else leg.judged(serverErrors.includes(this.#status ?? '') ? `gRPC status ${this.#status}` : undefined, 'grpc');
      this.#attempts.finish();
    };
    return {
      headers: ({ status, fields }, endStream) => {
        leg.received(0);
        if (this.#attempts.discards(leg, status)) return;
        client.sendHeaders(encodeStateless(fields), endStream);
        if (status < 200) return;
        this.#httpStatus = status;
        this.#instance = streamOf();
        leg.answered();
        this.#messages.forget();
        if (endStream) end(fields);
      },
      data: (source, start, stop, endStream) => {
        leg.received(stop - start);
        // A stream may never end, so its first message is its outcome until then.
        if (leg.bytesReceived === stop - start && this.#httpStatus < 500) leg.judged(undefined);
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
        if (unprocessed || source !== 'peer' || (this.#httpStatus === 0 && repeats.has(this.#call.head.method))) {
          leg.lost(unprocessed ? 'declined' : 'broken', message);
          return;
        }
        client.reset(code as ErrorCode);
        this.#attempts.finish(message);
      },
      drained: () => this.#messages.drained(),
    };
  }
}

/** gRPC reports errors under the HTTP status 200, which any other client would take for a success. */
export function refuseCall({ client, head }: GrpcCall, grpcStatus: Status, { error, message, status }: Refusal): void {
  const plain = [makeField(':status', String(status)), makeField('proxy-status', `rollcall; error=${error}`)];
  const fields = isGrpc(head) ? errorResponse(grpcStatus, `rollcall: ${message}`) : encodeStateless(plain);
  client.sendHeaders(fields, true);
}

/** A request that is no gRPC call is logged like any other one of HTTP. */
export function callRecord({ head, peer }: GrpcCall, grpcStatus: string | undefined, status: number): AccessRecord {
  const { authority: host, method, path } = head;
  return recordOf(
    isGrpc(head)
      ? { kind: 'grpc', client: peer.address, host, path, status: grpcStatus }
      : { kind: 'http', client: peer.address, method, host, path, status },
    headerOf(head, 'traceparent'),
  );
}

function headerOf({ fields }: RequestHead, lowerName: string): string | undefined {
  return fields.find(({ name }) => name === lowerName)?.value;
}
