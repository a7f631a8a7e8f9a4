// Follows the address of this host, which services without an address of their own use. It is known
// once the cluster has answered, and changes when the host moves (DHCP, another network). While a
// host has no address, the old one stays until there is a new one. find-address.ts decides which
// address is right, unless the user has selected an interface or a network (address-selector.ts).

import { type AddressSelector, selectAddress } from '../host/address-selector.ts';
import { type AddressFinding, findAddress, type MemberUrls } from '../host/find-address.ts';
import type { HostNetwork } from '../host/host-network.ts';
import { withDeadline } from '../runtime/at-most.ts';
import type { Clock, Timer } from '../runtime/clock.ts';
import { Task, type TaskEnvironment } from '../runtime/tasks/task.ts';
import { type Changes, toldTo, waitUntil } from '../runtime/wait.ts';
import { MemberListRequest } from '../wire/api/generated/messages.ts';
import { ApiError, Status } from '../wire/api/status.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { OpenSockets } from './endpoints/open-sockets.ts';
import { outgoingCall } from './outgoing-call.ts';

export interface HostAddress {
  /**
   * Undefined if the address is not known yet, or if there is none that other hosts can connect to.
   */
  readonly current: string | undefined;
  /** Why there is no address; undefined if there is one or if that is not known yet. */
  readonly problem: string | undefined;
  /** Says that the selected interface or network has no address now. `current` is then its last one, if any. */
  readonly absence?: string | undefined;
  /**
   * Called when the address (or that there is none) is known for the first time, and whenever it
   * or `absence` changes, until the result is called.
   */
  onChange(listener: () => void): () => void;
  close(): void;
}

/** An address that the user chose; it never changes. */
export function chosenAddress(address: string): HostAddress {
  return { current: address, problem: undefined, onChange: () => () => {}, close: () => {} };
}

/** Resolves when it is known whether there is an address, but after `waitMs` at the latest. */
export function addressDecided(host: HostAddress, clock: Clock, waitMs: number): Promise<boolean> {
  const isMet = (): boolean => host.current !== undefined || host.problem !== undefined;
  return waitUntil(clock, { isMet, changes: (look) => host.onChange(look), timeoutMs: waitMs });
}

export interface HostAddressOptions extends TaskEnvironment {
  readonly client: Pick<ClusterClient, 'endpointStatus' | 'memberList'>;
  /**
   * The client's sockets. Those that start at a lost address are closed, because they no longer
   * receive anything.
   */
  readonly sockets?: OpenSockets;
  readonly network: HostNetwork;
  /** The option to use if there is no address: `--advertise`. */
  readonly flag: string;
  /** With it, no other address is ever used, and the cluster is not asked. */
  readonly selector?: AddressSelector | undefined;
}

/** How often to read the addresses of the interfaces; this is one system call. */
const lookMs = 2_000;
/** For so many looks after the start or a change, routes may follow, and IPv6 addresses become usable. */
const settlingLooks = 3;
/** How often to read the member list, because a cluster may grow beyond this host. */
const askMs = 60_000;
const timeoutMs = 5_000;
/** Limit for a name lookup. The system's resolver waits much longer for silent name servers. */
const lookupMs = 2_000;

export function followHostAddress(options: HostAddressOptions): HostAddress {
  return new FollowedAddress(options);
}

