// Opens a gRPC connection to one endpoint over TCP or a Unix socket, with TLS for https: the
// adapter between the client and the network. The rest of the client takes a `Dial`, so that tests
// and simulations can supply their own.

import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { systemLookup } from '../../host/system-lookup.ts';
import { type ClientTls, connectTls } from '../../tls/client-tls.ts';
import { createGrpcClient, type GrpcClient } from '../../wire/grpc/client.ts';
import type { GrpcClientOptions } from '../../wire/grpc/client-connection.ts';
import type { EndpointAddress } from './endpoint-address.ts';
import type { OpenSockets } from './open-sockets.ts';

export type Dial = (address: EndpointAddress) => GrpcClient;

const closedEarlyHint = {
  http: 'perhaps it speaks TLS (https://)',
  https: 'perhaps it does not accept the client certificate (--cert, --key)',
} as const;

/** Servers punish HTTP/2 pings on a connection without calls, so TCP's keepalive finds out whether a standby is dead. */
const standbyProbeMs = 30_000;

export interface DialOptions extends Pick<GrpcClientOptions, 'clock' | 'requestBytesMax' | 'responseBytesMax'> {
  readonly connectTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  readonly tls: ClientTls;
  readonly keepsStandby?: boolean | undefined;
  /** Tracks every socket. */
  readonly sockets?: OpenSockets;
  readonly whyNotConnect?: (() => string | undefined) | undefined;
}

export function tcpDial({ keepsStandby, tls, sockets, whyNotConnect, ...options }: DialOptions): Dial {
  return ({ host, port, path, authority, scheme }) => {
    const place = path === undefined ? { host, port, noDelay: true, lookup: systemLookup } : { path };
    const open = (): Duplex => {
      const reason = whyNotConnect?.();
      if (reason !== undefined) return refusing(reason);
      const socket = scheme === 'https' ? connectTls(place, host, tls) : connect(place);
      if (keepsStandby) socket.once('connect', () => socket.setKeepAlive(true, standbyProbeMs));
      sockets?.add(socket);
      return socket;
    };
    return createGrpcClient({ ...options, authority, scheme, connect: open, closedEarlyHint: closedEarlyHint[scheme] });
  };
}

/** Fails like a connection that is refused. */
function refusing(reason: string): Duplex {
  return new Duplex({ read() {}, write: (_chunk, _encoding, done) => done(new Error(reason)) });
}
