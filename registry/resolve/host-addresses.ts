// Resolves host names that registry entries have instead of an address, for example of a managed
// database. No query waits for a lookup: names are resolved as soon as they appear in the catalog,
// and then periodically. A failed lookup changes nothing: the last known addresses stay until one
// succeeds or the name leaves the catalog.

import { addressOctets } from '../../common/host/address-octets.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { type Changes, toldTo, waitUntil } from '../../common/runtime/wait.ts';
import type { HostNameSet } from '../catalog/host-names.ts';
import type { Versioned } from '../catalog/selection.ts';

/**
 * Resolves to the IP addresses of a host, or to none if it does not exist. Rejects if the lookup
 * fails.
 */
export type HostLookup = (host: string) => Promise<readonly string[]>;

/** Beyond this, only the names of small holders are resolved. */
const hostsMax = 10_000;

/** getaddrinfo blocks one of the four threads of Node's pool. */
const lookupsAtOnceMax = 2;

/** Names are resolved again after this time, unless there are too many of them. */
const refreshMs = 5_000;

/** Every tick refreshes at most this many names, the oldest first. */
const tickMs = 500;
const refreshesPerTickMax = 10;

/** A lookup that takes longer is slow. A list waits this long for the first one of a name. */
const slowMs = 1_000;

/** Further addresses of a host are ignored. */
const addressesPerHostMax = 16;

/** The addresses of a host in both forms, in the same order. */
interface Found {
  readonly texts: readonly string[];
  readonly octets: readonly Buffer[];
}

interface Host {
  /** When a list has first lacked it. */
  neededMs?: number;
  isSlow?: boolean;
  /** Undefined until the first lookup has succeeded. */
  found: Found | undefined;
  /** When the latest lookup started; undefined if there was none. */
  askedAtMs: number | undefined;
  isAsking: boolean;
  problem: string;
}

export interface HostAddressesOptions {
  /**
   * Whether the catalog itself answers this name, so that it need not be looked up. The DNS role
   * must not look up such names, because the query would return to it.
   */
  readonly isOwn: (host: string) => boolean;
  readonly lookup: HostLookup;
  /** What the last process knew. Each entry is taken out when its name appears, and counts until a lookup succeeds. */
  readonly saved?: Map<string, readonly string[]>;
  /** All lookups of a process share two threads, so those of slow names take turns at one. */
  readonly slowLane?: { isTaken: boolean };
  readonly clock: Clock;
  readonly log: Logger;
  readonly limitList?: LimitList | undefined;
}

