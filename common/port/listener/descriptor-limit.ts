// Each connection uses a file descriptor. Without a free one, the system accepts new connections
// only to close them, and the port cannot make room for them. So a port counts as full while some
// are left, also for files and outgoing connections.

import { openFilesMax } from '../../linux/processes.ts';
import { DescriptorPool } from '../../runtime/limits/descriptor-pool.ts';

/** The share of the process's file descriptors that the connections of one port may use. */
const portShare = 0.75;

/** All roles of the process draw from it. Without a known limit, it is never empty. */
export const processDescriptors: DescriptorPool = new DescriptorPool(Math.min(openFilesMax() || 2 ** 30, 2 ** 30));

export function withinDescriptors(connectionsMax: number): number {
  const descriptors = openFilesMax();
  return Number.isNaN(descriptors) ? connectionsMax : Math.min(connectionsMax, Math.floor(descriptors * portShare));
}
