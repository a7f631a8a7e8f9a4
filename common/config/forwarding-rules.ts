// The settings with which systemd-resolved and dnsmasq send our domains to the DNS responder.
// `--print-forwarding` prints them, and `resolver setup` installs them. Pure.

import { lastLinkIndex, withoutIpv6 } from './hidden-links.ts';
import { formatHostPort, type HostPort } from './host-port.ts';

/** A DNS responder, as a resolver on the same machine sees it. */
export interface Responder {
  readonly domains: readonly string[];
  readonly addresses: readonly HostPort[];
}

export const resolvedUnitPath = '/etc/systemd/system/rollcall-resolved.service';
/**
 * An address for documentation (RFC 5737), which no network uses. glibc would sort a link-local address first among
 * those of the machine's name, and Consul's agent does not start beside a second private address.
 */
export const linkAddress = '198.51.100.86/32';
export const resolvedLinks = ['rollcall', 'rollcall-peer'] as const;
const [link, peer] = resolvedLinks;

/** systemd-resolved sends every lookup to its global servers. Only the servers of a link can be limited to domains. */
export function resolvedUnit({ addresses, domains }: Responder): string[] {
  const hasCarrier = `ip link show ${link} 2> /dev/null | grep -q LOWER_UP`;
  const create = `ip link add ${link} index ${lastLinkIndex} arp off type veth peer name ${peer}`;
  return [
    '[Unit]',
    'Description=Forwards the domains of Rollcall, and no others, from systemd-resolved',
    'Wants=systemd-resolved.service',
    "# While the machine has no address, its name would get the link's. The host does not start earlier either.",
    'After=systemd-resolved.service network-online.target',
    'Before=rollcall-host.service',
    'StartLimitIntervalSec=0',
    '[Service]',
    'Type=oneshot',
    'RemainAfterExit=yes',
    '# The link carries nothing. systemd-resolved ignores one that has no address or no carrier.',
    `ExecStart=sh -c '${hasCarrier} || { ip link delete ${link} 2> /dev/null; ${create}; }'`,
    ...resolvedLinks.flatMap((name) => [
      `ExecStart=sh -c '${withoutIpv6(name)}'`,
      `ExecStart=ip link set ${name} up arp off`,
    ]),
    "# With this scope, the address follows the machine's real ones, and is never the source of a packet.",
    `ExecStart=ip address replace ${linkAddress} dev ${link} scope site`,
    `ExecStart=resolvectl default-route ${link} no`,
    `ExecStart=resolvectl llmnr ${link} no`,
    `ExecStart=resolvectl dnssec ${link} no`,
    `ExecStart=resolvectl dnsovertls ${link} no`,
    `ExecStart=resolvectl domain ${link} ${domains.map((domain) => `~${domain}`).join(' ')}`,
    `ExecStart=resolvectl dns ${link} ${addresses.map(formatHostPort).join(' ')}`,
    '# A restart keeps the link, so that no lookup fails meanwhile.',
    `ExecStopPost=-sh -c 'systemctl list-jobs --no-legend %n | grep -q " restart " || ip link delete ${link}'`,
    '[Install]',
    'WantedBy=multi-user.target',
  ];
}

/** Whether systemd-resolved knows that a domain has no signatures (dnssec-trust-anchors.d(5)). */
export function isNeverSigned(domain: string): boolean {
  return /(^|\.)(corp|home|home\.arpa|internal|intranet|lan|local|private|test)$/.test(domain);
}

export function dnsmasqRules({ addresses, domains }: Responder): string[] {
  const names = `/${domains.join('/')}/`;
  return [
    ...addresses.map(({ host, port }) => `server=${names}${host}#${port}`),
    '# Only matters with stop-dns-rebind, which would remove private addresses.',
    `rebind-domain-ok=${names}`,
  ];
}
