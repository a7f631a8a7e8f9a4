// Converts IP addresses from text to octets, the form in which DNS sends them.

import { isIP } from 'node:net';

/** Returns 4 or 16 octets, or undefined if `text` is not an IP address. */
export function addressOctets(text: string): Buffer | undefined {
  const version = isIP(text);
  if (version === 4) return octetsOfIpv4(text);
  if (version !== 6 || text.includes('%')) return undefined;
  const [head = '', tail] = text.split('::');
  const before = groups(head);
  const after = tail === undefined ? [] : groups(tail);
  const zeros = new Array<number>(16 - before.length - after.length).fill(0);
  return Buffer.from([...before, ...zeros, ...after]);
}

/**
 * `::ffff:10.0.0.1` -> `10.0.0.1`, in any spelling (RFC 4291 section 2.5.5.2). Programs that accept
 * both families report IPv4 addresses like this. All other addresses stay as they are.
 */
export function unmappedAddress(ip: string): string {
  const octets = isIP(ip) === 6 ? addressOctets(ip) : undefined;
  if (octets === undefined || octets.readUIntBE(0, 6) !== 0 || octets.readUIntBE(6, 6) !== 0xffff) return ip;
  return octets.subarray(12).join('.');
}

/** Parses digit by digit for speed, because long answers have a thousand addresses. */
function octetsOfIpv4(text: string): Buffer {
  const octets = Buffer.allocUnsafe(4);
  let at = 0;
  let octet = 0;
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === dot) {
      octets[at++] = octet;
      octet = 0;
    } else {
      octet = octet * 10 + code - zero;
    }
  }
  octets[at] = octet;
  return octets;
}

const dot = 0x2e;
const zero = 0x30;

/** `fd00:1` -> four octets; the last part may be a dotted IPv4 address (RFC 4291 section 2.2). */
function groups(text: string): number[] {
  if (text === '') return [];
  return text.split(':').flatMap((group) => {
    if (group.includes('.')) return group.split('.').map(Number);
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 0xff];
  });
}

/** The usual text of 4 or 16 octets. An IPv4 address that is mapped to IPv6 gets the text of IPv4. */
export function addressOfOctets(octets: readonly number[]): string {
  if (octets.length === 4) return octets.join('.');
  const groups = Array.from({ length: 8 }, (_, index) =>
    ((octets[2 * index]! << 8) | octets[2 * index + 1]!).toString(16),
  );
  const mapped = groups.slice(0, 6).join(':') === '0:0:0:0:0:ffff';
  if (mapped) return octets.slice(12).join('.');
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}

/** `::ffff:10.0.0.1` -> `10.0.0.1`, `fe80::1%eth0` -> `fe80::1`. */
export function plainAddress(address: string): string {
  if (address.startsWith('::ffff:') && address.includes('.')) return address.slice(7);
  const zone = address.indexOf('%');
  return zone === -1 ? address : address.slice(0, zone);
}
