// The descriptor of a socket, for systemd and for calls to the kernel (kernel-tcp.ts).

import type { Server, Socket } from 'node:net';

/** Node has no public way to get it. Undefined for a socket that is closed. */
export function descriptorOf(socket: Server | Socket): number | undefined {
  const fd = (socket as { readonly _handle?: { readonly fd?: number } | null })._handle?.fd;
  return fd !== undefined && fd >= 0 ? fd : undefined;
}
