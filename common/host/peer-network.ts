// Determines the network for which a connection is counted: an IPv4 address, or the /64 network of
// an IPv6 address, in which a host may have any number of addresses (RFC 4291 section 2.5.4). Pure.

/** Undefined for a Unix socket, whose peers have no address. */
export function peerNetwork(remoteAddress: string | undefined): string | undefined {
  if (remoteAddress === undefined || !remoteAddress.includes(':')) return remoteAddress;
  if (remoteAddress.startsWith('::ffff:') && remoteAddress.includes('.')) return remoteAddress.slice('::ffff:'.length);
  const [head, tail] = remoteAddress.split('::', 2).map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = tail === undefined ? 0 : 8 - head!.length - tail.length;
  return [...head!, ...Array<string>(zeros).fill('0'), ...(tail ?? [])].slice(0, 4).join(':');
}
