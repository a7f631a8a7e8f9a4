// Adapter: makes the kernel refuse connections to the virtual addresses whose names have no available
// instance, or only instances that refuse them. Such an address gets a sign: a listener on loopback, for which a
// rule of the set-up looks (network/virtual/DESIGN.md). Only addresses in use are followed.

import { createServer, type Server } from 'node:net';
import { withinDescriptors } from '../../common/port/listener/descriptor-limit.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { ThrottledLog } from '../../common/throttled-log.ts';
import { signAddressOf } from '../../network/virtual/machine-setup.ts';
import type { Assignment } from '../balance/assignment.ts';
import type { Destination } from '../balance/destination.ts';
import { RefusingNames, type RefusingParts } from './refusing-names.ts';

/** Beyond either limit, and after this time without a use, a connection is accepted and then reset. */
const followedMax = 2_048;
const descriptorsPerSign = 24;
const unusedMsMax = 24 * 3_600_000;
const sweepMs = 10 * 60_000;

export interface ClosedParts extends RefusingParts {
  readonly warnings: ThrottledLog;
  /** That of the proxy. */
  readonly port: number;
}

interface Followed {
  readonly name: Destination;
  readonly unwatch: () => void;
  usedAtMs: number;
  /** Set while all its instances refuse connections. */
  refusing?: AbortController | undefined;
}

export class ClosedAddresses {
  readonly #parts: ClosedParts;
  /** By address, the longest unused first. */
  readonly #followed = new Map<string, Followed>();
  readonly #signs = new Map<string, Server>();
  readonly #signsMax = withinDescriptors(followedMax * descriptorsPerSign) / descriptorsPerSign;
  readonly #refusing: RefusingNames;
  readonly #sweeper: Timer;

  constructor(parts: ClosedParts) {
    this.#parts = parts;
    this.#refusing = new RefusingNames(parts);
    this.#sweeper = parts.clock.every(sweepMs, () => this.#forgetBefore(parts.clock.monotonicMs() - unusedMsMax));
  }

  /** A client has looked the address up, or has dialed it. */
  used(address: string, name: Destination): void {
    const { clock, vacancies } = this.#parts;
    const [known, usedAtMs] = [this.#followed.get(address), clock.monotonicMs()];
    if (known?.name === name) {
      if (usedAtMs - known.usedAtMs < sweepMs) return;
      this.#followed.delete(address);
      this.#followed.set(address, Object.assign(known, { usedAtMs }));
      return;
    }
    this.#forget(address);
    if (this.#followed.size >= followedMax) this.#forget(this.#followed.keys().next().value!);
    const unwatch = vacancies.watch(name, (cause) => {
      this.#endRefusing(address);
      if (cause) this.#putSign(address);
      else this.#takeSign(address);
    });
    this.#followed.set(address, { name, unwatch, usedAtMs });
  }

  /** These attempts of one client of the address were refused, and no instance was left. */
  refused(address: string, refusers: readonly Assignment[]): void {
    const followed = this.#followed.get(address);
    if (followed === undefined || this.#signs.has(address)) return;
    const refusing = new AbortController();
    const ended = this.#refusing.whileRefusing(followed.name, refusers, refusing.signal);
    if (ended === undefined) return;
    followed.refusing = refusing;
    this.#putSign(address);
    void ended.then(() => refusing.signal.aborted || this.#takeSign(address));
  }

  close(): void {
    this.#sweeper.cancel();
    this.#forgetBefore(Number.POSITIVE_INFINITY);
  }

  #forgetBefore(beforeMs: number): void {
    for (const [address, { usedAtMs }] of this.#followed) if (usedAtMs < beforeMs) this.#forget(address);
  }

  #forget(address: string): void {
    this.#endRefusing(address);
    this.#followed.get(address)?.unwatch();
    this.#followed.delete(address);
    this.#takeSign(address);
  }

  #endRefusing(address: string): void {
    this.#followed.get(address)?.refusing?.abort();
  }

  #putSign(address: string): void {
    if (this.#signs.has(address)) return;
    if (this.#signs.size >= this.#signsMax) this.#forget(this.#signs.keys().next().value!);
    const sign = createServer((client) => client.on('error', () => {}).resetAndDestroy());
    sign.on('error', ({ message: error }) => {
      this.#parts.warnings.warn('cannot refuse the connections to a virtual address', { address, error });
    });
    // It may be taken away before it listens.
    sign.on('listening', () => this.#signs.get(address) === sign || sign.close());
    this.#signs.set(address, sign.listen({ host: signAddressOf(address), port: this.#parts.port, backlog: 1 }));
  }

  #takeSign(address: string): void {
    this.#signs.get(address)?.close();
    this.#signs.delete(address);
  }
}
