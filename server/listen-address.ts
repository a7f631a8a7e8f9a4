// The address to listen on for a URL of the settings, with TLS if there is a certificate. A port
// with a certificate and an http URL accepts both, so that clients and members can change over one
// by one.

import { type ListenAddress, urlOf } from '../common/port/serve/client-port.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { ServerTls } from '../common/tls/server-tls.ts';
import type { ListenUrl } from './options/tls-config.ts';

export function listenAddress(
  { secure, ...place }: ListenUrl,
  tls: ServerTls | undefined,
  { log }: Pick<RoleEnvironment, 'log'>,
): ListenAddress {
  if (tls === undefined) return place;
  if (secure) return { ...place, tls };
  log.warn('accepting plaintext as well as TLS on an http URL; use https:// once everybody connects with TLS', {
    url: urlOf(place),
  });
  return { ...place, tls, alsoPlain: true };
}

/** For health and metrics, which often stay without TLS. */
export function metricsAddress({ secure, ...place }: ListenUrl, tls: ServerTls | undefined): ListenAddress {
  return secure && tls !== undefined ? { ...place, tls } : place;
}