class FollowedAddress implements HostAddress {
  absence: string | undefined;
  readonly #options: HostAddressOptions;
  readonly #asking: Task;
  readonly #deciding: Task;
  readonly #looking: Timer;
  readonly #listeners = new Set<() => void>();
  readonly onChange: Changes = toldTo(this.#listeners);
  /** Undefined until the cluster has answered. */
  #members: readonly MemberUrls[] | undefined;
  /** The endpoints that answered last. */
  #answering: readonly string[] = [];
  #found: AddressFinding | undefined;
  #addresses: string;
  #settlingLooks = settlingLooks;

  constructor(options: HostAddressOptions) {
    this.#options = options;
    // The client reports that the cluster is away, and a proxy may have no member list.
    this.#asking = new Task(options, { name: 'read the member list', isReported: () => true, run: () => this.#ask() });
    this.#deciding = new Task(options, { name: 'find the address of this host', run: () => this.#decide() });
    this.#addresses = options.network.addresses().join();
    this.#looking = options.clock.every(lookMs, () => this.#look());
    if (options.selector === undefined) void this.#asking.runNow();
    else this.#select(options.selector);
  }

  get current(): string | undefined {
    return this.#found?.address;
  }

  get problem(): string | undefined {
    return this.#found === undefined || this.#found.address !== undefined ? undefined : this.#found.reason;
  }

  close(): void {
    this.#looking.cancel();
    void this.#asking.stop();
    void this.#deciding.stop();
  }

  #look(): void {
    const addresses = this.#options.network.addresses();
    if (this.#options.selector !== undefined && addresses.length > 0) this.#select(this.#options.selector);
    // A route may come without a new address.
    if (this.#settlingLooks-- > 0 || this.problem !== undefined) this.#deciding.want();
    if (addresses.length === 0 || addresses.join() === this.#addresses) return;
    this.#settlingLooks = settlingLooks;
    this.#addresses = addresses.join();
    this.#options.sockets?.closeUnlessFrom(new Set(addresses));
    void this.#deciding.runNow();
  }

  #select(selector: AddressSelector): void {
    const { flag, log, network } = this.#options;
    const finding = selectAddress(selector, network.interfaces?.() ?? new Map(), this.current);
    const { address, reason } = finding;
    const absence = address === undefined ? `${flag}: ${reason}` : undefined;
    if (absence === this.absence && (address ?? this.current) === this.current) return;
    this.absence = absence;
    if (address !== undefined || this.#found === undefined) this.#found = finding;
    if (absence === undefined) log.info('found the address of this host for its services', { address, reason });
    else log.warn(absence);
    for (const listener of this.#listeners) listener();
  }

  async #ask(): Promise<number> {
    const { client } = this.#options;
    try {
      // Any member may answer, because this does not need the latest list.
      const call = outgoingCall({ timeoutMs });
      this.#members = (await client.memberList(MemberListRequest.create({ linearizable: false }), call)).members;
      return askMs;
    } catch (error) {
      // A proxy may have no member list, but there is still a route to it.
      if (isAnswer(error)) this.#members ??= [];
      throw error;
    } finally {
      const ready = client.endpointStatus().filter(({ state }) => state === 'ready');
      if (ready.length > 0) this.#answering = ready.map(({ endpoint }) => endpoint);
      void this.#deciding.runNow();
    }
  }

  async #decide(): Promise<void> {
    const { client, clock, network } = this.#options;
    const members = this.#members;
    if (members === undefined) return;
    const address = this.current;
    const known = client.endpointStatus().map(({ endpoint }) => endpoint);
    const current = address === undefined ? undefined : { address, endpoints: known };
    const finding = await findAddress({ endpoints: this.#answering, members, current }, withPatience(network, clock));
    if (!this.#deciding.isStopped) this.#decided(finding);
  }

  #decided(finding: AddressFinding): void {
    const { flag, log } = this.#options;
    const before = this.#found;
    const { address, reason } = finding;
    if (before !== undefined && (before.address === address || address === undefined)) return;
    this.#found = finding;
    if (address === undefined) {
      log.error(`found no address of this host for its services: ${reason}; set one with ${flag}`);
    } else {
      log.info('found the address of this host for its services', { address, reason });
    }
    for (const listener of this.#listeners) listener();
  }
}

function withPatience(network: HostNetwork, clock: Clock): HostNetwork {
  return {
    addresses: () => network.addresses(),
    guestAddresses: () => network.guestAddresses?.() ?? [],
    sourceTo: (destination) => network.sourceTo(destination),
    lookup: (name) => withDeadline(clock, lookupMs, network.lookup(name), () => []),
  };
}

/** Whether the server understood the call and refused it, rather than being unavailable. */
function isAnswer(error: unknown): boolean {
  return (
    error instanceof ApiError &&
    error.status !== Status.UNAVAILABLE &&
    error.status !== Status.DEADLINE_EXCEEDED &&
    error.status !== Status.CANCELLED
  );
}
