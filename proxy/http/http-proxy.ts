// Takes the requests of the HTTP port, finds out where each may go, and starts what answers it: an
// exchange, a tunnel, a gRPC call, or a refusal.

import { type StreamReceiver, silentReceiver } from '../../common/wire/http2/stream.ts';
import type { Target } from '../attempts/work.ts';
import type { Destination } from '../balance/destination.ts';
import { resetSocket } from '../sockets/endings.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import { Tunnel } from '../tunnel/tunnel.ts';
import type { AccessRules } from './access-rules.ts';
import type { ClientRequest, Peer } from './client-request.ts';
import { describe, Exchange } from './exchange.ts';
import { describeCall, type GrpcCall, GrpcRelay } from './grpc-relay.ts';
import { itemsOf, type MessageError } from './header-fields.ts';
import type { HttpContext } from './http-context.ts';
import { Outcome } from './outcome.ts';
import { badRequest, type Refusal, refusalOfMessage, refusalText } from './refusal.ts';
import type { RequestHead } from './request-head.ts';
import { parseAuthority, parseTarget, type RequestTarget } from './request-target.ts';

/** More proxies than this are a loop. A second passage is none: one proxy serves all callers on its host. */
const hopsMax = 20;

export class HttpProxy {
  readonly #context: HttpContext;
  readonly #rules: AccessRules;

  constructor(context: HttpContext, rules: AccessRules) {
    this.#context = context;
    this.#rules = rules;
  }

  handle(request: ClientRequest): void {
    const { head, peer } = request;
    const url =
      ownAnswer(head) ?? parseTarget(peer.destination === undefined ? head : withHost(head, peer.destination));
    if (typeof url === 'string' || 'error' in url) {
      this.#refuse(request, typeof url === 'string' ? badRequest(url) : url);
      return;
    }
    const target =
      loopRefusal(itemsOf(head.via).length + itemsOf(head.cdnLoop).length) ??
      peer.target?.() ??
      this.#rules.target(url.authority, head.method === 'CONNECT' ? 443 : 80);
    if ('error' in target) this.#refuse(request, target);
    else if (head.method === 'CONNECT') this.#connect(request, url, target);
    else new Exchange(this.#context, { request, url, target }).start();
  }

  relay(call: GrpcCall, hasEnded: boolean): StreamReceiver {
    const authority = parseAuthority(call.head.authority);
    const hops = call.head.fields.flatMap(({ name, value }) => (name === 'via' || name === 'cdn-loop' ? value : []));
    const named = (): Target | Refusal =>
      authority ? this.#rules.target(authority, 80) : badRequest('the :authority is not a valid host');
    const target = loopRefusal(hops.flatMap(itemsOf).length) ?? call.peer.target?.() ?? named();
    if (!('error' in target)) return new GrpcRelay(this.#context, call, target).start(hasEnded);
    new Outcome(this.#context, describeCall(call)).reject(target);
    return silentReceiver;
  }

  /**
   * Whether a request to a virtual address would mean the same after it was written again. Not so one
   * for a forward proxy, or one that this proxy would answer.
   */
  isOrdinary(head: RequestHead, destination: Destination): boolean {
    if (!head.url.startsWith('/') || head.maxForwards !== undefined || head.isForProxy || head.hasOddUpgrade)
      return false;
    return typeof parseTarget(withHost(head, destination)) !== 'string';
  }

  /** Joins a client of a virtual address with an instance, which judges the bytes itself. */
  passThrough(peer: Peer, writer: SocketWriter): void {
    new Tunnel(this.#context, {
      client: peer.socket,
      writer,
      address: peer.address,
      sender: peer.sender,
      protocol: 'http1',
      target: peer.target!(),
      limits: this.#context.limits.tunnel,
      isVirtual: true,
      onRefusals: peer.onRefusals,
      isPassable: true,
      refuse: () => resetSocket(peer.socket),
      record: () => ({ kind: 'tcp', client: peer.address }),
    }).start();
  }

  /** Refuses a request that could not be read. The caller ends the connection. */
  unreadable(peer: Peer, writer: SocketWriter, error: MessageError): void {
    const refuse = (refusal: Refusal): void => void writer.write(Buffer.from(refusalText(refusal)));
    new Outcome(this.#context, { peer, header: () => undefined, refuse }).reject(refusalOfMessage(error));
  }

  /** A service has its own port, whatever port the client names. */
  #connect(request: ClientRequest, url: RequestTarget, target: Target): void {
    const writer = request.takeOver();
    const client = writer.socket;
    const outcome = new Outcome(this.#context, {
      ...describe(request, url),
      refuse(refusal) {
        writer.allowOrderlyClose();
        client.resume().end(refusalText(refusal), () => client.destroy());
      },
    });
    new Tunnel(this.#context, {
      ...outcome.plan(target, this.#context.limits.tunnel, 'http1'),
      client,
      writer,
      accept() {
        outcome.status = 200;
        writer.write(Buffer.from('HTTP/1.1 200 Connection established\r\n\r\n'));
      },
      refuse: (failure) => outcome.fail(failure, target),
      ended: (service) => outcome.ended(service),
      record: () => outcome.record(),
    }).start();
  }

  #refuse(request: ClientRequest, refusal: Refusal): void {
    new Outcome(this.#context, describe(request, undefined)).reject(refusal);
    request.release();
  }
}

/** `hops`: how many proxies Via and CDN-Loop name. */
function loopRefusal(hops: number): Refusal | undefined {
  if (hops <= hopsMax) return undefined;
  return { status: 508, error: 'proxy_loop_detected', message: `the request has passed more than ${hopsMax} proxies` };
}

/** HTTP/1.0 needs no Host, but instances get HTTP/1.1. */
function withHost(head: RequestHead, { service }: Destination): RequestHead {
  return head.hosts.length === 0 && head.version === '1.0' ? { ...head, hosts: [service] } : head;
}

/** For requests that are not forwarded, whatever their host. */
function ownAnswer({ method, version, maxForwards }: RequestHead): Refusal | undefined {
  if (method === 'CONNECT' && version === '2') return { ...badRequest('CONNECT needs HTTP/1.1'), status: 501 };
  if (maxForwards !== 0) return undefined;
  // RFC 9110 section 7.6.2. TRACE would reflect the client's credentials.
  const status = method === 'OPTIONS' ? 200 : 501;
  return { status, error: 'proxy_internal_response', message: 'the request ends at this proxy (Max-Forwards)' };
}
