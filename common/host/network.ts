// Networks of IPv4 or IPv6 addresses as text: `10.9.0.0/24`, `fd00::/8`. A single address is a network too. Pure.

import { isIPv4 } from 'node:net';
import { addressOctets, unmappedAddress } from './address-octets.ts';

export interface Network {
  readonly family: 4 | 6;
  readonly bits: number;
  readonly first: bigint;
  readonly last: bigint;
  /** The one spelling of the network. A single address has no prefix length. */
  readonly text: string;
}

/** `text` may have any address of the network. Undefined if it is neither an address nor a network. */
export function parseNetwork(text: string): Network | undefined {
  const [address = '', length, rest] = text.split('/');
  const octets = addressOctets(unmappedAddress(address));
  if (octets === undefined || rest !== undefined || !/^\d{1,3}$/.test(length ?? '0')) return undefined;
  const [family, width] = octets.length === 4 ? ([4, 32] as const) : ([6, 128] as const);
  const bits = Number(length ?? width);
  if (bits > width) return undefined;
  const hostMask = (1n << BigInt(width - bits)) - 1n;
  const first = numberOf(octets) & ~hostMask;
  const suffix = bits === width ? '' : `/${bits}`;
  return { family, bits, first, last: first | hostMask, text: addressText(first, family) + suffix };
}

/** The one spelling of an address, without a zone. Undefined for anything else. */
export function canonicalAddress(text: string): string | undefined {
  if (isIPv4(text)) return text;
  return text.includes('/') ? undefined : parseNetwork(text.split('%')[0]!)?.text;
}

/** Returns a test for many addresses. Both they and `networks` must have their one spelling. */
export function memberTest(networks: readonly string[]): (address: string) => boolean {
  const single = new Set(networks);
  const ranges = networks.flatMap((text) => (text.includes('/') && parseNetwork(text)) || []);
  return (address) => {
    if (single.has(address)) return true;
    const parsed = ranges.length > 0 ? parseNetwork(address) : undefined;
    return parsed !== undefined && ranges.some((range) => contains(range, parsed));
  };
}

export function contains(outer: Network, inner: Network): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last;
}

/** `octets`: the 4 or 16 of an address. */
export function hasAddress({ family, first, last }: Network, octets: Buffer): boolean {
  if (octets.length !== (family === 4 ? 4 : 16)) return false;
  const number = numberOf(octets);
  return first <= number && number <= last;
}

function numberOf(octets: Buffer): bigint {
  return octets.length === 4
    ? BigInt(octets.readUInt32BE())
    : (octets.readBigUInt64BE() << 64n) | octets.readBigUInt64BE(8);
}

function addressText(value: bigint, family: 4 | 6): string {
  if (family === 4) return [24n, 16n, 8n, 0n].map((shift) => (value >> shift) & 255n).join('.');
  const groups = value.toString(16).padStart(32, '0').match(/.{4}/g)!;
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
