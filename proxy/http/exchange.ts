// The protocol of HTTP requests, upgrades included: sends one request on each attempt that the loop
// opens (attempts.ts), says whether it may be repeated, and forwards the response while it arrives.

import { inputOf } from '../../common/port/listener/kernel-tcp.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Attempt } from '../attempts/attempt.ts';
import { Attempts } from '../attempts/attempts.ts';
import type { SavedWork } from '../attempts/history.ts';
import type { Attention, Failure, Repeat, Target, Work } from '../attempts/work.ts';
import type { ClientBytes } from '../sockets/client-bytes.ts';
import { Dialogue } from '../sockets/dialogue.ts';
import { none, withItem } from '../sockets/short-lists.ts';
import { JoinedSockets } from '../tunnel/joined-sockets.ts';
import type { ClientRequest, DepartingExchange, RequestListener, SavedExchange } from './client-request.ts';
import { fieldValue } from './field-lines.ts';
import { MessageError, type RawHeaders } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import { type AnyRequest, Outcome, repeats } from './outcome.ts';
import { refusalOfMessage, refuse } from './refusal.ts';
import { headText } from './request-fields.ts';
import type { RequestTarget } from './request-target.ts';
import type { ResponseHead } from './response-head.ts';
import type { ConnectionUser, UpstreamConnection } from './upstream-connection.ts';

/** Host names at which one connection of a client may be logged in. */
const loginsMax = 16;

export interface ExchangeParts {
  readonly request: ClientRequest;
  readonly url: RequestTarget;
  readonly target: Target;
}

export class Exchange implements Work, RequestListener, ConnectionUser {
  readonly isRequest = true;
  readonly body: ClientBytes;
  readonly #context: HttpContext;
  readonly #parts: ExchangeParts;
  readonly #request: ClientRequest;
  readonly #outcome: Outcome;
  readonly #attempts: Attempts;
  /** The one that has sent something last. */
  #connection: UpstreamConnection | undefined;
  /** Those of all attempts. */
  #connections: readonly UpstreamConnection[] = none;
  #isContinued = false;
  #isAnswered = false;
  #hasLength = false;
  /** The client takes more of the response. */
  #hasRoom = true;
  /** After an upgrade. */
  #joined: JoinedSockets | undefined;
  /** The instances have seen that the client has ended its side. */
  #isHalfClosed = false;
  /** The record of an earlier process, which has seen the headers. */
  #inherited: AccessRecord | undefined;

