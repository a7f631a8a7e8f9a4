// Decides how a machine's resolver gets our domains: which program forwards them, and who lists that
// program in /etc/resolv.conf. DESIGN.md has the rules. Pure.

import { dnsmasqRules, type Responder, resolvedUnit } from '../../common/config/forwarding-rules.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { dhclientHook, forwarderUnit, listingNote, marked, profile, unmanagedLinks } from './part-texts.ts';
import { type Files, isMarked, localServer } from './parts.ts';

export interface Machine {
  readonly hasSystemd: boolean;
  readonly isDebian: boolean;
  /** Units, by their whole names. */
  readonly active: readonly string[];
  readonly enabled: readonly string[];
  readonly resolvConf: string;
  /** The target of /etc/resolv.conf, if it is a link. */
  readonly linkTarget: string | undefined;
  /** /etc/resolv.conf is immutable, or a mount point. */
  readonly isLocked: boolean;
  readonly nsswitch: string;
  /** Present if it runs and may write /etc/resolv.conf. `resolvConf` is what it would write. */
  readonly networkManager: { readonly mode: string; readonly resolvConf: string } | undefined;
  /** A running program that writes /etc/resolv.conf, and for which we have no hook. */
  readonly otherWriter: string | undefined;
  /** The addresses at which port 53 is in use. `*` stands for all. */
  readonly port53: readonly string[];
  /** The path of the program. */
  readonly dnsmasq: string | undefined;
  /** The text of the operator's files for the unit dnsmasq. */
  readonly dnsmasqSettings: string;
  /** Why the unit dnsmasq would not start again. */
  readonly dnsmasqFault: string | undefined;
  readonly files: Files;
}

export interface Choice {
  /** The program that forwards, for people. */
  readonly resolver: string;
  readonly files: Files;
  readonly warning?: string;
}

/** Why a machine cannot be set up safely, and what its operator can do. */
export interface Refusal {
  readonly refusal: string;
}

