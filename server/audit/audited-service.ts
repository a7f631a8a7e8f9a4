// Records the calls of a Service in the audit log: who made them, what they were about, and their
// result. The member that takes a call records it, once, whichever member leads.

import { Fifo } from '../../common/runtime/fifo.ts';
import type { Call, Outbound } from '../../common/wire/api/call.ts';
import { decorated, type StreamCall, type UnaryFunction } from '../../common/wire/api/decorated-service.ts';
import type { ResponseHeader, WatchResponse } from '../../common/wire/api/generated/messages.ts';
import type { MethodName, Service } from '../../common/wire/api/generated/service.ts';
import { proxyClientsName, proxyPathName } from '../../common/wire/api/proxy-path.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { BoundStream } from '../service/bound-stream.ts';
import type { AuditLog } from './audit-log.ts';
import { type CallKind, callKinds, type Details } from './call-details.ts';

export interface AuditOptions {
  readonly log: Pick<AuditLog, 'add'>;
  /** Whether to record reads too; those that are refused always are. */
  readonly reads: boolean;
}

export interface AuditedServiceOptions extends AuditOptions {
  readonly userOf: (call: Call) => string | undefined;
}

interface Outcome {
  readonly request: unknown;
  readonly response?: unknown;
  readonly error?: unknown;
}

type Answered = { readonly header?: ResponseHeader | undefined } | undefined;

const statusNames = new Map<number, string>(Object.entries(Status).map(([name, status]) => [status, name]));
/** What etcd says about callers without credentials. */
const refusals: ReadonlySet<string> = new Set([
  'etcdserver: user name is empty',
  'etcdserver: permission denied',
  'etcdserver: invalid auth token',
]);

export function auditedService(service: Service, options: AuditedServiceOptions): Service {
  return decorated(service, {
    unary: (call, name) => unary(call, name, options),
    stream: (call, name) => stream(call, name, options),
  });
}

function unary(handler: UnaryFunction, name: MethodName, options: AuditedServiceOptions): UnaryFunction {
  return (request, call) => {
    // Looked up before the call: it may change the password, and end the token.
    const record = new CallRecord(name, call, options);
    const answered = (response: unknown): unknown => {
      record.add({ request, response });
      return response;
    };
    const failed = (error: unknown): never => {
      record.add({ request, error });
      throw error;
    };
    let response: unknown;
    try {
      response = handler(request, call);
    } catch (error) {
      return failed(error);
    }
    return response instanceof Promise ? response.then(answered, failed) : answered(response);
  };
}

function stream(open: StreamCall, name: MethodName, options: AuditedServiceOptions): StreamCall {
  return (call, out) => {
    const audited = new AuditedStream(new CallRecord(name, call, options), name, out);
    return audited.open(() => open(call, audited));
  };
}

class CallRecord {
  readonly #options: AuditedServiceOptions;
  readonly #name: MethodName;
  readonly #call: Call;
  readonly #kind: CallKind<unknown, unknown>;
  readonly #user: string | undefined;

  constructor(name: MethodName, call: Call, options: AuditedServiceOptions) {
    this.#options = options;
    this.#name = name;
    this.#call = call;
    // Each kind expects the messages of its own call.
    this.#kind = callKinds[name] as CallKind<unknown, unknown>;
    this.#user = options.userOf(call);
  }

  add({ request, response, error }: Outcome): void {
    const { reads, log, userOf } = this.#options;
    if (!reads && !isRefusal(error) && this.#isRead(request)) return;
    const { peer, certificateName, metadata, person } = this.#call;
    const via = metadata.get(proxyPathName);
    log.add({
      call: this.#name,
      // This member may have learned the token only during the call.
      user: this.#user ?? userOf(this.#call),
      link: person?.isLink,
      subject: person?.subject,
      certificate: certificateName,
      address: peer,
      via,
      clients: via === undefined ? undefined : metadata.get(proxyClientsName),
      ...(request === undefined ? {} : this.#kind.details(request, response)),
      ...resultOf(error),
      revision: (response as Answered)?.header?.revision || undefined,
    });
  }

  #isRead(request: unknown): boolean {
    const { isRead } = this.#kind;
    return typeof isRead === 'boolean' ? isRead : isRead(request);
  }
}

/** The text of an unexpected error may hold anything, so only our own are logged. */
function resultOf(error: unknown): Details {
  if (error === undefined) return { result: 'OK' };
  if (!(error instanceof ApiError)) return { result: 'UNKNOWN' };
  return { result: statusNames.get(error.status), error: error.message };
}

function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && refusals.has(error.message);
}

/** Records each request of a stream when it is answered, or when the stream ends before. */
class AuditedStream extends BoundStream {
  readonly #record: CallRecord;
  readonly #name: MethodName;
  /** Not answered yet. The service keeps them too, so its limits apply. */
  readonly #requests: Fifo<unknown>;

  constructor(record: CallRecord, name: MethodName, out: Outbound<unknown>) {
    const requests = new Fifo<unknown>();
    super(out, (error) => {
      // The error is about the oldest request; the others were not looked at.
      if (requests.length > 0 || isRefusal(error)) record.add({ request: requests.shift(), error });
    });
    this.#record = record;
    this.#name = name;
    this.#requests = requests;
  }

  protected override received(message: unknown): void {
    if (this.#name !== 'watch' || (message as { createRequest?: unknown }).createRequest !== undefined) {
      this.#requests.push(message);
    }
    super.received(message);
  }

  override send(message: unknown): boolean {
    if (this.#name === 'watch') this.#watchAnswered(message as WatchResponse);
    else if (this.#name === 'leaseKeepAlive') this.#record.add({ request: this.#requests.shift(), response: message });
    return super.send(message);
  }

  /** Each creation has one answer, in order. */
  #watchAnswered({ created, canceled, cancelReason }: WatchResponse): void {
    if (!created) return;
    const request = this.#requests.shift();
    this.#record.add(canceled ? { request, error: watchError(cancelReason) } : { request });
  }
}

/** A refused watch is answered with the text of an error. */
function watchError(reason: string): ApiError {
  const refusal = [...refusals].find((each) => reason.endsWith(each));
  return new ApiError(refusal === undefined ? Status.INVALID_ARGUMENT : Status.PERMISSION_DENIED, refusal ?? reason);
}
