// Reads a set of ports from the kernel without starting `nft`, for the sets that the guard looks at every two seconds.
// The numbers are those of linux/netfilter/nf_tables.h.

import { attributesIn, NetlinkSocket, netlinkChannels, textAttribute } from '../../common/linux/netlink.ts';
import { codeOf } from '../../common/runtime/error-text.ts';

export interface ListedPort {
  readonly val: number;
  /** In whole seconds, as nft prints it. */
  readonly expires: number | undefined;
}

/** NFT_MSG_GETSETELEM in NFNL_SUBSYS_NFTABLES. */
const getElements = (10 << 8) | 13;
/** `struct nfgenmsg`, which begins each message, for the family `inet`. */
const inetHeader = Buffer.of(1, 0, 0, 0);
const attributes = { table: 1, set: 2, elements: 3, element: 1, key: 1, value: 1, expiration: 5 } as const;

let netlink: Promise<NetlinkSocket | undefined> | undefined;

/** `table` is of the family `inet`. Empty if the kernel lacks the set. */
export async function readPortSet(table: `inet ${string}`, name: string): Promise<ListedPort[]> {
  netlink ??= NetlinkSocket.open(netlinkChannels.firewall);
  const socket = await netlink;
  if (socket === undefined) throw new Error('the kernel refuses a netlink socket');
  const names = [textAttribute(attributes.table, table.split(' ')[1]!), textAttribute(attributes.set, name)];
  try {
    return socket
      .dump(getElements, Buffer.concat([inetHeader, ...names]))
      .flatMap((message) => attributesIn(message.subarray(inetHeader.length), attributes.elements))
      .flatMap((list) => attributesIn(list, attributes.element))
      .map(portOf);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    // The firewall has changed during the listing.
    if (codeOf(error) === 'EINTR') return readPortSet(table, name);
    throw error;
  }
}

function portOf(element: Buffer): ListedPort {
  const [[key], [leftMs]] = [attributesIn(element, attributes.key), attributesIn(element, attributes.expiration)];
  return {
    val: attributesIn(key!, attributes.value)[0]!.readUInt16BE(),
    expires: leftMs && Math.floor(Number(leftMs.readBigUInt64BE()) / 1_000),
  };
}
