// Parses `--endpoints`: `http://host:port`, `https://host:port`, `host:port` or `unix:///path`,
// separated by commas or as a list. Errors name the wrong entry and the reason.

import { formatHostPort, parseHostPort } from '../../config/host-port.ts';
import { formatUnixUrl, parseUnixUrl, type UnixUrl } from '../../config/unix-url.ts';
import { maskBrokenUrls } from '../../runtime/mask-urls.ts';
import { UsageError } from '../../runtime/role.ts';

export type Scheme = 'http' | 'https';

export interface EndpointAddress {
  readonly scheme: Scheme;
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket; host and port are then `localhost` and 0. */
  readonly path?: string;
  /** Normalized, as shown to users: `http://127.0.0.1:2379`. */
  readonly url: string;
  /** `host:port`, IPv6 in brackets: gRPC's `:authority`. */
  readonly authority: string;
}

/** More than any cluster has members, so a longer list is a mistake. */
const endpointsMax = 64;

/**
 * Returns at least one endpoint, in the original order without duplicates. `bare` is the scheme of
 * a plain `host:port`. Throws UsageError.
 */
export function parseEndpoints(
  endpoints: string | readonly string[],
  bare: Scheme = 'http',
): readonly EndpointAddress[] {
  const texts = (typeof endpoints === 'string' ? [endpoints] : endpoints)
    .flatMap((entry) => entry.split(','))
    .map((text) => text.trim())
    .filter((text) => text !== '');
  if (texts.length === 0) throw new UsageError('endpoints: the list is empty');
  const byUrl = new Map<string, EndpointAddress>();
  for (const text of texts) {
    const address = parseEndpoint(text, bare);
    byUrl.set(address.url, address);
  }
  if (byUrl.size > endpointsMax) {
    throw new UsageError(`endpoints: ${byUrl.size} entries are more than the ${endpointsMax} allowed`);
  }
  return [...byUrl.values()];
}

export function parseEndpoint(text: string, bare: Scheme = 'http'): EndpointAddress {
  const invalid = (why: string): UsageError => new UsageError(`endpoint "${maskBrokenUrls(text)}": ${why}`);
  const unix = parseUnixUrl(text);
  if (typeof unix === 'string') throw invalid(`expected ${unix}`);
  if (unix !== undefined) return socketAddress(unix);
  const match = /^(?:([a-zA-Z][a-zA-Z0-9+.-]*):\/\/)?([^/]*)(\/?)$/.exec(text);
  if (match === null) throw invalid(`a path is not allowed, write http://host:port`);
  const scheme = match[1]?.toLowerCase() ?? bare;
  if (scheme !== 'http' && scheme !== 'https') {
    throw invalid(`the scheme "${scheme}" is not supported, use http://, https:// or unix://`);
  }
  const hostPort = parseHostPort(match[2]!);
  if (hostPort === undefined || hostPort.host === '' || hostPort.port === 0) {
    throw invalid(`expected host:port with a port from 1 to 65535`);
  }
  const authority = formatHostPort(hostPort);
  return { scheme, host: hostPort.host, port: hostPort.port, url: `${scheme}://${authority}`, authority };
}

/** As in grpc-go, a server on a Unix socket is called `localhost` in requests and certificates. */
function socketAddress(unix: UnixUrl): EndpointAddress {
  const scheme = unix.secure ? 'https' : 'http';
  return { scheme, host: 'localhost', port: 0, path: unix.path, url: formatUnixUrl(unix), authority: 'localhost' };
}
