// DNS over TLS (RFC 7858): the same messages as over TCP, after a handshake. Certificates and
// limits for handshakes are those of all our TLS listeners (common/tls).

import type { Socket } from 'node:net';
import { TlsAcceptor, type TlsAcceptorOptions } from '../../common/tls/tls-acceptor.ts';
import type { Responder } from '../respond/responder.ts';
import type { DnsStats } from '../stats.ts';
import { type TcpLimits, TcpListener } from './tcp-listener.ts';

/** The ALPN id of DNS over TLS. Clients need not send one. */
export const dotAlpn = 'dot';

/** The certificate, and what its acceptor needs. */
export type TlsSecurity = Pick<TlsAcceptorOptions, 'tls' | 'clock' | 'log'>;

interface TlsListenerOptions {
  readonly responder: Responder;
  readonly stats: DnsStats;
  readonly tcpLimits: TcpLimits;
  readonly security: TlsSecurity;
}

export class TlsListener extends TcpListener {
  readonly #acceptor: TlsAcceptor;

  constructor({ responder, stats, tcpLimits, security }: TlsListenerOptions) {
    super(responder, stats, tcpLimits);
    this.#acceptor = new TlsAcceptor({
      ...security,
      secured: (socket) => {
        // A client may end its side and still wait for responses.
        socket.allowHalfOpen = true;
        super.handle(socket);
      },
    });
  }

  /** Called for each connection, before its handshake. */
  protected override handle(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    this.#acceptor.accept(socket);
  }

  override async stop(): Promise<void> {
    this.#acceptor.close();
    await super.stop();
  }
}
