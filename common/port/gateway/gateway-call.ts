// A call that came over HTTP or WebSocket: its metadata (from the request headers), deadline and
// cancellation. Metadata follows grpc-gateway: `Grpc-Metadata-X` becomes `x`, `Grpc-Timeout` the
// deadline, `Authorization` the token of etcd's auth (which etcd reads from either `token` or
// `authorization`).

import type { IncomingMessage } from 'node:http';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { certificateName } from '../../tls/client-certificate.ts';
import type { Call, MaybePromise } from '../../wire/api/call.ts';
import { callerPath, peerName } from '../../wire/api/caller-path.ts';
import { LargeAnswer, type LargeAnswers } from '../../wire/api/large-answers.ts';
import { proxyPathName } from '../../wire/api/proxy-path.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import { parseTimeout } from '../../wire/grpc/timeout.ts';

const metadataPrefix = 'grpc-metadata-';
const bearer = /^Bearer\s+/i;

/** The milliseconds of a `Grpc-Timeout` header (`250m`, `10S`); undefined without the header. */
function timeoutOf(request: IncomingMessage): number | undefined {
  const header = request.headers['grpc-timeout'];
  if (header === undefined) return undefined;
  const timeoutMs = parseTimeout(String(header));
  if (timeoutMs === undefined) {
    throw new ApiError(Status.INVALID_ARGUMENT, `invalid grpc-timeout: ${String(header).slice(0, 40)}`);
  }
  return timeoutMs;
}

export class GatewayCall implements Call {
  readonly timeoutMs: number | undefined;
  readonly #request: IncomingMessage;
  /** Overrides the Authorization header: a WebSocket sends its token as its subprotocol. */
  readonly #authorization: string | undefined;
  #metadata: ReadonlyMap<string, string> | undefined;
  #cancelled = false;
  #listeners: (() => void)[] = [];
  #deadline: Timer | undefined;
  /** Undefined once the call is over: reads after that are not counted. */
  #largeAnswers: LargeAnswers | undefined;
  #largeAnswer: LargeAnswer | undefined;

  /**
   * Throws an ApiError for a malformed `Grpc-Timeout`. Without `largeAnswers`, the response size
   * has no limit.
   */
  constructor(request: IncomingMessage, authorization?: string, largeAnswers?: LargeAnswers) {
    this.#request = request;
    this.#authorization = authorization;
    this.#largeAnswers = largeAnswers;
    this.timeoutMs = timeoutOf(request);
  }

  /** Built on first use, because most calls never need it. */
  get metadata(): ReadonlyMap<string, string> {
    this.#metadata ??= readMetadata(this.#request, this.#authorization);
    return this.#metadata;
  }

  get peer(): string {
    return peerName(this.#request.socket);
  }

  get authority(): string | undefined {
    return this.#request.headers.host;
  }

  get certificateName(): string | undefined {
    return certificateName(this.#request.socket);
  }

  get cancelled(): boolean {
    return this.#cancelled;
  }

  onCancel(listener: () => void): void {
    if (this.#cancelled) listener();
    else this.#listeners.push(listener);
  }

  holdBytes(bytes: number): MaybePromise<void> {
    if (this.#largeAnswers === undefined) return undefined;
    this.#largeAnswer ??= new LargeAnswer(this.#largeAnswers, callerPath(this));
    return this.#largeAnswer.take(bytes);
  }

  /** Starts the deadline, if the call has one; `expired` runs before the call is cancelled. */
  startDeadline(clock: Clock, expired: () => void): void {
    if (this.timeoutMs === undefined) return;
    this.#deadline = clock.after(this.timeoutMs, () => {
      expired();
      this.cancel();
    });
  }

  cancel(): void {
    this.settle();
    if (this.#cancelled) return;
    this.#cancelled = true;
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const listener of listeners) listener();
  }

  /** The call has been answered, so its deadline no longer matters. */
  settle(): void {
    this.#largeAnswers = undefined;
    this.#largeAnswer?.end();
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }
}

function readMetadata(request: IncomingMessage, override: string | undefined): ReadonlyMap<string, string> {
  const metadata = new Map<string, string>();
  // As over gRPC, it tells the programs of one client apart.
  const program = request.headers['user-agent'];
  if (program !== undefined) metadata.set('user-agent', program);
  for (const [name, value] of Object.entries(request.headers)) {
    if (!name.startsWith(metadataPrefix) || value === undefined) continue;
    metadata.set(name.slice(metadataPrefix.length), Array.isArray(value) ? value.join(', ') : value);
  }
  // A proxy passes requests of the v2 API on as HTTP, and names itself in a header.
  const via = request.headers[proxyPathName];
  if (via !== undefined) metadata.set(proxyPathName, String(via));
  const authorization = override ?? request.headers.authorization;
  if (authorization !== undefined) {
    metadata.set('authorization', authorization);
    metadata.set('token', authorization.replace(bearer, ''));
  }
  return metadata;
}
