// Decides which dnsmasq forwards our domains on a machine without systemd-resolved, who lists it in
// /etc/resolv.conf, and which programs it serves badly. DESIGN.md has the rules. Pure.

import { dnsmasqRules, type Responder } from '../../common/config/forwarding-rules.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { serversIn, wordsOf } from '../../network/bystanders/resolv-conf.ts';
import type { Choice, Machine, Refusal } from './machine.ts';
import {
  connectionListing,
  dnsmasqHook,
  forwarderHook,
  forwarderUnit,
  listingNote,
  marked,
  profile,
} from './part-texts.ts';
import { forwarderServers, isMarked, localServer, vpnNotice } from './parts.ts';

export const byHand = '"rollcall host --dns-print-forwarding" prints the settings for unbound, bind and dnsmasq';
export const vpnRepair =
  'turn off the VPN\'s DNS ("tailscale set --accept-dns=false"), or stop NetBird while you run "rollcall resolver setup", or switch to systemd-resolved: see docs/reference/dns-forwarding.md';
/** Settings of dnsmasq that change no answer. */
const neutralSetting =
  /^(#|$|(user|group|interface|except-interface|listen-address|local-service|cache-size|bind-\w+|log-\w+)\b|conf-dir=\/etc\/dnsmasq\.d)/;
const oldMuslWarning = 'musl before 1.2.4 finds no service with more than about 28 addresses behind dnsmasq';

export function withDnsmasq(machine: Machine, responder: Responder): Choice | Refusal {
  if (vpnNotice.test(machine.resolvConf)) return { refusal: `a VPN writes /etc/resolv.conf; ${vpnRepair}` };
  const choice = whichDnsmasq(machine, responder);
  if ('refusal' in choice) return choice;
  return { ...choice, warnings: [...choice.warnings, ...searchWarnings(machine, responder)] };
}

/** Whether programs first ask another server than the set-up's dnsmasq. NetBird asks our forwarder before all others. */
export function isBypassed(machine: Machine): boolean {
  const { files, resolvConf } = machine;
  const [[first = ''], vpn] = [serversIn(resolvConf), vpnNotice.exec(resolvConf)?.[1]];
  if (isMarked(files.forwarder)) return vpn !== 'NetBird' && ![localServer, ...forwarderServers].includes(first);
  if (isMarked(files.listing) || isMarked(files.profile)) return first !== localServer;
  return isMarked(files.dnsmasq) && (vpn !== undefined || !isLocal(machine, first));
}

/** A library gives up its search at a domain for which no answer comes. */
function searchWarnings({ resolvConf }: Machine, { domains }: Responder): string[] {
  const isOurs = (domain: string): boolean =>
    domains.some((own) => `.${domain.replace(/\.$/, '')}`.endsWith(`.${own}`));
  const searched = wordsOf(resolvConf, 'search');
  const ours = searched.find((domain, index) => isOurs(domain) && !searched.slice(index).every(isOurs));
  if (ours === undefined) return [];
  return [`while the host is stopped, short names fail in the search domains after ${ours}; put that domain last`];
}

function whichDnsmasq(machine: Machine, responder: Responder): Choice | Refusal {
  const { active, networkManager, port53 } = machine;
  const [first = ''] = serversIn(machine.resolvConf);
  if (responder.addresses.some(({ host, port }) => port === 53 && host === localServer)) {
    const advice = `give it 127.0.0.1:8600 instead, and install the package ${programPackage(machine)}`;
    return { refusal: `the host has port 53 on loopback, so all names would depend on it; ${advice}` };
  }
  if (networkManager?.mode === 'dnsmasq' && isLoopback(first)) {
    const files = { plugin: marked(dnsmasqRules(responder)) };
    return { resolver: "NetworkManager's dnsmasq", files, warnings: underserved(oldMuslWarning), server: first };
  }
  const hasResolver =
    (first !== localServer && port53.includes(first)) ||
    (!active.includes('rollcall-dnsmasq.service') && (port53.includes('*') || port53.includes(localServer)));
  return hasResolver ? withRunningDnsmasq(machine, responder) : withForwarder(machine, responder);
}

/** The machine's own dnsmasq, which is listed first unless programs already ask it. */
function withRunningDnsmasq(machine: Machine, responder: Responder): Choice | Refusal {
  const { active, dnsmasqFault, files } = machine;
  const servers = serversIn(machine.resolvConf);
  const [first = ''] = servers;
  if (!active.includes('dnsmasq.service')) return { refusal: `another resolver has port 53; ${byHand}` };
  if (dnsmasqFault !== undefined) return { refusal: `dnsmasq would not start again: ${dnsmasqFault}` };
  const settings = machine.dnsmasqSettings.split('\n').map((line) => line.trim());
  const setting = settings.find((line) => !neutralSetting.test(line));
  const isAsked = isLocal(machine, first);
  if (setting !== undefined && !isAsked) {
    const reason = `programs do not ask the running dnsmasq, and its "${setting}" could change other names`;
    return { refusal: `${reason}; list 127.0.0.1 first in /etc/resolv.conf, or install the package systemd-resolved` };
  }
  const others = servers.filter((server) => !isLocal(machine, server));
  const caching = settings.find((line) => /^(min-cache-ttl|use-stale-cache)\b/.test(line));
  const warnings = [
    ...underserved(
      others.length > 0 && `musl and c-ares also ask ${others.join(', ')}, and then miss services`,
      oldMuslWarning,
    ),
    ...(caching === undefined ? [] : [`with "${caching}", dnsmasq distorts splits and weights; remove that setting`]),
  ];
  const rules = { dnsmasq: marked([...dnsmasqRules(responder), 'dns-loop-detect']) };
  const choice = { resolver: 'dnsmasq', files: rules, warnings, server: isAsked ? first : localServer };
  const writer = writerOf(machine);
  // An operator, or resolvconf, has seen to it that programs ask it.
  if (isAsked && (first !== localServer || typeof writer !== 'string')) return choice;
  if (typeof writer !== 'string') return writer;
  const isListedByUs = first !== localServer || isMarked(files.listing) || isMarked(files.profile);
  if (isListedByUs && machine.hasKubelet) return kubeletRefusal;
  if (writer === 'NetworkManager') return { ...choice, files: { ...rules, profile } };
  return { ...choice, files: { ...rules, dhclient: dnsmasqHook, ...(isListedByUs && { listing: listingNote }) } };
}

/** A dnsmasq of our own. */
function withForwarder(machine: Machine, responder: Responder): Choice | Refusal {
  const { active, dnsmasq, enabled } = machine;
  const writer = writerOf(machine);
  if (typeof writer !== 'string') return writer;
  if (machine.hasKubelet) return kubeletRefusal;
  if (enabled.includes('dnsmasq.service') && !active.includes('dnsmasq.service'))
    return { refusal: 'the unit dnsmasq is enabled, but does not run; disable it, or start it after --undo' };
  if (dnsmasq === undefined) {
    const reason = '/etc/resolv.conf cannot send a single domain to another server';
    return { refusal: `${reason}; install the package ${programPackage(machine)}, and run this command again` };
  }
  const files =
    writer === 'NetworkManager'
      ? { forwarder: forwarderUnit(dnsmasq, responder, connectionListing) }
      : { forwarder: forwarderUnit(dnsmasq, responder), dhclient: forwarderHook };
  const warnings = underserved(
    'c-ares, as in gRPC and dns.resolve of Node.js, misses services for a while after several seconds without an answer',
    oldMuslWarning,
  );
  const [primary, ...others] = serversIn(machine.resolvConf).filter((server) => server !== localServer);
  if (others.length > 0)
    warnings.push(`while ${primary} is down, each lookup waits up to five seconds for the next server`);
  return { resolver: 'the unit rollcall-dnsmasq', files, warnings, server: forwarderServers[0] };
}

/** k3s and RKE2 would use a public name server instead, and the CoreDNS of other clusters would ask itself. */
const kubeletRefusal: Refusal = {
  refusal:
    'a kubelet gives /etc/resolv.conf to its pods, which cannot use a name server on loopback; give the kubelet a file of its own with --resolv-conf, or use systemd-resolved: see docs/reference/dns-forwarding.md',
};

function underserved(...faults: readonly (string | false)[]): string[] {
  const named = faults.filter((fault) => fault !== false).join('; ');
  return [`${named}. systemd-resolved serves all programs: see docs/reference/dns-forwarding.md`];
}

/** Who must keep a name server first in /etc/resolv.conf: NetworkManager, or our edit with the hooks of DHCP clients. */
function writerOf(machine: Machine): 'NetworkManager' | 'hooks' | Refusal {
  const { isLocked, linkTarget, networkManager, otherWriter, resolvConf } = machine;
  const notice = resolvConf
    .split('\n')
    .find((line) => /^[#;]/.test(line) && /generated|managed|created by/i.test(line));
  // It drops the servers that follow a loopback address, and only that package tells dnsmasq about them.
  if (`${linkTarget} ${notice}`.includes('resolvconf'))
    return { refusal: 'resolvconf writes /etc/resolv.conf; install the package dnsmasq, and run this command again' };
  if (isLocked)
    return {
      refusal: '/etc/resolv.conf is immutable or mounted; install the package dnsmasq, and list 127.0.0.1 first',
    };
  // NetworkManager may run beside another program that configures the network. It then knows no server.
  const managed = serversIn(networkManager?.resolvConf ?? '');
  if (networkManager !== undefined && (managed.length > 0 || notice?.includes('NetworkManager'))) {
    const settings = (text: string): string[] => ['nameserver', 'search'].flatMap((key) => wordsOf(text, key));
    const lost = settings(resolvConf).filter((word) => !settings(networkManager.resolvConf).includes(word));
    if (lost.length === 0) return 'NetworkManager';
    return {
      refusal: `NetworkManager would remove ${lost.join(', ')} from /etc/resolv.conf; tell it about that first`,
    };
  }
  const sign = otherWriter ?? linkTarget ?? (/dhcpcd|NetworkManager/.test(notice ?? '') ? undefined : notice);
  if (sign === undefined) return 'hooks';
  const advice = 'install the package systemd-resolved, or install dnsmasq and let that program list 127.0.0.1 first';
  return { refusal: `an unknown program writes /etc/resolv.conf (${sign}); ${advice}` };
}

function isLocal({ port53 }: Machine, server: string): boolean {
  return isLoopback(server) || port53.includes(server);
}

/** The package that has the program dnsmasq, and starts no unit. */
function programPackage({ isDebian }: Machine): string {
  return isDebian ? 'dnsmasq-base' : 'dnsmasq';
}
