// Adapter: the network interfaces of a machine, and which of their networks many machines have.

import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { InterfaceAddresses } from '../../common/host/host-network.ts';
import { guestBridge } from '../../common/host/host-network.ts';
import { canonicalAddress, type Network, parseNetwork } from '../../common/host/network.ts';
import { kernelChanges } from '../../common/linux/kernel-changes.ts';
import { netlinkChannels } from '../../common/linux/netlink.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { codeOf } from '../../common/runtime/error-text.ts';

/** Node omits an interface without a carrier. Its connections may survive that for as long as TCP retransmits. */
const downMsMax = 15 * 60_000;
const noArp = 0x80;

type Entry = Readonly<{ name: string; address: string; network: Network }>;

export class RealInterfaces {
  readonly #mayHaveChanged = kernelChanges(netlinkChannels.interfaceEvents);
  /** By name, without the label of `eth0:1`. */
  #known = new Map<string, readonly Entry[]>();
  /** The known ones that are down, and when each was last seen up. */
  #down = new Map<string, number>();
  #seenMs = 0;
  /** The last reading has worked, and the kernel has reported no change since. */
  #isCurrent = false;
  #shared: string[] | undefined;

  /** The addresses of each. Empty if this process may not list them, or has too many open files. */
  interfaces(): string[][] {
    const nowMs = performance.now();
    if (this.#mayHaveChanged() || !this.#isCurrent || this.#down.size > 0) this.#isCurrent = this.#read(nowMs);
    if (!this.#isCurrent) return [];
    this.#seenMs = nowMs;
    return [...this.#known.values()].map((list) => list.map(({ address }) => address));
  }

  /** Those that `interfaces` has found. */
  addressesByName(): InterfaceAddresses {
    return new Map([...this.#known].map(([name, list]) => [name, list.map(({ address }) => address)]));
  }

  /** Among those that `interfaces` has found. */
  sharedNetworks(): string[] {
    this.#shared ??= [...this.#known].flatMap(([name, list]) => {
      // Each container has an interface here with only a link-local address.
      if (list.every(({ address }) => address.startsWith('fe80:'))) return [];
      const isDummy = Number(fact(name, 'type')) === 1 && (Number(fact(name, 'flags')) & noArp) !== 0;
      if (name === 'lo' || name.startsWith('rollcall') || isDummy) return list.map(({ address }) => address);
      // An engine or a hypervisor takes the first address of its bridge.
      const isGateway = list.some(({ address, network }) => parseNetwork(address)!.first === network.first + 1n);
      const isOfGuests = guestBridge.test(name) || (isGateway && fact(name, 'uevent').includes('DEVTYPE=bridge'));
      return isOfGuests ? list.map(({ network }) => network.text) : [];
    });
    return this.#shared;
  }

  /** Returns whether that has worked. */
  #read(nowMs: number): boolean {
    const present = Object.entries(attempt(networkInterfaces) ?? {}).flatMap(([label, list = []]) =>
      list.flatMap(({ address: text, cidr }) => {
        const [address, network] = [canonicalAddress(text), parseNetwork(cidr ?? text)];
        return address && network ? { name: label.split(':')[0]!, address, network } : [];
      }),
    );
    if (present.length === 0) return false;
    const up = Map.groupBy(present, ({ name }) => name);
    const lastUpMs = (name: string): number => this.#down.get(name) ?? this.#seenMs;
    const down = [...this.#known].filter(
      ([name]) => !up.has(name) && nowMs - lastUpMs(name) < downMsMax && /down/.test(fact(name, 'operstate')),
    );
    this.#down = new Map(down.map(([name]) => [name, lastUpMs(name)]));
    this.#known = new Map([...up, ...down]);
    this.#shared = undefined;
    for (const entry of down.flatMap(([, list]) => list)) this.#forgetIfRemoved(entry);
    return true;
  }

  /** A socket can bind to an address of an interface that is down, until the address is removed. */
  #forgetIfRemoved(entry: Entry): void {
    const socket = createSocket(entry.address.includes(':') ? 'udp6' : 'udp4').unref();
    socket.on('error', (error) => {
      socket.close();
      if (codeOf(error) !== 'EADDRNOTAVAIL') return;
      const rest = this.#known.get(entry.name)?.filter((it) => it !== entry) ?? [];
      if (rest.length > 0) this.#known.set(entry.name, rest);
      else this.#known.delete(entry.name);
    });
    socket.bind(0, entry.address, () => socket.close());
  }
}

function fact(name: string, file: string): string {
  return attempt(() => readFileSync(`/sys/class/net/${name}/${file}`, 'latin1')) ?? '';
}