export class HostAddresses implements Versioned {
  readonly #options: HostAddressesOptions;
  /** Ordered by lookup time, the longest ago first. */
  readonly #hosts = new Map<string, Host>();
  #new = new Set<string>();
  readonly #share = new FairShare({ name: 'host names', max: hostsMax, reserve: hostsMax / 10 });
  readonly #unlist: (() => void) | undefined;
  /** Runs only while there are names. */
  #timer: Timer | undefined;
  readonly #slowLane: { isTaken: boolean };
  readonly #listeners = new Set<() => void>();
  readonly onChange: Changes = toldTo(this.#listeners);
  #version = 0;
  /** The version of the names being followed. */
  #followed = -1;
  #asking = 0;
  #refreshesLeft = 0;
  #isFull = false;

  constructor(options: HostAddressesOptions) {
    this.#options = options;
    this.#slowLane = options.slowLane ?? { isTaken: false };
    this.#unlist = options.limitList?.add(this.#share);
  }

  /** Increases whenever the addresses of any host change. */
  get version(): number {
    return this.#version;
  }

  /**
   * The IP addresses of `host` (lower case), in the same order until they change; undefined before
   * the first successful lookup.
   */
  addresses(host: string): readonly string[] | undefined {
    return this.#hosts.get(host)?.found?.texts;
  }

  /** The addresses of the host, as 4 or 16 octets each. */
  octets(host: string): readonly Buffer[] | undefined {
    return this.#hosts.get(host)?.found?.octets;
  }

  /** All that are known, for the next process. */
  get known(): Record<string, readonly string[]> {
    return Object.fromEntries([...this.#hosts].flatMap(([name, { found }]) => (found ? [[name, found.texts]] : [])));
  }

  /** A list lacks these hosts, so they go first. Resolves when each has had its first lookup; undefined if none is worth a wait. */
  firstLookups(names: readonly string[]): Promise<boolean> | undefined {
    const { clock } = this.#options;
    const isOpen = (name: string): boolean => this.#hosts.get(name)?.problem === '' && !this.addresses(name);
    const open = names.filter(isOpen);
    const neededMs = open.map((name) => (this.#hosts.get(name)!.neededMs ??= clock.monotonicMs()));
    const timeoutMs = neededMs.reduce((a, b) => Math.max(a, b), -Infinity) + slowMs - clock.monotonicMs();
    if (timeoutMs <= 0) return undefined;
    this.#new = new Set([...open.filter((name) => this.#new.has(name)), ...this.#new]);
    return waitUntil(clock, { changes: this.onChange, isMet: () => !open.some(isOpen), timeoutMs });
  }

  /** Resolves these host names from now on, and no others. Cheap if the names are unchanged. */
  follow(names: HostNameSet): void {
    if (names.version === this.#followed) return;
    this.#followed = names.version;
    for (const name of this.#hosts.keys()) {
      if (names.has(name)) continue;
      this.#hosts.delete(name);
      this.#share.remove(holderOf(name));
      this.#new.delete(name);
    }
    for (const name of names) {
      if (this.#hosts.has(name) || this.#options.isOwn(name)) continue;
      if (this.#share.take(holderOf(name)) === undefined) {
        this.#warnFull(names.size);
        continue;
      }
      this.#hosts.set(name, { found: undefined, askedAtMs: undefined, isAsking: false, problem: '' });
      this.#new.add(name);
      const saved = this.#options.saved?.get(name);
      this.#options.saved?.delete(name);
      if (saved?.length) this.#learn(this.#hosts.get(name)!, saved);
    }
    if (this.#hosts.size > 0) this.#timer ??= this.#options.clock.every(tickMs, () => this.#tick());
    this.#proceed();
  }

  close(): void {
    this.#timer?.cancel();
    this.#unlist?.();
    this.#hosts.clear();
    this.#new.clear();
  }

  #tick(): void {
    this.#refreshesLeft = refreshesPerTickMax;
    this.#proceed();
    if (this.#hosts.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #warnFull(count: number): void {
    if (this.#isFull) return;
    this.#isFull = true;
    this.#options.log.warn('too many host names in the registry: not resolving the others', { count, hostsMax });
  }

  #proceed(): void {
    while (this.#asking < lookupsAtOnceMax) {
      const name = this.#nextName();
      if (name === undefined) return;
      void this.#ask(name);
    }
  }

  #nextName(): string | undefined {
    for (const name of this.#new) {
      this.#new.delete(name);
      return name;
    }
    if (this.#refreshesLeft === 0) return undefined;
    const due = this.#options.clock.monotonicMs() - refreshMs;
    for (const [name, { askedAtMs, isAsking, isSlow }] of this.#hosts) {
      if (isAsking || (isSlow && this.#slowLane.isTaken)) continue;
      if (askedAtMs !== undefined && askedAtMs > due) return undefined;
      this.#refreshesLeft--;
      return name;
    }
    return undefined;
  }

  async #ask(name: string): Promise<void> {
    const host = this.#hosts.get(name);
    if (host === undefined) return;
    // Move it to the end of the queue.
    this.#hosts.delete(name);
    this.#hosts.set(name, host);
    host.askedAtMs = this.#options.clock.monotonicMs();
    host.isAsking = true;
    this.#asking++;
    if (host.isSlow) this.#slowLane.isTaken = true;
    try {
      this.#learn(host, await this.#options.lookup(name));
    } catch (error) {
      this.#fail(name, host, messageOf(error));
    }
    if (host.isSlow) this.#slowLane.isTaken = false;
    host.isSlow = this.#options.clock.monotonicMs() - host.askedAtMs > slowMs;
    host.isAsking = false;
    this.#asking--;
    this.#proceed();
  }

  #learn(host: Host, texts: readonly string[]): void {
    const addresses = [...new Set(texts)]
      .flatMap((text) => {
        const octets = addressOctets(text);
        return octets === undefined ? [] : [{ text, octets }];
      })
      .sort((a, b) => Buffer.compare(a.octets, b.octets))
      .slice(0, addressesPerHostMax);
    host.problem = '';
    // A name that temporarily does not exist is treated like any other failure, because the
    // instance is still registered.
    if (addresses.length === 0 && host.found !== undefined) return;
    const known = host.found?.octets;
    if (known?.length === addresses.length && addresses.every(({ octets }, at) => octets.equals(known[at]!))) return;
    host.found = { texts: addresses.map(({ text }) => text), octets: addresses.map(({ octets }) => octets) };
    this.#version++;
    for (const listener of this.#listeners) listener();
  }

  #fail(name: string, host: Host, problem: string): void {
    if (problem !== host.problem) {
      this.#options.log.warn('cannot resolve a host name in the registry', { host: name, problem });
    }
    host.problem = problem;
  }
}

/** `job-17.batch.example.com` counts for its domain, and there for the names that start with `job`. */
function holderOf(host: string): Holder {
  const [first = '', ...domain] = host.split('.');
  return [`domain ${domain.join('.') || '.'}`, `names ${/^[a-z]*/.exec(first)![0]}*`];
}
