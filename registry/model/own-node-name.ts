// The default for --node: the name of this machine as a node.

import { hostname } from 'node:os';
import { dnsLabel } from './dns-label.ts';

/** The first label of the host name, as a DNS label. */
export function ownNodeName(): string {
  return dnsLabel(hostname().split('.')[0] ?? '');
}
