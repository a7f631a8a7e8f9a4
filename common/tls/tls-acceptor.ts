// Adds TLS to accepted connections, with a node:tls server that does not listen itself but receives
// sockets. Decides which client certificates are accepted, and logs each refusal without flooding
// the log. Limits the number and the duration of handshakes. New connections use new certificates
// as soon as their files have changed; open ones continue.

import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls';
import type { Logger } from '../log.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Rate } from '../runtime/limits/token-bucket.ts';
import { SharedTurns } from '../runtime/tasks/shared-turns.ts';
import { ThrottledLog } from '../throttled-log.ts';
import { isRevoked, nameProblem } from './certificate-rules.ts';
import type { ServerTls } from './server-tls.ts';
import { certificateReason, clientProblem } from './tls-problem.ts';

export interface TlsAcceptorOptions {
  readonly tls: ServerTls;
  readonly clock: Clock;
  readonly log: Logger;
  /**
   * Takes over a connection after its handshake; `accepted` is the underlying socket that was
   * passed to `accept`.
   */
  readonly secured: (socket: TLSSocket, accepted: Socket) => void;
  /**
   * Takes over a connection without an acceptable certificate, which is otherwise refused. A client
   * that shows a wrong one over HTTP/2 is refused in any case: the end of the connection tells it so.
   */
  readonly unverified?: ((socket: TLSSocket, accepted: Socket) => void) | undefined;
  /** How many handshakes may be in progress; another one replaces the oldest. Default 1,000. */
  readonly handshakesMax?: number;
  /** Default 20 s. */
  readonly handshakeTimeoutMs?: number;
  /** Is told for how long the oldest handshake has waited for its turn. */
  readonly onInputWait?: ((waitedMs: number) => void) | undefined;
}

const handshakesMaxDefault = 1_000;
/** gRPC's own limit. An idle client of its C library takes a step of the handshake only every five seconds. */
const handshakeTimeoutDefaultMs = 20_000;
/** Half of the time for which our clients wait by default. */
const longWaitMs = 1_000;
const timedOut = Object.assign(new Error('TLS handshake timeout'), { code: 'ERR_TLS_HANDSHAKE_TIMEOUT' });
/** Limits log lines about failed handshakes, because any client can cause them. */
const lineRate: Rate = { burst: 20, perSecond: 0.2 };

