// Lets a periodic check skip its work while the kernel has reported no change of what it reads. The check keeps
// its period, so it notices nothing later than it would without this.

import { type NetlinkChannel, NetlinkSocket } from './netlink.ts';

/**
 * Returns a function that says whether something may have changed since its last call. Call it before each reading.
 * Without netlink it is always true. Its sockets are opened at the first call, and last as long as the process.
 */
export function kernelChanges(...channels: readonly NetlinkChannel[]): () => boolean {
  let sockets: readonly (NetlinkSocket | undefined)[] | undefined;
  let isOpening = false;
  let wasListening = false;
  return () => {
    if (!isOpening) void Promise.all(channels.map(NetlinkSocket.open)).then((opened) => (sockets = opened));
    isOpening = true;
    const taken = sockets?.map((socket) => socket?.takeEvents());
    const isUnchanged = wasListening && taken?.every((it) => it?.hasArrived === false);
    wasListening = sockets !== undefined;
    return !isUnchanged;
  };
}
