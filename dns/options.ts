// The settings of `rollcall dns`, and their conversion from text to addresses, names, whole
// seconds, key layouts and bootstrap members. Invalid ones cause a UsageError that names the flag.

import { aclOptions } from '../access/acl/acl-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { formatHostPort, type HostPort, parseHostPort, parseListenAddress } from '../common/config/host-port.ts';
import { listenerTlsOptions } from '../common/config/listener-tls-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { addressOctets } from '../common/host/address-octets.ts';
import { type Network, parseNetwork } from '../common/host/network.ts';
import { UsageError } from '../common/runtime/role.ts';
import { formatDuration } from '../common/runtime/units.ts';
import { wantsTls } from '../common/tls/server-tls.ts';
import { layoutsOf, registryOptions } from '../registry/catalog/registry-options.ts';
import type { KeyLayout } from '../registry/records/layouts/key-layout.ts';
import { defaultDomain, labelProblem, quoted } from '../registry/records/names/dns-label.ts';
import { topLabels } from '../registry/records/routing/datacenter-record.ts';
import { checkedZone } from '../registry/sites/site-options.ts';
import { forwarders } from './forwarding.ts';
import type { ListenAddress } from './listen/listeners.ts';
import { privateNetworks } from './recursion/client-networks.ts';
import { nameFromText } from './wire/name.ts';
import { type BootstrapMember, parseMemberUrl } from './zone/bootstrap.ts';
import { createZone, domainOctetsMax, type Zone } from './zone/zone.ts';

const dns = 'DNS';
const { duration, items, list } = rowsIn(dns);
const bootstrap = 'Bootstrap';
const limits = 'Limits';

export const options = defineOptions({
  listen: {
    kind: 'list',
    default: '127.0.0.1:8600',
    placeholder: 'ADDR:PORT,…',
    section: dns,
    help: 'addresses on which to listen, for UDP and TCP',
  },
  'tls-listen': items(
    'ADDR[:PORT],…',
    'addresses on which to listen for DNS over TLS, port 853 by default; needs --cert-file and --key-file',
  ),
  domain: {
    kind: 'list',
    default: defaultDomain,
    placeholder: 'DOMAIN,…',
    repeatable: true,
    section: dns,
    help: 'DNS domains of the service names; every service can be looked up under each domain',
  },
  ttl: { ...duration('5s', 'TTL of answers, in whole seconds'), minMs: 0, maxMs: 86_400_000 },
  'negative-ttl': { ...duration('1s', 'TTL of negative answers, in whole seconds'), minMs: 0, maxMs: 86_400_000 },
  advertise: items(
    'ADDR,…',
    'IP addresses to return for the name server ns.DOMAIN; default: the addresses at which other machines reach --listen',
  ),
  recursor: list(
    'ADDR,…',
    'upstream DNS servers for names outside --domain, in order of preference; if unset, queries for those names are refused',
  ),
  'recursor-clients': {
    kind: 'list',
    default: privateNetworks,
    placeholder: 'NETWORK,…',
    section: dns,
    help: 'networks whose clients may use the recursors; clients on this machine are always allowed',
  },
  'print-forwarding': {
    kind: 'enum',
    values: forwarders,
    default: undefined,
    section: dns,
    flagOnly: true,
    help: 'print the configuration that makes the named resolver forward queries for --domain to this DNS responder, and exit',
  },
  ...clientOptions,
  ...registryOptions,
  ...aclOptions,
  bootstrap: rowsIn(bootstrap).items(
    'NAME=PEERURL,…',
    'members to return for _etcd-server._tcp.DOMAIN until the cluster is available',
  ),
  'bootstrap-clients': rowsIn(bootstrap).items(
    'URL,…',
    'client URLs to return for _etcd-client._tcp.DOMAIN until the cluster is available',
  ),
  ...listenerTlsOptions,
  'listen-metrics-urls': {
    kind: 'url-list',
    default: '',
    section: dns,
    help: 'addresses for /metrics and /health; https:// needs --cert-file',
  },
  'udp-size': {
    kind: 'integer',
    default: 1232,
    placeholder: 'BYTES',
    section: limits,
    min: 512,
    max: 65_535,
    help: 'size limit of UDP answers to other machines; clients on this machine get answers up to the size that they announce (EDNS)',
  },
  workers: {
    kind: 'integer',
    default: 0,
    placeholder: 'N',
    section: limits,
    min: 0,
    max: 64,
    help: 'limit of threads that answer UDP queries; additional threads start only under load; 0 means one thread per processor, at most 4',
  },
  'tcp-connections': {
    kind: 'integer',
    default: 1024,
    placeholder: 'N',
    section: limits,
    min: 1,
    max: 65_535,
    help: 'limit of TCP connections; at the limit, a new connection evicts the least recently used connection, preferably of a client address that has many',
  },
  'tcp-idle': {
    kind: 'duration',
    default: '10s',
    section: limits,
    minMs: 100,
    maxMs: 600_000,
    help: 'how long a TCP connection may be idle',
  },
});