export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  readonly #server: Server;
  readonly #log: ThrottledLog;
  readonly #handshakesMax: number;
  /** Connections whose handshake is in progress, the oldest first. */
  readonly #unfinished = new Set<Socket>();
  /** A socket that Node has closed no longer knows its address. */
  readonly #addresses = new WeakMap<Socket, string | undefined>();
  /** A handshake takes milliseconds, and thousands of clients may come at once. */
  readonly #turns: SharedTurns;
  /** Connections that wait for their turn, and since when. The port limits their number. */
  readonly #waiting = new Map<Socket, number>();
  /** The same, the oldest first. */
  readonly #line: Socket[] = [];
  readonly #unfollow: () => void;

  constructor(options: TlsAcceptorOptions) {
    const { tls, clock, log } = options;
    this.#options = options;
    this.#log = new ThrottledLog(log, clock, lineRate);
    this.#handshakesMax = options.handshakesMax ?? handshakesMaxDefault;
    const handshakeTimeout = options.handshakeTimeoutMs ?? handshakeTimeoutDefaultMs;
    const lenient = options.unverified === undefined ? {} : { rejectUnauthorized: false };
    this.#turns = new SharedTurns(clock);
    // Node would copy the list for each connection, and each copy would keep one of its buffer pools in memory.
    const { ALPNProtocols: offered, ...others } = tls.options;
    const ALPNCallback: TlsOptions['ALPNCallback'] = ({ protocols }) =>
      (offered as string[]).find((name) => protocols.includes(name));
    this.#server = createServer({ ...others, ALPNCallback, ...tls.credentials.pems, ...lenient, handshakeTimeout });
    // Also replaces the keys of session tickets, so that nobody resumes a session whose certificate
    // would not be accepted any more.
    this.#unfollow = tls.credentials.follow(options, () =>
      this.#server.setSecureContext({ ...tls.options, ...tls.credentials.pems }),
    );
    this.#server.on('secureConnection', (socket) => this.#handshakeDone(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#failed(error, socket));
  }

  /**
   * TLS begins when the first bytes are there. The work then falls into the connection's turn, and Node sizes its
   * input buffer by those bytes instead of reserving 64 KiB.
   */
  accept(socket: Socket): void {
    const { clock, handshakeTimeoutMs = handshakeTimeoutDefaultMs } = this.#options;
    // A client that disconnects during its handshake is gone, so there is no need to keep the other
    // half open.
    socket.allowHalfOpen = false;
    this.#count(socket);
    this.#addresses.set(socket, socket.remoteAddress);
    const deadline = clock.after(handshakeTimeoutMs, () => {
      if (!this.#unfinished.has(socket) && !this.#waiting.has(socket)) return;
      this.#log.warn(clientProblem(timedOut, null), { peer: this.#addresses.get(socket) });
      socket.destroy();
    });
    socket.once('close', () => {
      deadline.cancel();
      this.#unfinished.delete(socket);
    });
    socket.once('readable', () => {
      this.#unfinished.delete(socket);
      this.#waiting.set(socket, clock.monotonicMs());
      this.#line.push(socket);
      this.#turns.run(() => this.#begin(this.#takeNext()));
    });
  }

  /** In a long line, the oldest clients have given up. If they came first, nobody would ever get in. */
  #takeNext(): Socket {
    const oldest = this.#line[0]!;
    const waitedMs = oldest.destroyed ? 0 : this.#options.clock.monotonicMs() - this.#waiting.get(oldest)!;
    this.#options.onInputWait?.(waitedMs);
    return waitedMs > longWaitMs ? this.#line.pop()! : this.#line.shift()!;
  }

  #begin(socket: Socket): void {
    this.#waiting.delete(socket);
    // A load balancer, or our own keeper, only finds out whether the port is open.
    if (socket.readableLength === 0) socket.destroy();
    if (socket.destroyed) return;
    this.#count(socket);
    this.#server.emit('connection', socket);
  }

  #count(socket: Socket): void {
    if (this.#unfinished.size >= this.#handshakesMax) this.#dropOldest();
    this.#unfinished.add(socket);
  }

  /**
   * Ends handshakes in progress. Secured connections are closed by the code that took them over.
   */
  close(): void {
    this.#unfollow();
    for (const socket of [...this.#unfinished, ...this.#line]) socket.destroy();
  }

  #handshakeDone(socket: TLSSocket): void {
    const accepted = acceptedSocket(socket);
    const refusal = this.#options.tls.options.requestCert ? this.#judge(socket) : undefined;
    const objection = refusal ?? this.#objection(socket, accepted);
    if (objection instanceof Promise) void objection.then((reason) => this.#decided(socket, accepted, reason));
    else this.#decided(socket, accepted, objection);
  }

  /** Why the certificate is refused, beginning with "it". */
  #judge(socket: TLSSocket): string | undefined {
    const { allowed, credentials } = this.#options.tls;
    // This is a code, although its type says otherwise.
    if (!socket.authorized) return certificateReason(String(socket.authorizationError));
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return 'it is missing';
    if (isRevoked(certificate, credentials.revoked)) return `it is revoked (serial number ${certificate.serialNumber})`;
    const problem = nameProblem(certificate, allowed);
    return problem === undefined ? undefined : `it ${problem}`;
  }

  #objection(socket: TLSSocket, accepted: Socket): string | undefined | Promise<string | undefined> {
    const { objection } = this.#options.tls;
    const certificate = objection === undefined ? undefined : socket.getPeerX509Certificate();
    if (objection === undefined || certificate === undefined) return undefined;
    // A dual-stack socket shows IPv4 addresses within IPv6 ones.
    return objection(certificate, (accepted.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, ''), socket);
  }

  #decided(socket: TLSSocket, accepted: Socket, objection: string | undefined): void {
    const take = objection === undefined ? this.#options.secured : this.#takerOfUnverified(socket);
    if (take === undefined) {
      this.#log.warn(`refused a client certificate: ${objection}`, { peer: this.#addresses.get(accepted) });
      socket.destroy();
      return;
    }
    this.#unfinished.delete(accepted);
    if (!socket.destroyed) take(socket, accepted);
  }

  #takerOfUnverified(socket: TLSSocket): TlsAcceptorOptions['unverified'] {
    const isRefused = socket.alpnProtocol === 'h2' && socket.getPeerX509Certificate() !== undefined;
    return isRefused ? undefined : this.#options.unverified;
  }

  /** A real client finishes within milliseconds, so the oldest is most likely not one. */
  #dropOldest(): void {
    const [oldest] = this.#unfinished;
    this.#unfinished.delete(oldest!);
    oldest!.destroy();
    this.#log.warn('too many TLS handshakes at once: closed the oldest', {
      max: this.#handshakesMax,
    });
  }

  #failed(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    const accepted = acceptedSocket(socket);
    // After a timeout, Node leaves the socket open.
    socket.destroy();
    this.#log.warn(clientProblem(error, socket.authorizationError), { peer: this.#addresses.get(accepted) });
  }
}

/**
 * Node has no public way to get the underlying socket. Unix sockets have no address by which to
 * find it.
 */
function acceptedSocket(secured: TLSSocket): Socket {
  return (secured as unknown as { readonly _parent: Socket })._parent;
}

/** Whether the first bytes of a client begin a TLS handshake, as in no other protocol here. */
export function startsTls(head: Buffer): boolean {
  return head[0] === 0x16;
}
