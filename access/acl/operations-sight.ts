// Which services a client of /metrics, /readyz or /proxy/status may learn about. These routes refuse nobody, so
// that probes and scrapes keep working. While ACLs are enforced, they name only what the API would show.

import type { IncomingMessage } from 'node:http';
import { isLoopback } from '../../common/config/host-port.ts';
import type { Audience, Sight } from '../../common/metrics/hidden-services.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { HostAcls } from './host-acls.ts';
import { type Rights, toRead } from './rights.ts';
import { limitsOf, registeredNames } from './sight.ts';

type Client = Parameters<Audience>[0];

const noSight: Sight = { key: '', seesService: () => false, seesNode: () => false };

/** `rightsOf`: undefined for a client that is refused while ACLs are enforced. */
export function audienceOf(
  acls: HostAcls,
  catalog: () => Catalog,
  rightsOf = (client: Client) => tokenRights(acls, client),
): Audience {
  return (client) => {
    const { knowledge, report } = acls.rules;
    if (knowledge === 'unknown' && !acls.isOn)
      return report.trouble === 'denied' || isFromThisHost(client) ? undefined : noSight;
    const access = acls.accessOf(undefined, undefined, acls.isOn ? rightsOf(client) : undefined);
    if (limitsOf(access, catalog()) === undefined) return undefined;
    const spellings = new Map<string, readonly string[]>();
    return {
      key: access.rules?.digest ?? '',
      seesNode: (name, datacenter) => access.may(toRead('node', name, datacenter)),
      seesService(name, datacenter) {
        if (!spellings.has(name)) spellings.set(name, registeredNames(catalog(), name));
        return spellings.get(name)!.every((each) => access.may(toRead('service', each, datacenter)));
      },
    };
  };
}

/** For a process without an agent. As there, the default token is only for clients on this machine. */
export function tokenRights(acls: HostAcls, client: Client): Rights | undefined {
  const secret = tokenIn(client.headers);
  const isAdmitted = isFromThisHost(client) || (secret !== undefined && acls.isCredential(secret));
  return isAdmitted ? acls.holderOf(secret)?.rights : undefined;
}

/** A closed connection no longer has a remote address, and then nobody knows who it was. */
export function isFromThisHost(client: Client): boolean {
  return isLoopback(client.socket.remoteAddress ?? '') && !isForwarded(client);
}

/**
 * Whether a reverse proxy says that its client is on another machine (RFC 7239, and the usual headers). Every address
 * counts, because that client may have sent a header of its own.
 */
export function isForwarded({ headers }: Pick<Client, 'headers'>): boolean {
  const standard = [...String(headers.forwarded ?? '').matchAll(/(?:^|[;,])\s*for=([^;,]*)/gi)].map(([, it]) => it!);
  const usual = [headers['x-forwarded-for'], headers['x-real-ip']].flatMap((it) => (it ? String(it).split(',') : []));
  const withoutPort = (place: string): string =>
    /^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/.exec(place)?.slice(1).join('') ?? place;
  return [...standard, ...usual].some((place) => !isLoopback(withoutPort(place.replaceAll('"', '').trim())));
}

/** In Consul's order. An empty header counts as none. */
export function tokenIn({ 'x-consul-token': own, authorization = '' }: IncomingMessage['headers']): string | undefined {
  const named = Array.isArray(own) ? own[0] : own;
  return named || /^Bearer\s+(\S+)\s*$/i.exec(authorization)?.[1];
}
