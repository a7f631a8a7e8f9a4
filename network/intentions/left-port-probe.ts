// Adapter: finds out whether the port of a removed host is still in use or guarded. A guard lets the SYN of
// a core node pass, and drops its datagrams. So a machine that refuses the one and ignores the other may have
// an instance that uses UDP, or one that starts again later.

import { createSocket } from 'node:dgram';
import { type EventEmitter, once } from 'node:events';
import { connect, isIPv6 } from 'node:net';
import { probePort, type Reach, reachOf, reachTimeoutMs } from '../../registry/keeper/tcp-reach.ts';

/** Never rejects. `source` is as for `probePort`. */
export async function leftPortReach(host: string, port: number, source?: string): Promise<Reach> {
  const reach = reachOf(await probePort(host, port, source));
  if (reach !== 'dead') return reach;
  const stream = connect({ host, port, localAddress: source });
  if (!(await isRefused(stream).finally(() => stream.destroy()))) return 'dead';
  // Only a connected socket receives ICMP errors. Without a callback, the failure to connect is an event too.
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  socket.on('connect', () => socket.send('')).connect(port, host);
  return (await isRefused(socket).finally(() => socket.close())) ? 'dead' : 'alive';
}

function isRefused(socket: EventEmitter): Promise<boolean> {
  return once(socket, 'error', { signal: AbortSignal.timeout(reachTimeoutMs) }).then(
    ([error]: NodeJS.ErrnoException[]) => error?.code === 'ECONNREFUSED',
    () => false,
  );
}