export type DnsValues = OptionValues<typeof options>;

/** The settings in the form that the components need. */
export interface DnsSettings {
  readonly listen: readonly HostPort[];
  readonly tlsListen: readonly ListenAddress[];
  readonly recursors: readonly HostPort[];
  readonly recursorClients: readonly Network[];
  readonly zone: Zone;
  readonly layouts: readonly KeyLayout[];
  readonly bootstrap: readonly BootstrapMember[];
}

const addressesMax = 16;
const recursorsMax = 8;
/** Each one is searched for every name that is not in the cache of answers. */
const domainsMax = 8;
const dnsPort = 53;
const tlsPort = 853;

export function readSettings(values: DnsValues): DnsSettings {
  const listen = values.listen.map(listenAddress);
  if (listen.length === 0) throw new UsageError('--listen is empty; expected ADDR:PORT');
  if (listen.length > addressesMax)
    throw new UsageError(`--listen has ${listen.length} addresses, more than ${addressesMax}`);
  const [domain, ...otherDomains] = domainsOf(values.domain);
  return {
    listen,
    tlsListen: tlsAddresses(values),
    recursors: recursorsOf(values.recursor),
    recursorClients: values.recursorClients.map(networkOf),
    zone: createZone({
      domain,
      otherDomains,
      datacenter: datacenterOf(values),
      ttlSeconds: wholeSeconds('ttl', values.ttl),
      negativeTtlSeconds: wholeSeconds('negative-ttl', values.negativeTtl),
      nameServerAddresses: advertisedAddresses(values.advertise),
      isOnDnsPort: listen.some(({ port }) => port === dnsPort),
    }),
    layouts: layoutsOf(values),
    bootstrap: [...bootstrapPeers(values.bootstrap), ...bootstrapClients(values.bootstrapClients)],
  };
}

function listenAddress(text: string): HostPort {
  const address = parseListenAddress(text);
  if (address === undefined) {
    throw new UsageError(`--listen: ${quoted(text)} is not ADDR:PORT, [V6]:PORT, :PORT or PORT`);
  }
  const host = address.host === 'localhost' ? '127.0.0.1' : address.host;
  if (host !== '' && addressOctets(host) === undefined) {
    throw new UsageError(`--listen: ${quoted(address.host)} is not an IP address`);
  }
  return { host, port: address.port };
}

function tlsAddresses(values: DnsValues): readonly ListenAddress[] {
  const { tlsListen } = values;
  const isUsed = tlsListen.length > 0 || values.listenMetricsUrls.some((url) => /^(https|unixs):/i.test(url));
  if (wantsTls(values) !== isUsed) {
    throw new UsageError('--tls-listen and --cert-file: one needs the other');
  }
  if (tlsListen.length > addressesMax) {
    throw new UsageError(`--tls-listen has ${tlsListen.length} addresses, more than ${addressesMax}`);
  }
  return tlsListen.map((text) => {
    const address = addressWithPort(text, tlsPort);
    if (address === undefined) throw new UsageError(`--tls-listen: ${quoted(text)} is not ADDR, ADDR:PORT or :PORT`);
    return { ...address, isSecure: true };
  });
}

/** Undefined if `text` is not an IP address (or empty, for all) with or without a port. */
function addressWithPort(text: string, defaultPort: number): HostPort | undefined {
  if (addressOctets(text) !== undefined) return { host: text, port: defaultPort };
  const address = parseHostPort(text);
  return address === undefined || (address.host !== '' && addressOctets(address.host) === undefined)
    ? undefined
    : address;
}

