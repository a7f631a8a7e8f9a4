// Adapter: reads this machine's network configuration: its addresses, routes and names. Only the
// resolver sends packets. host-address.ts decides what follows from it.

import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { attempt } from '../runtime/attempt.ts';
import { systemAddresses } from './system-lookup.ts';

/** The addresses of each active interface, by its name. */
export type InterfaceAddresses = ReadonlyMap<string, readonly string[]>;

export interface HostNetwork {
  /**
   * The addresses of all active interfaces, including loopback, and IPv6 addresses without a zone.
   * Empty if the system refuses to list them.
   */
  addresses(): readonly string[];
  /** Those of them that face this machine's containers and virtual machines. */
  guestAddresses?(): readonly string[];
  /** The same by interface, without the label of `eth0:1`. */
  interfaces?(): InterfaceAddresses;
  /** Addresses in the order in which a connection would try them; empty if the name is unknown. */
  lookup(name: string): Promise<readonly string[]>;
  /** The local address that packets to `destination` would have; undefined without a route. */
  sourceTo(destination: string): Promise<string | undefined>;
}

/** The bridge of `rollcall virtual setup`. Its address is of no use to other machines. */
export const virtualBridge = 'rollcall-v';

/** The names that Docker, Podman, CNI, libvirt, LXC, LXD and Incus give their bridges. */
export const guestBridge =
  /^(?:(?:docker|podman|cni-podman|cni|virbr|lxcbr|lxdbr|incusbr)\d+|docker_gwbridge|br-[\da-f]{12})$/;

/** Connecting a UDP socket sends nothing but requires a port; this is the discard port. */
const routePort = 9;
/** That of loopback and of tunnels. */
const noMac = '00:00:00:00:00:00';

export const hostNetwork: HostNetwork = {
  addresses: () => addressesOn((name) => name !== virtualBridge),
  guestAddresses: () => addressesOn((name) => guestBridge.test(name)),
  interfaces: interfaceAddresses,
  async lookup(name) {
    try {
      return (await systemAddresses(name)).map(({ address }) => address);
    } catch {
      return [];
    }
  },
  sourceTo: (destination) =>
    new Promise((resolve) => {
      const socket = createSocket(isIPv6(destination) ? 'udp6' : 'udp4');
      const done = (source: string | undefined): void => {
        socket.removeAllListeners();
        // Ignore late errors of a socket that is no longer needed.
        socket.on('error', () => {});
        socket.close();
        resolve(source);
      };
      socket.once('error', () => done(undefined));
      socket.once('connect', () => done(withoutZone(socket.address().address)));
      socket.connect(routePort, destination);
    }),
};

/** Those of the active interfaces, without the bridges, whose addresses may follow from the contents of the disk. */
export function hardwareAddresses(): readonly string[] {
  const all = Object.entries(attempt(networkInterfaces) ?? {});
  const own = all.flatMap(([name, list = []]) => (name === virtualBridge || guestBridge.test(name) ? [] : list));
  return own.map(({ mac }) => mac).filter((mac) => mac !== noMac);
}

export function interfaceAddresses(): InterfaceAddresses {
  const found = new Map<string, string[]>();
  for (const [label, list = []] of Object.entries(attempt(networkInterfaces) ?? {})) {
    const name = label.split(':')[0]!;
    if (name !== virtualBridge)
      found.set(name, [...(found.get(name) ?? []), ...list.map((it) => withoutZone(it.address))]);
  }
  return found;
}

/** The addresses of each active interface, with the lengths of their prefixes: `10.0.0.5/24`. */
export function interfaceNetworks(): string[][] {
  return Object.values(attempt(networkInterfaces) ?? {}).map((list = []) => list.flatMap(({ cidr }) => cidr ?? []));
}

function addressesOn(isWanted: (name: string) => boolean): string[] {
  // This process may lack the permission, or have too many open files.
  const all = Object.entries(attempt(networkInterfaces) ?? {});
  const interfaces = all.flatMap(([name, list = []]) => (isWanted(name) ? list : []));
  return interfaces.map(({ address }) => withoutZone(address));
}

function withoutZone(address: string): string {
  return address.split('%')[0] ?? address;
}
