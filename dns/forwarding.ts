// Configuration files with which other resolvers forward our domains to us, for the actual
// settings: `rollcall dns --print-forwarding unbound`.

import {
  dnsmasqRules,
  isNeverSigned,
  type Responder,
  resolvedUnit,
  resolvedUnitPath,
} from '../common/config/forwarding-rules.ts';
import { formatHostPort, type HostPort, isLoopback } from '../common/config/host-port.ts';
import { UsageError } from '../common/runtime/role.ts';
import type { ListenAddress } from './listen/listeners.ts';
import type { Zone } from './zone/zone.ts';

/** Where the responder listens, and what it answers for. */
interface Served {
  readonly listen: readonly ListenAddress[];
  readonly zone: Zone;
  readonly recursors: readonly HostPort[];
}

export const forwarders = [
  'systemd-resolved-link',
  'systemd-resolved',
  'dnsmasq',
  'unbound',
  'bind',
  'coredns',
  'resolv.conf',
] as const;
export type ForwarderName = (typeof forwarders)[number];

const dnsPort = 53;
/** resolv.conf(5): further ones are ignored. */
const nameServersMax = 3;

export function forwardingText(name: ForwarderName, settings: Served): string {
  if (settings.listen.some(({ port }) => port === 0)) {
    throw new UsageError('--print-forwarding: --listen has port 0, so the port is not known yet');
  }
  const lines = writers[name](settings, addressesFor(name === 'coredns' ? 'remote' : 'local', settings.listen));
  return `${lines.join('\n')}\n`;
}

export function responderOf({ listen, zone }: Served): Responder {
  return { domains: domainsOf(zone, ''), addresses: addressesFor('local', listen) };
}

type Writer = (settings: Served, addresses: readonly HostPort[]) => readonly string[];

const writers: Readonly<Record<ForwarderName, Writer>> = {
  'systemd-resolved-link': (settings) => [
    `# ${resolvedUnitPath} (systemd 246 or newer)`,
    '# Then: systemctl enable --now rollcall-resolved',
    ...resolvedUnit(responderOf(settings)),
  ],
  'systemd-resolved': ({ zone }, addresses) => [
    '# /etc/systemd/resolved.conf.d/rollcall.conf (systemd 246 or newer)',
    '# With this file, Rollcall also gets a copy of all other lookups. To avoid that, print the',
    '# configuration for "systemd-resolved-link" instead.',
    '[Resolve]',
    `DNS=${addresses.map(formatHostPort).join(' ')}`,
    `Domains=${domainsOf(zone, '~').join(' ')}`,
    ...(zone.all.every(({ domain }) => isNeverSigned(domain))
      ? []
      : ['# Some systems validate by default. The domain is not signed, so its names would not resolve.', 'DNSSEC=no']),
  ],
  dnsmasq: (settings) => ['# /etc/dnsmasq.d/rollcall.conf', ...dnsmasqRules(responderOf(settings))],
  unbound: ({ zone }, addresses) => [
    '# /etc/unbound/unbound.conf.d/rollcall.conf',
    'server:',
    '    do-not-query-localhost: no',
    '    # The order of records carries splits and weights. This setting applies to all domains.',
    '    rrset-roundrobin: no',
    '    # The domain is not signed, and may have private addresses.',
    ...zone.all.flatMap(({ domain }) => [`    domain-insecure: "${domain}"`, `    private-domain: "${domain}"`]),
    '    # unbound answers some domains itself, such as "test".',
    ...zone.all.map(({ domain }) => `    local-zone: "${domain}" transparent`),
    ...zone.all.flatMap(({ domain }) => [
      'stub-zone:',
      `    name: "${domain}"`,
      ...addresses.map(({ host, port }) => `    stub-addr: ${host}@${port}`),
    ]),
  ],
  bind: ({ zone }, addresses) => [
    '# /etc/bind/rollcall.conf; named.conf.local needs: include "/etc/bind/rollcall.conf";',
    '# BIND orders address records itself, so only SRV records and virtual names follow weights.',
    '# With "dnssec-validation auto", the options need:',
    `# validate-except { ${zone.all.map(({ domain }) => `"${domain}";`).join(' ')} };`,
    ...zone.all.flatMap(({ domain }) => [
      `zone "${domain}" {`,
      '    type forward;',
      '    forward only;',
      `    forwarders { ${addresses.map(({ host, port }) => `${host} port ${port};`).join(' ')} };`,
      '};',
    ]),
  ],
  coredns: ({ zone }, addresses) => [
    '# Corefile: add this block to those that are there.',
    `${zone.all.map(({ domain }) => `${domain}:53`).join(' ')} {`,
    '    errors',
    // Without `cache`, each answer has a new order.
    `    forward . ${addresses.map(formatHostPort).join(' ')}`,
    '}',
  ],
  'resolv.conf': ({ zone, recursors }, addresses) => {
    const usable = addresses.filter(({ port }) => port === dnsPort);
    if (usable.length === 0) {
      throw new UsageError('--print-forwarding resolv.conf: the file knows no ports; add --listen 127.0.0.1:53');
    }
    return [
      '# /etc/resolv.conf',
      ...usable.slice(0, nameServersMax).map(({ host }) => `nameserver ${host}`),
      ...(recursors.length > 0
        ? []
        : ['# Add the name servers of this host here: without --recursor, we refuse other names.']),
      `search ${domainsOf(zone, 'service.').join(' ')}`,
    ];
  },
};

function domainsOf({ all }: Zone, prefix: string): string[] {
  return all.map(({ domain }) => prefix + domain);
}

/**
 * The addresses that the resolver can reach: most resolvers are on this machine, but CoreDNS often
 * runs in a pod.
 */
export function addressesFor(clients: 'local' | 'remote', listen: readonly HostPort[]): readonly HostPort[] {
  const addresses = listen.map(({ host, port }) => ({ host: specificHosts[host] ?? host, port }));
  const local = addresses.filter(({ host }) => isLoopback(host));
  const remote = addresses.filter(({ host }) => !isLoopback(host));
  const [preferred, others] = clients === 'remote' ? [remote, local] : [local, remote];
  return preferred.length > 0 ? preferred : others;
}

const specificHosts: Readonly<Record<string, string>> = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '::': '::1' };
