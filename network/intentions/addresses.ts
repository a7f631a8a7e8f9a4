// Decides which addresses stand for a machine (rule 5 of DESIGN.md). Pure.

import { isIPv4 } from 'node:net';
import { canonicalAddress, memberTest } from '../../common/host/network.ts';
import { distinct } from './callers.ts';
import { ownAddressTest } from './verdict.ts';

/** Longer than the next holder of a floating address needs to find and publish it. */
const leavingMs = 4_000;
/** Further ones are neither places nor addresses of callers, except for those that are `published`. */
const outwardMax = 32;
const linkLocal = ['169.254.0.0/16', 'fe80::/10'];

export interface MachineAddresses {
  /** All that it has now, except for loopback. */
  readonly addresses: readonly string[];
  /** The advertised address, and the other IPv4 addresses of its interface. */
  readonly published: readonly string[];
  /** Those, and all others that only this machine has or has just had. */
  readonly outward?: readonly string[];
  /** Those of `outward` that it neither has nor has just had. It does not call from them. */
  readonly lacked?: readonly string[];
  /** The networks that many machines have, like that of `docker0`. */
  readonly shared?: readonly string[];
}

export interface AddressReading {
  /** The addresses of each interface. Empty if they cannot be read. */
  readonly interfaces: readonly (readonly string[])[];
  readonly shared: readonly string[];
  /** An address or a host name, and the addresses that it stands for. */
  readonly advertised: { readonly host: string; readonly addresses: readonly string[] };
}

/** When each outward address was last seen, on the monotonic clock. */
export type Sighted = ReadonlyMap<string, number>;

export function nextAddresses(
  last: MachineAddresses & { readonly sighted: Sighted },
  { advertised, interfaces, shared }: AddressReading,
  nowMs: number,
): MachineAddresses & { readonly sighted: Sighted } {
  const isLoopback = ownAddressTest([]);
  const isUsable = (address: string): boolean => isIPv4(address) && !isLoopback(address);
  const own = advertised.addresses.filter((address) => !isLoopback(address));
  // Debian gives the name of the machine a loopback address, so its first interface stands in.
  const isOwnName = canonicalAddress(advertised.host) === undefined && advertised.addresses.some(isLoopback);
  const beside = interfaces.find((list) => list.some((it) => (isOwnName ? isUsable(it) : own.includes(it))));
  const isUnknown = own.length === 0 || interfaces.length === 0;
  const isUnchanged = beside === undefined && isUnknown && own.every((address) => last.published.includes(address));
  const published = isUnchanged ? last.published : distinct([...own, ...(beside ?? []).filter(isUsable)]);
  if (interfaces.length === 0) return { ...last, published, outward: distinct([last.outward ?? [], published].flat()) };

  const addresses = distinct(interfaces.flat().filter((it) => !isLoopback(it)));
  const [isShared, isLinkLocal] = [memberTest(shared), memberTest(linkLocal)];
  const present = addresses.filter((it) => !isLinkLocal(it) && (!isShared(it) || beside?.includes(it)));
  const sighted = new Map([
    ...[...last.sighted].filter(([, atMs]) => nowMs - atMs < leavingMs),
    ...present.slice(0, outwardMax).map((address) => [address, nowMs] as const),
  ]);
  const lacked = published.filter((it) => !addresses.includes(it) && !sighted.has(it));
  return { addresses, published, outward: distinct([...published, ...sighted.keys()]), lacked, shared, sighted };
}
