// The settings with which systemd-resolved and dnsmasq send our domains to the DNS responder.
// `--print-forwarding` prints them, and `resolver setup` installs them. Pure.

import { formatHostPort, type HostPort } from './host-port.ts';

/** A DNS responder, as a resolver on the same machine sees it. */
export interface Responder {
  readonly domains: readonly string[];
  readonly addresses: readonly HostPort[];
}

export const resolvedUnitPath = '/etc/systemd/system/rollcall-resolved.service';
/** Link-local, and in a part that no host chooses by itself (RFC 3927 section 2.1). */
export const linkAddress = '169.254.255.86/32';
export const resolvedLinks = ['rollcall', 'rollcall-peer'] as const;
const [link, peer] = resolvedLinks;

/** systemd-resolved sends every lookup to its global servers. Only the servers of a link can be limited to domains. */
export function resolvedUnit({ addresses, domains }: Responder): string[] {
  const hasCarrier = `ip link show ${link} 2> /dev/null | grep -q LOWER_UP`;
  const create = `ip link add ${link} up arp off type veth peer name ${peer} && ip link set ${peer} up arp off`;
  return [
    '[Unit]',
    'Description=Forwards the domains of Rollcall, and no others, from systemd-resolved',
    'Wants=systemd-resolved.service',
    'After=systemd-resolved.service',
    'Before=nss-lookup.target rollcall-host.service',
    'StartLimitIntervalSec=0',
    '[Service]',
    'Type=oneshot',
    'RemainAfterExit=yes',
    '# The link carries nothing. systemd-resolved ignores one that has no address or no carrier.',
    `ExecStart=sh -c '${hasCarrier} || { ip link delete ${link} 2> /dev/null; ${create}; }'`,
    `ExecStart=ip address replace ${linkAddress} dev ${link}`,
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

/** Releases up to 0.5.0 print a unit with an empty bridge, which loses its carrier when udev sets its hardware address. */
export function isBridgeUnit(text: string): boolean {
  return text.includes(`\nExecStart=ip link add ${link} up type bridge`);
}

export function dnsmasqRules({ addresses, domains }: Responder): string[] {
  const names = `/${domains.join('/')}/`;
  return [
    ...addresses.map(({ host, port }) => `server=${names}${host}#${port}`),
    '# Only matters with stop-dns-rebind, which would remove private addresses.',
    `rebind-domain-ok=${names}`,
  ];
}
