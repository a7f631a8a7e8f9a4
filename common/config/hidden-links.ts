// Keeps the network links that our set-ups create out of the way of programs that look for their machine's address. Pure.

/**
 * Programs list links by their index, and many take the first address. A bond or a bridge that the machine creates after
 * our links must still come before them. Linux before 6.9 lists links by the low eight bits of the index.
 */
export const [lastLinkIndex, secondLastLinkIndex] = [0x7fff, 0x7eff];

/** A line of the shell that removes a link's IPv6 addresses for good, which the machine's name would otherwise have. */
export function withoutIpv6(link: string): string {
  // A kernel without IPv6 refuses both commands.
  return `{ ip link set ${link} addrgenmode none; ip -6 address flush dev ${link}; } 2> /dev/null || true`;
}
