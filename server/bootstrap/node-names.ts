// Name resolution by the system's resolver, or by a DNS server given with --discovery-srv-resolver
// (for example our own responder, before the cluster that it will use exists). Hosts that this
// server does not know are resolved by the system, so /etc/hosts and names outside its zone keep
// working.

import { NODATA, NOTFOUND, promises } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { formatHostPort, parseHostPort } from '../../common/config/host-port.ts';
import { lookUpHost } from '../../common/host/look-up-host.ts';
import { StartError, UsageError } from '../../common/runtime/role.ts';
import { type NameResolver, plainHost, type SrvRecord } from './name-resolver.ts';

/** Timeout and number of attempts for one query; callers retry in their own loops. */
const answerMs = 2_000;
const triesMax = 2;

type Resolver = promises.Resolver;

function newResolver(server?: string): Resolver {
  const resolver = new promises.Resolver({ timeout: answerMs, tries: triesMax });
  if (server !== undefined) resolver.setServers([server]);
  return resolver;
}

export function systemNames(): NameResolver {
  return {
    source: "the system's resolver",
    addresses: lookUpHost,
    hosts: systemHosts,
    srv: (name) => srvRecords(newResolver(), name),
  };
}

/**
 * `address` is HOST:PORT of a DNS server. Throws UsageError if it is invalid or does not resolve.
 */
export async function serverNames(address: string): Promise<NameResolver> {
  const hostPort = parseHostPort(address);
  if (hostPort === undefined || hostPort.host === '' || hostPort.port === 0) {
    throw new UsageError(`--discovery-srv-resolver: "${address}" is not valid: expected HOST:PORT of a DNS server`);
  }
  const [ip] = await lookUpHost(hostPort.host);
  if (ip === undefined) throw new StartError(`--discovery-srv-resolver: the host "${hostPort.host}" does not resolve`);
  const server = formatHostPort({ host: ip, port: hostPort.port });
  return {
    source: address,
    addresses: async (host) => {
      if (isLocal(host)) return lookUpHost(host);
      const known = await hostAddresses(newResolver(server), host);
      return known.length > 0 ? known : lookUpHost(host);
    },
    hosts: async (address) => {
      const known = await newResolver(server)
        .reverse(address)
        .catch(() => []);
      return known.length > 0 ? known.map(plainHost) : systemHosts(address);
    },
    srv: (name) => srvRecords(newResolver(server), name),
  };
}

/**
 * A lookup function for `net.connect` and its callers, so that peers are dialed with the same names
 * that bootstrap used.
 */
export function socketLookup(names: NameResolver): LookupFunction {
  return (host, options, callback) => {
    names.addresses(host).then(
      (addresses) => {
        const fitting = addresses
          .map((address) => ({ address, family: isIP(address) }))
          .filter(({ family }) => options.family === undefined || options.family === 0 || family === familyOf(options));
        const first = fitting[0];
        if (first === undefined) callback(notFound(host), '', 0);
        else if (options.all) callback(null, fitting);
        else callback(null, first.address, first.family);
      },
      (error: NodeJS.ErrnoException) => callback(error, '', 0),
    );
  };
}

function familyOf({ family }: { readonly family?: number | 'IPv4' | 'IPv6' | undefined }): number {
  return family === 'IPv4' ? 4 : family === 'IPv6' ? 6 : (family ?? 0);
}

function notFound(host: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`lookup ${host}: no such host`), { code: NOTFOUND });
}

/** Whether the system resolves the host without DNS. */
function isLocal(host: string): boolean {
  return isIP(host) !== 0 || host === 'localhost';
}

/** The system answers with the address itself if it has no name. */
async function systemHosts(address: string): Promise<readonly string[]> {
  const { hostname } = await promises.lookupService(address, 0);
  return isIP(hostname) === 0 ? [plainHost(hostname)] : [];
}

/** Addresses of one family are enough; an error counts only if neither family has any. */
async function hostAddresses(resolver: Resolver, host: string): Promise<readonly string[]> {
  const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const addresses = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  if (addresses.length > 0) return addresses;
  const trouble = answers.find((answer) => answer.status === 'rejected' && !isAbsence(answer.reason));
  if (trouble?.status === 'rejected') throw trouble.reason;
  return [];
}

async function srvRecords(resolver: Resolver, name: string): Promise<readonly SrvRecord[]> {
  try {
    const records = await resolver.resolveSrv(name);
    return records.map((record) => ({
      target: record.name,
      port: record.port,
      priority: record.priority,
      weight: record.weight,
    }));
  } catch (error) {
    if (isAbsence(error)) return [];
    throw error;
  }
}

function isAbsence(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === NOTFOUND || code === NODATA;
}
