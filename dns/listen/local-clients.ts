// Determines which clients run on this machine: those with a loopback address or an address of the
// machine itself. Packets to them do not leave the machine, so they may have the maximum size of a
// datagram.

import { plainAddress } from '../../common/host/address-octets.ts';
import type { Clock } from '../../common/runtime/clock.ts';

/** Interfaces may change, so the list is read again after this time, when it is needed. */
const addressesAgeMaxMs = 5_000;

export class LocalClients {
  readonly #clock: Clock;
  readonly #readAddresses: () => readonly string[];
  #addresses: ReadonlySet<string> = new Set();
  #readAtMs = Number.NEGATIVE_INFINITY;

  /** `readAddresses` returns the addresses of this machine's interfaces. */
  constructor(clock: Clock, readAddresses: () => readonly string[]) {
    this.#clock = clock;
    this.#readAddresses = readAddresses;
  }

  /**
   * `address` is in the form that sockets report: possibly an IPv4 address within an IPv6 one,
   * possibly with a zone.
   */
  has(address: string): boolean {
    const plain = plainAddress(address);
    if (plain.startsWith('127.') || plain === '::1') return true;
    const now = this.#clock.monotonicMs();
    if (now - this.#readAtMs > addressesAgeMaxMs) {
      this.#addresses = new Set(this.#readAddresses().map(plainAddress));
      this.#readAtMs = now;
    }
    return this.#addresses.has(plain);
  }
}
