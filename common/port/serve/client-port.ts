// One TCP port for every protocol: the first bytes of a connection show whether it speaks HTTP/2
// (gRPC) or HTTP/1.1 (JSON, WebSocket), and that side then keeps the connection. Limits the number
// of connections and how long one may stay silent. On a port with TLS, ALPN decides; for a client
// without ALPN, the first bytes do.

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { formatHostPort, type HostPort } from '../../config/host-port.ts';
import { formatUnixUrl } from '../../config/unix-url.ts';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Limit } from '../../runtime/limits/limit-list.ts';
import { StartError } from '../../runtime/role.ts';
import type { ServerTls } from '../../tls/server-tls.ts';
import { startsTls, TlsAcceptor } from '../../tls/tls-acceptor.ts';
import type { Occupant } from '../../wire/occupant.ts';
import { type BindOptions, bind } from '../listener/bind.ts';
import { type BurstTurns, createBurstServer } from '../listener/burst-server.ts';
import { ConnectionTable } from '../listener/connection-table.ts';
import { processDescriptors, withinDescriptors } from '../listener/descriptor-limit.ts';
import { farewell } from '../listener/farewell.ts';
import { loadKernelTcp } from '../listener/kernel-tcp.ts';
import { listenFailure } from '../listener/listen-failure.ts';

/** Where HTTP/2 connections go; `GrpcServer` is one. */
export interface Http2Acceptor {
  /** Returns undefined if it accepts no more connections. */
  accept(socket: Duplex, alreadyRead?: Buffer): Occupant | undefined;
  close(graceMs?: number): Promise<void>;
}

/** Where HTTP/1.1 connections go, after the bytes already read were put back; `HttpSide` is one. */
export interface HttpAcceptor {
  accept(socket: Duplex): Occupant | undefined;
  close(graceMs: number): Promise<void>;
}

/** Port 0 selects any free port. */
export interface ListenAddress extends HostPort {
  /** Absent: no TLS. */
  readonly tls?: ServerTls;
  /** Accepts connections without TLS as well, while clients change over to it. */
  readonly alsoPlain?: boolean;
}

/** The URL of a listening address, as users write it. */
export function urlOf({ tls, alsoPlain = false, ...place }: ListenAddress): string {
  const secure = tls !== undefined && !alsoPlain;
  if (place.path !== undefined) return formatUnixUrl({ path: place.path, secure });
  return `${secure ? 'https' : 'http'}://${formatHostPort(place)}`;
}

export interface Sides {
  readonly http2: Http2Acceptor;
  readonly http: HttpAcceptor;
}

export interface ClientPortOptions extends ListenAddress, BindOptions, Sides, Pick<BurstTurns, 'acceptsPerTurnMax'> {
  /** Where a client without an acceptable certificate goes, by whether it has shown one. Absent: it is refused. */
  readonly entrance?: ((hasShown: boolean) => Sides) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  /** The option that sets the address, for error messages: `--listen-client-urls`. */
  readonly option: string;
  /**
   * Limit of open connections; connection-table.ts decides what happens beyond it. Default 10,000.
   */
  readonly connectionsMax?: number;
  /** The name of its account in the pool of descriptors. Default: one for each `option`. */
  readonly account?: string;
  /** How long a new connection may stay silent. Default: a minute. */
  readonly firstBytesMs?: number;
  /** Sets the keepalive of an accepted socket, in place of Node's. */
  readonly keepAlive?: (socket: Socket) => void;
  /** Is told for how long connections wait to be accepted, or for their TLS handshake. */
  readonly onInputWait?: ((waitedMs: number) => void) | undefined;
}

export interface ClientPort {
  readonly address: ListenAddress;
  readonly connections: number;
  readonly limits: readonly Limit[];
  /**
   * Stops accepting connections. With `farewell`, clients then have a moment for a last request.
   * Drops connections that have not sent anything yet; the owner of the HTTP/1.1 and HTTP/2 sides
   * closes the others.
   */
  close(options?: { readonly farewell: boolean }): Promise<void>;
}

const connectionsMaxDefault = 10_000;
/**
 * A connection must reveal its protocol within this time. Browsers open some connections in
 * advance.
 */
const firstBytesMs = 60_000;
const keepAliveMs = 30_000;
/**
 * The start of every HTTP/2 connection (RFC 9113 section 3.4). Its first four bytes cannot start an
 * HTTP/1.1 request.
 */
const preface = Buffer.from('PRI ');

/**
 * Starts listening. Rejects with a StartError that names the address and the option to change it.
 */
export async function listen(options: ClientPortOptions): Promise<ClientPort> {
  await loadKernelTcp();
  const sniffer = new Sniffer(options);
  const admit = (socket: Socket): void => {
    options.keepAlive?.(socket);
    sniffer.admit(socket);
  };
  const keepAlive = { keepAlive: !options.keepAlive, keepAliveInitialDelay: keepAliveMs };
  // Half-open, because a client may end its side and still wait for the response (`printf … | nc`).
  const server = createBurstServer(keepAlive, admit, burstTurns(options));
  const place = await bind(server, options).catch((error: NodeJS.ErrnoException) => {
    throw new StartError(listenFailure(error, options, options.option), { cause: error });
  });
  server.on('error', (error) => options.log.warn('accepting a connection failed', { error: error.message }));
  return {
    address: {
      ...place,
      ...(options.tls === undefined ? {} : { tls: options.tls }),
      ...(options.alsoPlain === undefined ? {} : { alsoPlain: options.alsoPlain }),
    },
    get connections() {
      return sniffer.connections;
    },
    limits: sniffer.limits,
    async close({ farewell: hasFarewell } = { farewell: false }) {
      // Does not wait for Node's callback, which runs after the last connection closes: the two
      // sides close those.
      server.close();
      if (hasFarewell && sniffer.connections > 0) await farewell(options.clock);
      sniffer.close();
    },
  };
}