  constructor(context: HttpContext, parts: ExchangeParts) {
    const { request, url, target } = parts;
    this.#context = context;
    this.#parts = parts;
    this.#request = request;
    this.body = request.body;
    this.#outcome = new Outcome(context, describe(request, url));
    const preferred = request.peer.logins?.get(url.authority.host);
    const protocol = request.head.version === '2' ? 'http2' : 'http1';
    this.#attempts = new Attempts(
      context,
      this,
      this.#outcome.plan(target, context.limits.request, protocol, preferred),
    );
  }

  start(): void {
    this.#request.listener = this;
    this.#attempts.start();
  }

  /** Instead of `start`, for a request that an earlier process has sent on the connection `fd`. */
  resume({ position, status }: SavedExchange, work: SavedWork, fd: number): void {
    this.#request.listener = this;
    this.#outcome.status = status;
    this.#inherited = work.record;
    this.body.end();
    this.body.forget();
    const attempt = this.#attempts.resume(work);
    const connection = this.#context.pool.adopt(attempt, fd);
    this.#connections = withItem(this.#connections, connection);
    attempt.onCancel(() => connection.cancel(attempt));
    connection.continueAt(position, { attempt, user: this, head: this.#request.head, text: '' });
  }

  get isPassable(): boolean {
    return this.#request.head.upgrade === '' && this.#connections.some(({ remainder }) => remainder);
  }

  save(): DepartingExchange {
    const { method, version } = this.#request.head;
    const { authority, path } = this.#parts.url;
    const remainder = this.#connections.map((connection) => connection.remainder).find(Boolean)!;
    const exchange = {
      method,
      version,
      host: authority.text,
      path,
      status: this.#outcome.status,
      position: remainder.position,
    };
    return { instance: remainder.writer, work: this.#attempts.save(remainder.attempt), exchange };
  }

  // Called by the loop.

  get repeat(): Repeat {
    if (!this.body.isKept || this.#isHalfClosed) return 'never';
    return repeats.get(this.#request.head.method) ?? 'unprocessed';
  }

  get isClientsTurn(): boolean {
    return this.#maySend && this.body.isAwaited && this.#joined === undefined;
  }

  /** A response without a length may be a stream that never ends. */
  isOwed(): boolean {
    return this.#hasLength && this.#hasRoom && !this.#isAnswered;
  }

  /** Nothing is lost with a safe request, and a client of HTTP/2 cannot close without cancelling its streams. */
  attention(): Attention {
    const { head, peer } = this.#request;
    if (head.version === '2' || this.repeat === 'safe') return 'waits';
    return peer.socket.destroyed || inputOf(peer.socket)?.hasEnded ? 'has closed' : 'may close';
  }

  lasted(): void {
    this.#joined?.keepAlive();
  }

  open(attempt: Attempt): void {
    const { pool, via, originOf } = this.#context;
    const { head, peer } = this.#request;
    const { url } = this.#parts;
    const mayRepeat = this.#connections.length === 0 && repeats.has(head.method) && this.body.willBeKept;
    // The last delivery must not be lost to a connection that the instance has just closed.
    const isNew = this.#connections.some(({ wasStale }) => wasStale);
    const { hasPreamble = false } = this.#attempts.limits;
    const need = { peer, mayRepeat, hasPreamble, becomesStream: head.upgrade !== '' };
    const connection = (isNew ? undefined : pool.take(attempt, need)) ?? pool.open(attempt, need);
    connection.hasLogin ||= head.logsIn;
    this.#connections = withItem(this.#connections, connection);
    attempt.onCancel(() => connection.cancel(attempt));
    const text = headText(head, {
      target: url,
      via: peer.destination ? undefined : via,
      origin: originOf(peer, url.authority.text),
    });
    connection.send({ attempt, user: this, head, text });
  }

  abort(failure: Failure): void {
    if (this.#joined === undefined) this.#outcome.fail(failure, this.#parts.target);
    else this.#joined.abort(failure);
  }

  ended(service: string): void {
    if (this.#joined === undefined) this.#request.release();
    this.#outcome.ended(service);
  }

  record(): AccessRecord {
    const record = this.#outcome.record();
    return this.#inherited === undefined ? record : { ...this.#inherited, ...record };
  }

  // Called by the client.

  get isUndelivered(): boolean {
    return this.repeat !== 'safe' && !this.#attempts.active.some(({ isConnected }) => isConnected);
  }

  clientDrained(): void {
    this.#hasRoom = true;
    this.#connection?.resumeInTurn();
  }

  clientEnded(): void {
    this.#isHalfClosed = true;
    for (const connection of this.#connections) connection.halfClose(this);
  }

  clientFailed(error: MessageError): void {
    this.#outcome.refuse(refusalOfMessage(error));
    this.#attempts.finish(error.message);
  }

  clientLeft(): void {
    this.#attempts.finish(this.#isAnswered ? undefined : 'the client left');
  }

  // Called by the connections.

  /** The client of a virtual address judges a response itself, as with the plain name. HTTP/2 cannot carry odd lines. */
  get isTransparent(): boolean {
    return this.#request.peer.destination !== undefined && this.#request.head.version !== '2';
  }

  head(head: ResponseHead, attempt: Attempt): void {
    const { status } = head;
    if (this.#attempts.discards(attempt, status)) throw new MessageError('the hedge has failed');
    if (status === 100 && this.#isContinued) return;
    this.#isContinued ||= status === 100;
    this.#request.sendHead(head);
    if (status < 200 && status !== 101) return;
    this.#hasLength = typeof head.framing === 'number' && head.framing > 0;
    this.#outcome.answered(attempt, status);
    attempt.judged(this.#outcome.error);
    this.body.forget();
    if (!this.#request.head.logsIn) return;
    const { peer } = this.#request;
    peer.logins ??= new Map();
    if (peer.logins.size >= loginsMax) peer.logins.clear();
    peer.logins.set(this.#parts.url.authority.host, attempt.assignment?.load);
  }

  data(chunk: Buffer): void {
    this.#request.sendData(chunk);
  }

  settled(connection: UpstreamConnection, hasTime = true): void {
    this.#connection = connection;
    const hasRoom = this.#request.flush();
    this.#hasRoom = hasRoom;
    if (!hasRoom || !hasTime) connection.pause();
    if (hasRoom && !hasTime) connection.resumeInTurn();
  }

  end(trailers: RawHeaders): boolean {
    this.#isAnswered = true;
    this.#request.sendEnd(trailers);
    // An instance may accept an upload before it has all of it.
    return this.#outcome.status < 300 && this.#maySend;
  }

  done(connection: UpstreamConnection): void {
    this.#context.pool.put(connection, this.#request.peer);
    this.#attempts.finish();
  }

  upgraded(connection: UpstreamConnection, attempt: Attempt): void {
    attempt.assignment?.countAsRequest(false);
    const sockets = { client: this.#request.takeOver(), instance: connection.takeOver() };
    const dialogue = new Dialogue({ isUpgraded: this.#outcome.status === 101 });
    this.#joined = new JoinedSockets({ ...sockets, dialogue, attempt, attempts: this.#attempts }, this.#context);
  }

  get #maySend(): boolean {
    return !this.#request.head.expectsContinue || this.#isContinued || this.body.length > 0;
  }
}

/** `url` is undefined if the request has no valid target. */
export function describe(request: ClientRequest, url: RequestTarget | undefined): AnyRequest {
  const { head, peer } = request;
  return {
    peer,
    method: head.method,
    host: url?.authority.text ?? head.hosts[0],
    path: url?.path ?? head.url,
    header: (lowerName) => fieldValue(head.lines, lowerName),
    refuse: (refusal) => refuse(request, refusal),
  };
}
