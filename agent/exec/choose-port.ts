// Decides which of the ports of a command its clients could mean, and at which address they reach
// one. Pure.
//
// Worked example: a development server listens on [::]:5173, and on a port for its browser client,
// 127.0.0.1:41233, that the kernel chose -> port 5173 on all interfaces.

import { isIPv6 } from 'node:net';
import { formatHostPort, isLoopback } from '../../common/config/host-port.ts';
import type { ListeningSocket } from './listening-sockets.ts';

export interface PortPreferences {
  /** The variable PORT that the command got from its user. */
  readonly wanted: number | undefined;
  /** Ports that the kernel chooses for programs that ask for any. */
  readonly anyPortRange: readonly [from: number, to: number];
}

export interface PortChoice {
  readonly port: number;
  readonly addresses: readonly string[];
}

/** The ports that clients could mean, in ascending order. */
export function candidatePorts(sockets: readonly ListeningSocket[], preferences: PortPreferences): PortChoice[] {
  const { wanted, anyPortRange } = preferences;
  const [from, to] = anyPortRange;
  const ports = new Set(sockets.filter(({ isDebugger }) => !isDebugger).map(({ port }) => port));
  const all = [...ports]
    .sort((a, b) => a - b)
    .map((port) => ({ port, addresses: sockets.filter((each) => each.port === port).map(({ address }) => address) }));
  if (wanted !== undefined && ports.has(wanted)) return all.filter(({ port }) => port === wanted);
  const isInternal = ({ addresses }: PortChoice): boolean => addresses.every(isLoopback);
  const isRandom = ({ port }: PortChoice): boolean => port >= from && port <= to;
  const hasPublicPort = all.some((each) => !isInternal(each) && !isRandom(each));
  // On loopback, a random port is a channel between processes, and a port beside a public one is for administration.
  return all.filter((each) => !isInternal(each) || !(isRandom(each) || hasPublicPort));
}

export interface Reachability {
  /** The address to register; empty for that of the host. */
  readonly address: string;
  /** Why clients cannot connect; undefined if they can. */
  readonly problem?: string;
}

/** `host`: the address of this host as seen from the cluster; undefined if it is unknown. */
export function reachability({ port, addresses }: PortChoice, host: string | undefined): Reachability {
  if (addresses.some((address) => address === host || address === '::')) return { address: '' };
  const needsV6 = host !== undefined && isIPv6(host);
  if (addresses.includes('0.0.0.0') && !needsV6) return { address: '' };
  const specific = addresses.find((address) => !isLoopback(address) && address !== '0.0.0.0');
  if (specific !== undefined) return { address: specific };
  // All of the cluster is on this host.
  if (host === undefined || isLoopback(host)) return { address: addresses.find(isLoopback) ?? '' };
  const places = addresses.map((address) => formatHostPort({ host: address, port })).join(' and ');
  return { address: '', problem: `it listens on ${places} only, and clients connect to ${host}` };
}