/** The kernel does not say for how long a connection has waited, so this counts from when its queue was last empty. */
function burstTurns({ acceptsPerTurnMax, clock, onInputWait }: ClientPortOptions): BurstTurns {
  let crowd: { readonly sinceMs: number } | undefined;
  const onAccepted = (isCrowded: boolean): void => {
    const mine = isCrowded ? { sinceMs: crowd?.sinceMs ?? clock.monotonicMs() } : undefined;
    crowd = mine;
    if (mine === undefined) return;
    onInputWait?.(clock.monotonicMs() - mine.sinceMs);
    // If the next turn accepts nothing, this one has emptied the queue.
    const forget = (): void => {
      if (crowd === mine) crowd = undefined;
    };
    clock.atTurnEnd(() => clock.atTurnEnd(forget));
  };
  return { acceptsPerTurnMax, onAccepted };
}

export type SnifferOptions = Omit<ClientPortOptions, keyof BindOptions>;

/** Passes each accepted connection to the side that speaks its protocol. */
export class Sniffer {
  readonly #options: SnifferOptions;
  /** Connections whose protocol is not known yet. */
  readonly #silent = new Set<Socket>();
  readonly #tls: TlsAcceptor | undefined;
  readonly #table: ConnectionTable;

  constructor(options: SnifferOptions) {
    const { tls, clock, entrance, log, onInputWait, connectionsMax = connectionsMaxDefault } = options;
    this.#options = options;
    const descriptors = processDescriptors.port(options.account ?? `the port of ${options.option}`);
    this.#table = new ConnectionTable({ ...options, connectionsMax: withinDescriptors(connectionsMax), descriptors });
    const secured = (socket: TLSSocket, accepted: Socket): void => this.#secured(socket, accepted);
    const unverified =
      entrance &&
      ((socket: TLSSocket, accepted: Socket) =>
        this.#toEntrance(entrance(socket.getPeerX509Certificate() !== undefined), socket, accepted));
    this.#tls = tls === undefined ? undefined : new TlsAcceptor({ tls, clock, log, secured, unverified, onInputWait });
  }

  get connections(): number {
    return this.#table.size;
  }

  get limits(): readonly Limit[] {
    return this.#table.limits();
  }

  admit(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    if (!this.#table.admit(socket)) return;
    if (this.#tls === undefined || this.#options.alsoPlain) this.#sniff(socket, socket);
    else this.#tls.accept(socket);
  }

  /** ALPN has negotiated the protocol, if the client supports it. */
  #secured(socket: TLSSocket, accepted: Socket): void {
    socket.on('error', () => socket.destroy());
    socket.allowHalfOpen = true;
    if (socket.alpnProtocol === 'h2') this.#toHttp2(socket, accepted);
    else if (socket.alpnProtocol === 'http/1.1') this.#toHttp(socket, accepted);
    else this.#sniff(socket, accepted);
  }

  #toEntrance({ http, http2 }: Sides, socket: TLSSocket, accepted: Socket): void {
    socket.on('error', () => socket.destroy());
    this.#table.occupy(accepted, (socket.alpnProtocol === 'h2' ? http2 : http).accept(socket));
    socket.resume();
  }

  /** `accepted` is the connection in the table; TLS may have wrapped it. */
  #sniff(socket: Socket, accepted: Socket): void {
    this.#silent.add(socket);
    const timer = this.#options.clock.after(this.#options.firstBytesMs ?? firstBytesMs, () => socket.destroy());
    const told = (): void => {
      timer.cancel();
      this.#silent.delete(socket);
    };
    socket.once('close', told);
    const endSilently = (): void => {
      socket.end();
    };
    socket.once('end', endSilently);
    let head: Buffer | undefined;
    const look = (chunk: Buffer): void => {
      head = head === undefined ? chunk : Buffer.concat([head, chunk]);
      const compared = Math.min(head.length, preface.length);
      const isHttp2 = head.compare(preface, 0, compared, 0, compared) === 0;
      if (isHttp2 && head.length < preface.length) return;
      socket.off('data', look);
      socket.off('end', endSilently);
      told();
      socket.pause();
      if (socket === accepted && this.#tls !== undefined && startsTls(head)) {
        socket.unshift(head);
        this.#tls.accept(socket);
      } else if (isHttp2) this.#toHttp2(socket, accepted, head);
      else this.#toHttp(socket, accepted, head);
    };
    socket.on('data', look);
  }

  close(): void {
    for (const socket of this.#silent) socket.destroy();
    this.#tls?.close();
  }

  #toHttp2(socket: Socket, accepted: Socket, head?: Buffer): void {
    // HTTP/2 has no half-closed connections: when one side ends, the connection ends.
    socket.allowHalfOpen = false;
    this.#table.occupy(accepted, this.#options.http2.accept(socket, head));
    socket.resume();
  }

  #toHttp(socket: Socket, accepted: Socket, head?: Buffer): void {
    if (head !== undefined) socket.unshift(head);
    this.#table.occupy(accepted, this.#options.http.accept(socket));
    socket.resume();
  }
}
