// The texts of the files that only `resolver setup` writes. parts.ts has their paths. Pure.

import { dnsmasqRules, linkAddress, type Responder, resolvedLinks } from '../../common/config/forwarding-rules.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { virtualBridge } from '../../common/host/host-network.ts';
import { forwarderListing, forwarderServers, localServer, mark, profileId, releaseAddresses } from './parts.ts';
import { follower, upstreamsDirectory } from './upstreams.ts';

export function marked(lines: readonly string[]): string {
  return `${[mark, ...lines].join('\n')}\n`;
}

export function delegateFile({ addresses, domains }: Responder): string {
  return marked([
    '[Delegate]',
    `DNS=${addresses.map(formatHostPort).join(' ')}`,
    `Domains=${domains.map((domain) => `~${domain}`).join(' ')}`,
  ]);
}

export function fallbackFile(servers: readonly string[]): string {
  return marked([
    "# These are the servers of FallbackDNS, which systemd-resolved drops from its list when it learns of Rollcall's server.",
    '[Resolve]',
    `DNS=${servers.join(' ')}`,
  ]);
}

/** How the unit of the forwarder lists it in /etc/resolv.conf, and takes it off the list. */
export interface Listing {
  readonly after?: string;
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

const forgetConnection = `nmcli connection delete ${profileId} > /dev/null 2>&1 || true`;

/** NetworkManager lists the servers of all active connections, the lowest positive priority first. */
export const connectionListing: Listing = {
  // While the machine has no address, its name would get that of this connection.
  after: 'NetworkManager.service network-online.target',
  add: [
    forgetConnection,
    `nmcli connection add save no con-name ${profileId} type dummy ifname ${profileId} ipv6.method disabled ` +
      `ipv4.method manual ipv4.addresses ${linkAddress} ipv4.dns ${forwarderServers.join()} ipv4.dns-priority 1`,
  ],
  remove: [forgetConnection],
};

/** A dnsmasq that changes no answer: it has no cache, and asks the servers that follow it in /etc/resolv.conf in their order. */
export function forwarderUnit(program: string, responder: Responder, listing: Listing = forwarderListing): string {
  const servers = dnsmasqRules(responder).filter((rule) => rule.startsWith('server='));
  const escaped = (script: string): string => script.replaceAll('$', () => '$$').replaceAll('\n', ' \\\n');
  const isListening = `ss -Hlun src ${forwarderServers[0]}:53 | grep -q .`;
  return marked([
    '[Unit]',
    'Description=Forwards the domains of Rollcall to it, and other names to the servers of /etc/resolv.conf',
    ...(listing.after === undefined
      ? ['Wants=nss-lookup.target', 'Before=nss-lookup.target tailscaled.service netbird.service']
      : [`After=${listing.after}`]),
    'Before=rollcall-host.service',
    'StartLimitIntervalSec=0',
    '[Service]',
    'Type=exec',
    '# dnsmasq skips itself in /etc/resolv.conf only at an address that an interface has.',
    ...forwarderServers.map((server) => `ExecStartPre=ip address replace ${server}/32 dev lo`),
    `RuntimeDirectory=${upstreamsDirectory}`,
    'RuntimeDirectoryPreserve=restart',
    `ExecStart=sh -c '${escaped(follower)} & \\`,
    `  exec ${program} --keep-in-foreground --conf-file=/dev/null --pid-file --log-facility=- \\`,
    `  --listen-address=${[localServer, ...forwarderServers].join()} --bind-interfaces --dns-forward-max=1000 \\`,
    `  --resolv-file=/etc/resolv.conf --resolv-file=/run/${upstreamsDirectory}/servers --dns-loop-detect \\`,
    `  --no-hosts --cache-size=0 --strict-order --proxy-dnssec ${servers.map((rule) => `--${rule}`).join(' ')}'`,
    '# It is listed only while it runs. Programs otherwise ask the other name servers directly.',
    `ExecStartPost=timeout 20 sh -c 'until ${isListening}; do sleep 0.1; done'`,
    ...listing.add.map((command) => `ExecStartPost=-+sh -c '${escaped(command)}'`),
    ...[releaseAddresses, ...listing.remove].map((command) => `ExecStopPost=-+sh -c '${escaped(command)}'`),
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

/** Lists the machine's own dnsmasq. With the lowest priority, the link is created after the machine's bonds and bridges. */
export const profile = marked([
  '[connection]',
  `id=${profileId}`,
  'type=dummy',
  `interface-name=${profileId}`,
  'autoconnect-priority=-999',
  '[ipv4]',
  'method=manual',
  `address1=${linkAddress}`,
  `dns=${localServer};`,
  'dns-priority=1',
  '[ipv6]',
  'method=disabled',
]);

/** A running dhclient does not read its configuration again, but it runs its hooks at each renewal. */
function prependToLease(servers: string): string[] {
  return ['new_domain_name_servers', 'new_dhcp6_name_servers'].map(
    (list) => `case "$${list} " in ' ' | '${servers} '*) ;; *) ${list}="${servers} $${list}" ;; esac`,
  );
}

export const dnsmasqHook = marked(prependToLease(localServer));

export const forwarderHook = marked([
  '# The unit rollcall-dnsmasq has this address while it runs.',
  `if ip address show dev lo | grep -qF ${forwarderServers[0]}/; then`,
  ...prependToLease(forwarderServers.join(' ')),
  'fi',
]);

export const listingNote = marked([
  `# It records that the command has added "nameserver ${localServer}" to /etc/resolv.conf and /etc/resolv.conf.head.`,
]);
