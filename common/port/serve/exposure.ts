// Warns at the start of a role whose ports are open to everybody on the network, in one line that
// says what to do.

import { formatHostPort, isLoopback } from '../../config/host-port.ts';
import type { Logger } from '../../log.ts';
import { type ListenAddress, urlOf } from './client-port.ts';

export interface ExposedPort {
  readonly address: ListenAddress;
  /** Default: HTTP. */
  readonly protocol?: string;
  /** What anybody who connects can do: `change the services of this host`. */
  readonly allows: string;
  /** Clients must authenticate in another way than by certificate. */
  readonly hasUsers?: boolean;
}

/** Says nothing about ports that are on loopback, or that ask their clients who they are. */
export function warnOfExposure(ports: readonly ExposedPort[], log: Logger): void {
  const open = ports.filter(({ address, hasUsers = false }) => isOpenToNetwork(address) && !hasUsers);
  if (open.length === 0) return;
  const dangers = open.map(
    ({ address, protocol, allows }) =>
      `${protocol === undefined ? urlOf(address) : `${protocol}://${formatHostPort(address)}`} can ${allows}`,
  );
  log.warn(
    `UNPROTECTED: anyone who reaches ${[...new Set(dangers)].join(', and ')}. ` +
      'Require certificates or passwords, or listen on 127.0.0.1: see docs/reference/security.md',
  );
}

/** Whether other hosts can connect without a certificate. */
export function isOpenToNetwork(address: ListenAddress): boolean {
  return isReachable(address) && !asksForCertificate(address);
}

function isReachable({ host, path }: ListenAddress): boolean {
  return path === undefined && host !== 'localhost' && !isLoopback(host);
}

export function asksForCertificate({ tls, alsoPlain = false }: ListenAddress): boolean {
  return tls?.options.requestCert === true && !alsoPlain;
}
