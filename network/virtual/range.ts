// The IPv4 range of a machine's virtual addresses. Its first address is for tests of the way to the
// proxy, its last one is where the proxy listens, and the others are for names. Pure.
//
//   198.18.0.0/16   test 198.18.0.0, names 198.18.0.1 to 198.18.255.254, gateway 198.18.255.255

import { isIPv4 } from 'node:net';
import { addressOctets, unmappedAddress } from '../../common/host/address-octets.ts';
import { parseNetwork } from '../../common/host/network.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';

const bitsMin = 8;
const bitsMax = 30;
const namesMax = 65_536;

/** A block of IPv4 addresses, which are numbers here. */
export class Block {
  readonly first: number;
  readonly bits: number;
  readonly size: number;

  /** `address` may be any address of the block. */
  constructor(address: number, bits: number) {
    this.bits = bits;
    this.size = 2 ** (32 - bits);
    this.first = address - (address % this.size);
  }

  /** `10.0.0.0/8`, `10.0.0.5/24` or `10.0.0.5`. Undefined for anything else. */
  static parse(text: string): Block | undefined {
    const network = text.includes(':') ? undefined : parseNetwork(text);
    return network && new Block(Number(network.first), network.bits);
  }

  get last(): number {
    return this.first + this.size - 1;
  }

  /** `address` is in any form that sockets report or accept. */
  has(address: string): boolean {
    const number = numberOf(address.includes(':') ? unmappedAddress(address) : address);
    return number !== undefined && number >= this.first && number <= this.last;
  }

  overlaps(other: Block): boolean {
    return this.first <= other.last && other.first <= this.last;
  }

  toString(): string {
    return `${addressText(this.first)}/${this.bits}`;
  }
}

export class VirtualRange extends Block {
  readonly testAddress = addressText(this.first);
  readonly gateway = addressText(this.last);
  /** How many names can have an address. */
  readonly capacity = Math.min(this.size - 2, namesMax);
}

const reserved: readonly (readonly [block: string, why: string])[] = [
  ['127.0.0.0/8', 'is a loopback range, in which a local program would answer whenever the firewall rule is missing'],
  ['0.0.0.0/8', 'means this machine, so a local program could answer'],
  ['169.254.0.0/16', 'overlaps the link-local addresses, which clouds use for their own services'],
  ['224.0.0.0/4', 'is a multicast range, which TCP cannot use'],
  ['255.255.255.255', 'contains the broadcast address'],
];

/** A text says why it cannot be a range of virtual addresses. */
export function parseRange(text: string): VirtualRange | string {
  const block = text.includes('/') ? Block.parse(text) : undefined;
  if (block === undefined) return `${quoted(text)} is not an IPv4 range such as 198.18.0.0/16`;
  const [, why] = reserved.find(([other]) => block.overlaps(Block.parse(other)!)) ?? [];
  if (why !== undefined && block.bits >= bitsMin) return `${text} ${why}; use a range such as 198.18.0.0/16`;
  if (block.bits < bitsMin || block.bits > bitsMax) return `${text} must have a prefix from /${bitsMin} to /${bitsMax}`;
  if (String(block) !== text) return `${text} is not the start of a range; did you mean ${block}?`;
  return new VirtualRange(block.first, block.bits);
}

/** Why a valid range may not work. Tailscale can start later, and has no route for its whole block. */
export function rangeRisk(range: Block): string | undefined {
  if (!range.overlaps(Block.parse('100.64.0.0/10')!)) return undefined;
  return `${range} overlaps 100.64.0.0/10, whose packets Tailscale drops; beside Tailscale, use a range such as 198.18.0.0/16`;
}

/** The blocks in which programs look for a private address of their machine (RFC 1918, RFC 6598 and RFC 3927). */
const privateBlocks = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '169.254.0.0/16'];

export function secondAddressRisk(range: VirtualRange): string | undefined {
  if (!privateBlocks.some((block) => Block.parse(block)!.has(range.gateway))) return undefined;
  const effect = "so Consul's agent, and other programs that expect only one, need a bind address";
  return `this machine gets the private address ${range.gateway}, ${effect}; a range such as 198.18.0.0/16 avoids that`;
}

export function numberOf(address: string): number | undefined {
  return isIPv4(address) ? addressOctets(address)!.readUInt32BE() : undefined;
}

export function addressText(address: number): string {
  return `${address >>> 24}.${(address >>> 16) & 255}.${(address >>> 8) & 255}.${address & 255}`;
}
