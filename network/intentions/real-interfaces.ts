// Adapter: the network interfaces of a machine, and which of their networks many machines have.

import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { guestBridge } from '../../common/host/host-network.ts';
import { canonicalAddress, type Network, parseNetwork } from '../../common/host/network.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { grouped } from '../../common/runtime/grouped.ts';

/** Node omits an interface without a carrier. Its connections may survive that for as long as TCP retransmits. */
const downMsMax = 15 * 60_000;
const noArp = 0x80;

type Entry = Readonly<{ name: string; address: string; network: Network; seenMs: number }>;

export class RealInterfaces {
  /** By name, without the label of `eth0:1`. */
  #known: ReadonlyMap<string, readonly Entry[]> = new Map();

  /** The addresses of each. Empty if this process may not list them, or has too many open files. */
  interfaces(): string[][] {
    const seenMs = performance.now();
    const present = Object.entries(attempt(networkInterfaces) ?? {}).flatMap(([label, list = []]) =>
      list.flatMap(({ address: text, cidr }) => {
        const [address, network] = [canonicalAddress(text), parseNetwork(cidr ?? text)];
        return address && network ? { name: label.split(':')[0]!, address, network, seenMs } : [];
      }),
    );
    if (present.length === 0) return [];
    const up = grouped(present, ({ name }) => name);
    const down = [...this.#known].filter(
      ([name, [first]]) => !up.has(name) && seenMs - first!.seenMs < downMsMax && /down/.test(fact(name, 'operstate')),
    );
    this.#known = new Map([...up, ...down]);
    return [...this.#known.values()].map((list) => list.map(({ address }) => address));
  }

  /** Among those that `interfaces` has found. */
  sharedNetworks(): string[] {
    return [...this.#known].flatMap(([name, list]) => {
      // Each container has an interface here with only a link-local address.
      if (list.every(({ address }) => address.startsWith('fe80:'))) return [];
      const isDummy = Number(fact(name, 'type')) === 1 && (Number(fact(name, 'flags')) & noArp) !== 0;
      if (name === 'lo' || name.startsWith('rollcall') || isDummy) return list.map(({ address }) => address);
      // An engine or a hypervisor takes the first address of its bridge.
      const isGateway = list.some(({ address, network }) => parseNetwork(address)!.first === network.first + 1n);
      const isOfGuests = guestBridge.test(name) || (isGateway && fact(name, 'uevent').includes('DEVTYPE=bridge'));
      return isOfGuests ? list.map(({ network }) => network.text) : [];
    });
  }
}

function fact(name: string, file: string): string {
  return attempt(() => readFileSync(`/sys/class/net/${name}/${file}`, 'latin1')) ?? '';
}