/** `10.0.0.2`, `fd00::2`, `10.0.0.2:5353`, `[fd00::2]:5353`. */
function recursorsOf(texts: readonly string[]): HostPort[] {
  if (texts.length > recursorsMax) {
    throw new UsageError(`--recursor has ${texts.length} addresses, more than ${recursorsMax}`);
  }
  return texts.map((text) => {
    const address = addressWithPort(text, dnsPort);
    if (address === undefined || address.host === '' || address.port === 0) {
      throw new UsageError(`--recursor: ${quoted(text)} is not an IP address, with or without a port`);
    }
    return address;
  });
}

function networkOf(text: string): Network {
  const network = parseNetwork(text);
  if (network !== undefined) return network;
  throw new UsageError(`--recursor-clients: ${quoted(text)} is not a network such as 10.0.0.0/8 or an IP address`);
}

/** A recursor that is this process would ask itself. `ownAddresses` are those of this machine. */
export function refuseOwnAddress({ listen, recursors }: DnsSettings, ownAddresses: readonly string[]): void {
  const octetsOf = (address: string) => addressOctets(address)?.toString('hex');
  const own = new Set(ownAddresses.map(octetsOf));
  for (const recursor of recursors) {
    const octets = octetsOf(recursor.host);
    const isOwn = own.has(octets) || recursor.host.startsWith('127.') || ['0.0.0.0', '::'].includes(recursor.host);
    const self = listen.find(({ host, port }) => {
      if (port !== recursor.port) return false;
      return ['', '0.0.0.0', '::'].includes(host) ? isOwn : octetsOf(host) === octets;
    });
    if (self === undefined) continue;
    throw new UsageError(
      `--recursor ${formatHostPort(recursor)} is our own address (--listen ${formatHostPort(self)})`,
    );
  }
}

function domainsOf(texts: readonly string[]): [string, ...string[]] {
  const [first, ...others] = new Set(texts.map(domainOf));
  if (first === undefined) throw new UsageError('--domain is empty');
  if (others.length >= domainsMax) throw new UsageError(`--domain has more than ${domainsMax} domains`);
  return [first, ...others];
}

function domainOf(text: string): string {
  const domain = (text.endsWith('.') ? text.slice(0, -1) : text).toLowerCase();
  const problem = domain
    .split('.')
    .map((label) => labelProblem('label', label))
    .find((found) => found !== undefined);
  if (problem !== undefined) throw new UsageError(`--domain ${quoted(text)}: ${problem}`);
  if (nameFromText(domain).length > domainOctetsMax) {
    throw new UsageError(
      `--domain ${quoted(text)} is longer than ${domainOctetsMax} octets, which names below it need`,
    );
  }
  return domain;
}

function datacenterOf({ datacenter: text, zone }: DnsValues): string {
  checkedZone(zone);
  const problem = labelProblem('datacenter', text);
  if (problem !== undefined) throw new UsageError(`--datacenter ${quoted(text)}: ${problem}`);
  const datacenter = text.toLowerCase();
  if (!topLabels.has(datacenter)) return datacenter;
  throw new UsageError(`--datacenter ${quoted(text)}: DNS names of this form have another meaning`);
}

function wholeSeconds(flag: string, ms: number): number {
  if (ms % 1000 === 0) return ms / 1000;
  throw new UsageError(`--${flag} ${formatDuration(ms)} is not a whole number of seconds, which DNS requires`);
}

function advertisedAddresses(advertise: readonly string[]): readonly string[] {
  const wrong = advertise.find((text) => addressOctets(text) === undefined);
  if (wrong !== undefined) throw new UsageError(`--advertise: ${quoted(wrong)} is not an IP address`);
  return advertise;
}

/**
 * `n1=http://10.0.0.1:2380,n2=…`. A name may occur several times with different URLs, as in etcd's
 * --initial-cluster.
 */
function bootstrapPeers(pairs: readonly string[]): BootstrapMember[] {
  return pairs.map((pair) => {
    const equals = pair.indexOf('=');
    const url = pair.slice(equals + 1);
    if (equals < 1 || parseMemberUrl(url) === undefined) {
      throw new UsageError(`--bootstrap: ${quoted(pair)} is not NAME=http://HOST:PORT or NAME=https://HOST:PORT`);
    }
    return { name: pair.slice(0, equals), peerUrls: [url], clientUrls: [] };
  });
}

function bootstrapClients(urls: readonly string[]): BootstrapMember[] {
  return urls.map((url) => {
    if (parseMemberUrl(url) !== undefined) return { name: '', peerUrls: [], clientUrls: [url] };
    throw new UsageError(`--bootstrap-clients: ${quoted(url)} is not http://HOST:PORT or https://HOST:PORT`);
  });
}
