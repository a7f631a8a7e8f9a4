// Selects the client URLs of a member list that this client can use. Members advertise the URLs
// that their operators configured, and often these do not lead to them from another host. URLs
// omitted here are never dialed.

import { attempt } from '../../runtime/attempt.ts';
import type { Member } from '../../wire/api/generated/messages.ts';
import { type EndpointAddress, parseEndpoint } from './endpoint-address.ts';

/** More than any cluster has members. */
const learnedMax = 16;

/**
 * Returns the first URL of each member, then the second ones, and so on. `configured`: the
 * endpoints from the settings.
 */
export function memberEndpoints(
  members: readonly Pick<Member, 'clientUrls'>[],
  configured: readonly EndpointAddress[],
): readonly EndpointAddress[] {
  const onThisHost = configured.some(({ host }) => isLoopback(host));
  const onlyTls = configured.length > 0 && configured.every(({ scheme }) => scheme === 'https');
  const addresses = new Map<string, EndpointAddress>();
  const urlsMost = Math.max(0, ...members.map(({ clientUrls }) => clientUrls.length));
  for (let i = 0; i < Math.min(urlsMost, learnedMax); i++) {
    for (const { clientUrls } of members) {
      const address = parsed(clientUrls[i]);
      if (address === undefined || isUnspecified(address.host)) continue;
      // A member's localhost is only reachable from its own host.
      if (isLoopback(address.host) && !onThisHost) continue;
      // A client that is configured to use TLS must not be moved to plain text.
      if (onlyTls && address.scheme !== 'https') continue;
      addresses.set(address.url, address);
    }
  }
  return [...addresses.values()].slice(0, learnedMax);
}

function parsed(url: string | undefined): EndpointAddress | undefined {
  if (url === undefined || !/^https?:/.test(url)) return undefined;
  return attempt(() => parseEndpoint(url));
}

function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || /^[0:]+$/.test(host);
}

export function isLoopback(host: string): boolean {
  return /^(localhost|.*\.localhost|127(\.\d+){3}|::1|::ffff:127(\.\d+){3})$/i.test(host);
}
