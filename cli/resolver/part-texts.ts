// The texts of the files that only `resolver setup` writes. parts.ts has their paths. Pure.

import { dnsmasqRules, linkAddress, type Responder, resolvedLinks } from '../../common/config/forwarding-rules.ts';
import { virtualBridge } from '../../common/host/host-network.ts';
import { localServer, mark, profileId } from './parts.ts';

export function marked(lines: readonly string[]): string {
  return `${[mark, ...lines].join('\n')}\n`;
}

/** A dnsmasq that changes no answer: it has no cache, and asks the servers of /etc/resolv.conf in their order. */
export function forwarderUnit(program: string, responder: Responder): string {
  const servers = dnsmasqRules(responder).filter((rule) => rule.startsWith('server='));
  return marked([
    '[Unit]',
    'Description=Forwards the domains of Rollcall to it, and other names to the servers of /etc/resolv.conf',
    'Wants=nss-lookup.target',
    'Before=nss-lookup.target rollcall-host.service',
    'StartLimitIntervalSec=0',
    '[Service]',
    'Type=exec',
    `ExecStart=${program} --keep-in-foreground --conf-file=/dev/null --pid-file --log-facility=- \\`,
    `  --listen-address=${localServer} --bind-interfaces --dns-forward-max=1000 \\`,
    '  --no-hosts --cache-size=0 --strict-order --proxy-dnssec \\',
    `  ${servers.map((rule) => `--${rule}`).join(' ')}`,
    'Restart=always',
    'RestartSec=1s',
    'ProtectSystem=strict',
    'ProtectHome=yes',
    '[Install]',
    'WantedBy=multi-user.target',
  ]);
}

/** A file with `Name=*` or `Type=ether` would match these links, and systemd-networkd would remove their settings. */
export const unmanagedLinks = marked([
  '[Match]',
  `Name=${resolvedLinks.join(' ')} ${virtualBridge}`,
  '[Link]',
  'Unmanaged=yes',
]);

/** NetworkManager lists the servers of all active connections, the lowest positive priority first. */
export const profile = marked([
  '[connection]',
  `id=${profileId}`,
  'type=dummy',
  `interface-name=${profileId}`,
  '[ipv4]',
  'method=manual',
  `address1=${linkAddress}`,
  `dns=${localServer};`,
  'dns-priority=1',
  '[ipv6]',
  'method=disabled',
]);

/** A running dhclient does not read its configuration again, but it runs its hooks at each renewal. */
export const dhclientHook = marked(
  ['new_domain_name_servers', 'new_dhcp6_name_servers'].map(
    (list) => `case "$${list} " in ' ' | '${localServer} '*) ;; *) ${list}="${localServer} $${list}" ;; esac`,
  ),
);

export const listingNote = marked([
  `# It records that the command has added "nameserver ${localServer}" to /etc/resolv.conf and /etc/resolv.conf.head.`,
]);