const resolvedStubs = ['127.0.0.53', '127.0.0.54'];
const byHand = '"rollcall host --dns-print-forwarding" prints the settings for unbound, bind and dnsmasq';
/** Settings of dnsmasq that change no answer. */
const neutralSetting =
  /^(#|$|(user|group|interface|except-interface|listen-address|local-service|cache-size|bind-\w+|log-\w+)\b|conf-dir=\/etc\/dnsmasq\.d)/;
const useStub = 'leave DNSStubListener on and run "ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf"';

export function choose(machine: Machine, responder: Responder): Choice | Refusal {
  if (!machine.hasSystemd)
    return { refusal: `this machine does not run systemd; install the package dnsmasq, and configure it: ${byHand}` };
  const servers = serversIn(machine.resolvConf);
  if (servers.some((server) => !isLoopback(server)) && wordsOf(machine.resolvConf, 'options').includes('rotate'))
    return { refusal: '/etc/resolv.conf has "options rotate", so lookups would skip its first server; remove that' };
  const choice = withResolved(machine, responder) ?? withDnsmasq(machine, responder);
  if ('refusal' in choice || !machine.active.includes('systemd-networkd.service')) return choice;
  return { ...choice, files: { ...choice.files, networkd: unmanagedLinks } };
}

/** Undefined if programs do not use systemd-resolved. */
function withResolved(machine: Machine, responder: Responder): Choice | Refusal | undefined {
  const asksStub = resolvedStubs.includes(serversIn(machine.resolvConf)[0] ?? '');
  if (!machine.active.includes('systemd-resolved.service')) {
    const refusal = '/etc/resolv.conf names systemd-resolved, which does not run; install that package, and start it';
    return asksStub ? { refusal } : undefined;
  }
  const asksModule = wordsOf(machine.nsswitch, 'hosts:').find((word) => /^(dns|resolve)$/.test(word)) === 'resolve';
  if (!asksStub && !asksModule) {
    const refusal = `programs bypass systemd-resolved; ${useStub}, or install the package libnss-resolve`;
    return machine.linkTarget?.includes('systemd/resolve') ? { refusal } : undefined;
  }
  // It sends the queries for any other address out through the link.
  const addresses = responder.addresses.filter(({ host }) => isLoopback(host));
  if (addresses.length === 0)
    return { refusal: 'systemd-resolved reaches the host only on loopback; add 127.0.0.1:8600 to its --dns-listen' };
  const warning = `dig, containers and static programs bypass systemd-resolved here; to change that, ${useStub}`;
  const files = { resolved: marked(resolvedUnit({ ...responder, addresses })) };
  return { resolver: 'systemd-resolved', files, ...(asksStub ? {} : { warning }) };
}

function withDnsmasq(machine: Machine, responder: Responder): Choice | Refusal {
  const [first = ''] = serversIn(machine.resolvConf);
  if (responder.addresses.some(({ host, port }) => port === 53 && host === localServer)) {
    const advice = `give it 127.0.0.1:8600 instead, and install the package ${programPackage(machine)}`;
    return { refusal: `the host has port 53 on loopback, so all names would depend on it; ${advice}` };
  }
  if (machine.networkManager?.mode === 'dnsmasq' && isLoopback(first))
    return { resolver: "NetworkManager's dnsmasq", files: { plugin: marked(dnsmasqRules(responder)) } };
  const [forwarding, listing] = [forwardingOf(machine, responder), listingOf(machine)];
  // An operator, or resolvconf, has seen to it that programs ask the machine's own dnsmasq.
  const isAsked = 'files' in forwarding && 'dnsmasq' in forwarding.files && isLocal(machine, first);
  if (isAsked && (first !== localServer || 'refusal' in listing)) return forwarding;
  if ('refusal' in listing) return listing;
  return 'refusal' in forwarding ? forwarding : { ...forwarding, files: { ...forwarding.files, ...listing } };
}

/** The machine's dnsmasq if programs can ask it, and otherwise one of our own. */
function forwardingOf(machine: Machine, responder: Responder): Choice | Refusal {
  const { active, dnsmasq, dnsmasqFault, enabled, port53 } = machine;
  const [first = ''] = serversIn(machine.resolvConf);
  const hasResolver =
    !active.includes('rollcall-dnsmasq.service') &&
    (port53.includes('*') || port53.includes(localServer) || port53.includes(first));
  if (hasResolver) {
    if (!active.includes('dnsmasq.service')) return { refusal: `another resolver has port 53; ${byHand}` };
    if (dnsmasqFault !== undefined) return { refusal: `dnsmasq would not start again: ${dnsmasqFault}` };
    const setting = machine.dnsmasqSettings.split('\n').find((line) => !neutralSetting.test(line.trim()));
    if (setting !== undefined && !isLocal(machine, first)) {
      const reason = `programs do not ask the running dnsmasq, and its "${setting.trim()}" could change other names`;
      return {
        refusal: `${reason}; list 127.0.0.1 first in /etc/resolv.conf, or install the package systemd-resolved`,
      };
    }
    return { resolver: 'dnsmasq', files: { dnsmasq: marked(dnsmasqRules(responder)) } };
  }
  if (enabled.includes('dnsmasq.service') && !active.includes('dnsmasq.service'))
    return { refusal: 'the unit dnsmasq is enabled, but does not run; disable it, or start it after --undo' };
  if (dnsmasq === undefined) {
    const reason = '/etc/resolv.conf cannot send a single domain to another server';
    return { refusal: `${reason}; install the package ${programPackage(machine)}, and run this command again` };
  }
  const [primary, ...others] = serversIn(machine.resolvConf).filter((server) => server !== localServer);
  const warning = `while ${primary} is down, lookups wait a timeout longer for the next server; see docs/reference/dns-forwarding.md`;
  const files = { forwarder: forwarderUnit(dnsmasq, responder) };
  return { resolver: 'the unit rollcall-dnsmasq', files, ...(others.length > 0 && { warning }) };
}

/** The files that keep dnsmasq first in /etc/resolv.conf. */
function listingOf(machine: Machine): Files | Refusal {
  const { files, isLocked, linkTarget, networkManager, otherWriter, resolvConf } = machine;
  const servers = serversIn(resolvConf);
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
    if (lost.length === 0) return { profile };
    return {
      refusal: `NetworkManager would remove ${lost.join(', ')} from /etc/resolv.conf; tell it about that first`,
    };
  }
  const sign = otherWriter ?? linkTarget ?? (/dhcpcd|NetworkManager/.test(notice ?? '') ? undefined : notice);
  if (sign !== undefined) {
    const advice = 'install the package systemd-resolved, or install dnsmasq and let that program list 127.0.0.1 first';
    return { refusal: `an unknown program writes /etc/resolv.conf (${sign}); ${advice}` };
  }
  const isOperators = servers[0] === localServer && !isMarked(files.listing);
  return { dhclient: dhclientHook, ...(isOperators ? {} : { listing: listingNote }) };
}

function isLocal({ port53 }: Machine, server: string): boolean {
  return isLoopback(server) || port53.includes(server);
}

/** The package that has the program dnsmasq, and starts no unit. */
function programPackage({ isDebian }: Machine): string {
  return isDebian ? 'dnsmasq-base' : 'dnsmasq';
}

function serversIn(resolvConf: string): string[] {
  return wordsOf(resolvConf, 'nameserver');
}

/** The words after `key`, in all lines that begin with it. */
function wordsOf(text: string, key: string): string[] {
  const lines = text.split('\n').map((line) => line.split(/[#;]/)[0]!.trimEnd().split(/\s+/));
  return lines.flatMap(([first, ...rest]) => (first === key ? rest : []));
}
