// What an interface or a network in `--advertise` means, and which address of this machine it selects.
// ../client/host-address.ts follows that address. Pure.

import { isIPv4 } from 'node:net';
import type { AddressFinding } from './find-address.ts';
import type { InterfaceAddresses } from './host-network.ts';
import { canonicalAddress, memberTest, parseNetwork } from './network.ts';

export interface AddressSelector {
  readonly kind: 'interface' | 'network';
  readonly text: string;
  /** Only the presence of the interface tells it from a host name, so another start may read it otherwise. */
  readonly isGuess?: boolean;
}

export interface MachineNames {
  /** The host name and the node name. */
  readonly own: readonly string[];
  readonly interfaces: readonly string[];
}

/** Linux allows more characters, which nftables would read as a pattern or as syntax. */
export const interfaceName = /^[A-Za-z][\w.-]{0,14}$/;
export const interfaceNameRule = 'the name of a network interface, such as wg0, with at most 15 characters';

const prefix = 'interface:';
/** The default names of WireGuard, Tailscale, NetBird, Nebula, OpenVPN and network cards. */
const usualName = /^(?:(?:wg|tailscale|wt|nebula|u?tun|tap|eth|en[os]|bond)\d{1,3}|enp\d{1,3}s\d{1,2}(?:f\d)?)$/;
const isLinkLocal = memberTest(['169.254.0.0/16', 'fe80::/10']);

/** Undefined for what is meant as an address or a host name. */
export function parseSelector(
  text: string,
  { interfaces, own }: MachineNames,
): AddressSelector | { readonly problem: string } | undefined {
  if (text.startsWith(prefix)) {
    const name = text.slice(prefix.length);
    return interfaceName.test(name) ? { kind: 'interface', text: name } : { problem: `expected ${interfaceNameRule}` };
  }
  if (text.includes('/')) {
    const network = parseNetwork(text);
    return network?.bits
      ? { kind: 'network', text: network.text }
      : { problem: 'expected a network such as 100.64.0.0/10' };
  }
  if (own.includes(text)) return undefined;
  if (usualName.test(text)) return { kind: 'interface', text };
  return interfaces.includes(text) ? { kind: 'interface', text, isGuess: true } : undefined;
}

/** Prefers IPv4, and then the `current` address. */
export function selectAddress(
  { kind, text }: AddressSelector,
  interfaces: InterfaceAddresses,
  current?: string,
): AddressFinding {
  const all = kind === 'interface' ? (interfaces.get(text) ?? []) : [...interfaces.values()].flat();
  const usable = all.flatMap((it) => canonicalAddress(it) ?? []).filter((it) => !isLinkLocal(it));
  const found = kind === 'interface' ? usable : usable.filter(memberTest([text]));
  const preferred = found.some(isIPv4) ? found.filter(isIPv4) : found;
  const address = preferred.find((it) => it === current) ?? preferred[0];
  const place = `${kind === 'interface' ? 'on' : 'in'} the ${kind} ${text}`;
  return { address, reason: address === undefined ? `waiting for an address ${place}` : `it is ${place}` };
}
