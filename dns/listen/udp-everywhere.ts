// UDP on all addresses of this machine. Clients ignore a response that does not come from the
// address that they asked, but if a socket is bound to all addresses, the system chooses the
// source. So each address also has a socket of its own, which the system prefers. The common socket
// receives queries to an address that has just appeared.

import { isIPv4 } from 'node:net';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { UdpListener, type UdpListenerOptions } from './udp-listener.ts';

/** The addresses of this machine, which may change. */
export interface OwnAddresses {
  readonly clock: Clock;
  readonly read: () => readonly string[];
}

/** How long a new address, such as one that has moved here, may be without its socket. */
const periodMs = 2_000;
/** Further addresses have only the common socket. */
const addressesMax = 256;

/** The listener for `options.host`, which may mean all addresses. */
export function listenerFor(
  options: UdpListenerOptions,
  own: OwnAddresses | undefined,
): Pick<UdpListener, 'open' | 'stop'> {
  const isEverywhere = options.host === '::' || options.host === '0.0.0.0';
  // Only datagram-batches.ts can bind several sockets to one port.
  return isEverywhere && own !== undefined && options.batches !== undefined
    ? new UdpEverywhere(options, own)
    : new UdpListener(options);
}

class UdpEverywhere {
  readonly #options: UdpListenerOptions;
  readonly #own: OwnAddresses;
  readonly #common: UdpListener;
  readonly #byAddress = new Map<string, UdpListener>();
  #timer: Timer | undefined;

  constructor(options: UdpListenerOptions, own: OwnAddresses) {
    this.#options = { ...options, isShared: true };
    this.#own = own;
    this.#common = new UdpListener(this.#options);
  }

  async open(port: number): Promise<void> {
    await this.#common.open(port);
    await this.#follow(port);
    this.#timer = this.#own.clock.every(periodMs, () => void this.#follow(port));
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    // The next process inherits the common socket, which receives all queries from now on.
    await Promise.all([...this.#byAddress.values()].map((listener) => listener.stop()));
    await this.#common.stop();
  }

  async #follow(port: number): Promise<void> {
    const addresses = new Set(this.#own.read().filter(this.#isServed).slice(0, addressesMax));
    for (const [address, listener] of this.#byAddress) {
      if (addresses.has(address)) continue;
      this.#byAddress.delete(address);
      void listener.stop();
    }
    await Promise.all([...addresses].map((address) => this.#open(address, port)));
  }

  async #open(address: string, port: number): Promise<void> {
    if (this.#byAddress.has(address)) return;
    const listener = new UdpListener({ ...this.#options, host: address, isTemporary: true });
    this.#byAddress.set(address, listener);
    // An address may be gone already, or not be usable yet (IPv6). It is tried again.
    await listener.open(port).catch(() => this.#byAddress.delete(address));
  }

  /** The source of a response to a link-local address is always right. */
  readonly #isServed = (address: string): boolean =>
    isIPv4(address) || (this.#options.host === '::' && !/^fe[89ab]/i.test(address));
}
