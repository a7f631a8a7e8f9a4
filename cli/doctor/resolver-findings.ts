// What `doctor` says about this machine's resolver: whether it forwards our names, and whether its set-up harms
// other programs. Pure.

import { fallbackInUse } from '../resolver/choice.ts';
import { isBypassed, vpnRepair } from '../resolver/dnsmasq-choice.ts';
import type { Machine } from '../resolver/machine.ts';
import { isMarked, parts } from '../resolver/parts.ts';
import { type Finding, ok, warning } from './finding.ts';

export interface Resolution {
  readonly name: string;
  /** What the registry says. */
  readonly expected: readonly string[];
  /** What this host's resolver says, or why it fails. */
  readonly found: readonly string[] | Error;
}

export function resolverFindings({ name, expected, found }: Resolution): Finding[] {
  const advice = 'run "rollcall resolver setup" as root; it repairs the forwarding, or says what is missing';
  if (found instanceof Error) return [warning('resolver', `${name} cannot be resolved here: ${found.message}`, advice)];
  if (found.length === 0) return [warning('resolver', `${name} does not exist for programs on this host`, advice)];
  const isSame = found.some((address) => expected.includes(address));
  if (isSame) return [ok('resolver', `programs on this host resolve ${name}`)];
  const text = `${name} resolves to ${found.join(', ')}, but the registry has ${expected.join(', ')}`;
  return [warning('resolver', text, `another server answers for this domain: ${advice}`)];
}

const mayLoop = (text: string): boolean => isMarked(text) && !text.includes('dns-loop-detect');

/** What an older release has set up, and what has changed on the machine since its set-up. */
export function resolverSetupFindings(machine: Machine): Finding[] {
  const { enabled, files, hasKubelet, resolved } = machine;
  if (hasKubelet && [files.forwarder, files.listing, files.profile].some(isMarked)) {
    const text = 'a kubelet gives /etc/resolv.conf to its pods, which cannot use the name server that the set-up lists';
    const advice =
      'give the kubelet a file of its own with --resolv-conf, or run "rollcall resolver setup --undo" and use systemd-resolved';
    return [warning('resolver', text, advice)];
  }
  if (isMarked(files.forwarder) && enabled.includes('dnsmasq.service')) {
    const advice = 'disable the unit dnsmasq, or run "rollcall resolver setup --undo", start it, and set up again';
    return [warning('resolver', 'the units dnsmasq and rollcall-dnsmasq both want port 53', advice)];
  }
  if (isBypassed(machine)) {
    const text = "/etc/resolv.conf no longer begins with the set-up's dnsmasq, so lookups of services can fail";
    return [warning('resolver', text, `run "rollcall resolver setup" as root; if a VPN has that file, ${vpnRepair}`)];
  }
  if (isMarked(files.fallback) && resolved !== undefined && fallbackInUse(machine).length === 0) {
    const text = 'this machine has other name servers now, but its lookups still go to those of FallbackDNS too';
    return [warning('resolver', text, 'run "rollcall resolver setup" as root, which ends that')];
  }
  const fault = 'is of 0.7.0 or older, with which dnsmasq and a VPN can ask each other in a loop';
  return (['forwarder', 'dnsmasq'] as const)
    .filter((name) => mayLoop(files[name] ?? ''))
    .map((name) =>
      warning('resolver', `${parts[name].path} ${fault}`, 'run "rollcall resolver setup" as root, which replaces it'),
    );
}
