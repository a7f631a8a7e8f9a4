// Adapter: opens the connection of a probe, with TLS if the check wants it. A name with several
// addresses connects to the first that accepts (Node's happy eyeballs, RFC 8305), as in Consul.

import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, connect as connectTls } from 'node:tls';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import { hostTrust } from './host-trust.ts';

export interface TlsWishes {
  /** The name to ask for, which the certificate must have; empty for the host. */
  readonly serverName: string;
  /** Accept any certificate. */
  readonly skipVerify: boolean;
}

export interface Restricted {
  /** Why the probe may not connect to this address. No definition has it. */
  readonly refusalAt?: ((place: HostPort) => string | undefined) | undefined;
}

export interface SocketTarget extends Restricted {
  readonly host: string;
  readonly port: number;
  /** Undefined for plain TCP. */
  readonly tls?: TlsWishes;
}

/** The event after which the connection can be used. */
export function readyEvent({ tls }: SocketTarget): 'connect' | 'secureConnect' {
  return tls === undefined ? 'connect' : 'secureConnect';
}

/** Returns a connection that is still being opened. */
export function openProbeSocket(target: SocketTarget, lookup: LookupFunction, protocols?: string[]): Socket {
  const socket = dial(target, lookup, protocols);
  const vet = (host: string): void => {
    const refusal = target.refusalAt?.({ host, port: target.port });
    if (refusal !== undefined) socket.destroy(new Error(refusal));
  };
  vet(target.host);
  return socket.on('lookup', (error, address) => error ?? vet(address));
}

function dial(target: SocketTarget, lookup: LookupFunction, protocols: string[] | undefined): Socket {
  const { host, port, tls } = target;
  const place = { host, port, autoSelectFamily: true, lookup };
  if (tls === undefined) return connect(place);
  return connectTls({
    ...place,
    ...serverName(tls.serverName, host),
    rejectUnauthorized: !tls.skipVerify,
    ...(tls.skipVerify ? {} : { secureContext: hostTrust() }),
    ...(protocols === undefined ? {} : { ALPNProtocols: protocols }),
  });
}

/** RFC 6066 section 3: an address is not a server name. The certificate must have it all the same. */
function serverName(wanted: string, host: string): ConnectionOptions {
  const name = wanted === '' ? host : wanted;
  return isIP(name) === 0
    ? { servername: name }
    : { checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) };
}

export function shownTarget({ host, port }: SocketTarget): string {
  return formatHostPort({ host, port });
}
