// Decides how a machine's resolver gets our domains: through systemd-resolved if programs use it, and
// otherwise as dnsmasq-choice.ts says. DESIGN.md has the rules. Pure.

import { isNeverSigned, type Responder, resolvedUnit } from '../../common/config/forwarding-rules.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { resolvedStubs, serversIn, wordsOf } from '../../network/bystanders/resolv-conf.ts';
import { byHand, withDnsmasq } from './dnsmasq-choice.ts';
import type { Choice, Machine, Refusal, Resolved } from './machine.ts';
import { delegateFile, fallbackFile, marked, unmanagedLinks } from './part-texts.ts';
import { forwarderServers } from './parts.ts';

/** The first systemd with delegate files (systemd.dns-delegate(5)). */
const delegatingVersion = 258;
const useStub = 'leave DNSStubListener on and run "ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf"';

export function choose(facts: Machine, responder: Responder): Choice | Refusal {
  // The lines of our forwarder come and go with it, so they decide nothing.
  const isForwarder = (line: string): boolean => forwarderServers.includes(serversIn(line)[0] ?? '');
  const lines = facts.resolvConf.split('\n').filter((line) => !isForwarder(line));
  const machine = { ...facts, resolvConf: lines.join('\n') };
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
  const forwarded = { ...responder, addresses };
  const files = canDelegate(machine.resolved, responder)
    ? { delegate: delegateFile(forwarded) }
    : { resolved: marked(resolvedUnit(forwarded)) };
  const fallback = fallbackInUse(machine);
  const warnings = [
    !asksStub && `dig, containers and static programs bypass systemd-resolved here; to change that, ${useStub}`,
    fallback.length > 0 &&
      `beside our server, systemd-resolved would withhold its FallbackDNS from containers, and in older versions from all programs, so ${fallback.join(', ')} becomes its DNS; run this command again if the machine gets other name servers`,
  ];
  return {
    resolver: 'systemd-resolved',
    files: { ...(fallback.length > 0 && { fallback: fallbackFile(fallback) }), ...files },
    warnings: warnings.filter((warning) => warning !== false),
    server: asksStub ? serversIn(machine.resolvConf)[0] : undefined,
  };
}

/** Unlike a link, a delegate cannot be exempted from DNSSEC or from TLS. */
function canDelegate(resolved: Resolved | undefined, { domains }: Responder): boolean {
  if (resolved === undefined || resolved.version < delegatingVersion) return false;
  return !resolved.usesTls && (!resolved.usesDnssec || domains.every(isNeverSigned));
}

/** The fallback servers, if systemd-resolved has no others but those of an earlier set-up. */
export function fallbackInUse({ files, resolved }: Machine): readonly string[] {
  const ours = [files.resolved, files.delegate, files.fallback].join(' ').split(/[\s=]+/);
  return resolved?.servers.every((server) => ours.includes(server)) ? resolved.fallback : [];
}
