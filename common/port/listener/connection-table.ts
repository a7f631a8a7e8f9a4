// The connections of one listening port. They are managed so that a full port still serves: a new
// connection replaces one that has never made a request (it is silent, or still sending its TLS
// handshake or headers), or else one that is idle between requests. A connection that is being
// served, a watch for example, is never closed for a new one; if there are no others, the new
// connection is refused. No peer address gets more than its share, so one host cannot fill the
// port.
//
// Requests are not reported to the table when they begin and end, because that would cost time for
// each of them. The table asks when it needs room.

import type { Socket } from 'node:net';
import { peerNetwork } from '../../host/peer-network.ts';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { DescriptorAccount } from '../../runtime/limits/descriptor-pool.ts';
import type { Limit } from '../../runtime/limits/limit-list.ts';
import type { Rate } from '../../runtime/limits/token-bucket.ts';
import { ThrottledLog } from '../../throttled-log.ts';
import type { Activity, Occupant } from '../../wire/occupant.ts';

export interface ConnectionTableOptions {
  /** How many connections the port may have. */
  readonly connectionsMax: number;
  /** The port is also full when this has no descriptor left. */
  readonly descriptors?: DescriptorAccount | undefined;
  /** The option that opened the port, for the log: `--listen-client-urls`. */
  readonly option: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The share of a port's connections that one peer address may have: thousands of long polls, but
 * never all.
 */
const addressShare = 0.5;
/**
 * How many connections to check for idle ones per new connection, on average. The next check continues
 * after them.
 */
const askedMax = 1_000;
/** This share of the connections may be without a request, and still outlast idle ones: they have just arrived. */
const newcomerShare = 1 / 64;
const lineRate: Rate = { burst: 2, perSecond: 0.1 };

export class ConnectionTable {
  readonly #entries = new Map<Socket, Entry>();
  readonly #all = new Queue();
  readonly #byNetwork = new Map<string, Queue>();
  readonly #connectionsMax: number;
  readonly #networkMax: number;
  readonly #descriptors: DescriptorAccount | undefined;
  readonly #option: string;
  readonly #log: ThrottledLog;

  constructor({ connectionsMax, descriptors, option, clock, log }: ConnectionTableOptions) {
    this.#connectionsMax = connectionsMax;
    this.#networkMax = Math.ceil(connectionsMax * addressShare);
    this.#descriptors = descriptors;
    this.#option = option;
    this.#log = new ThrottledLog(log, clock, lineRate);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The limit of the port, and that of the address with the most connections. */
  limits(): readonly Limit[] {
    const largest = (): Queue | undefined =>
      [...this.#byNetwork.values()].reduce<Queue | undefined>(
        (most, each) => (each.size > (most?.size ?? 0) ? each : most),
        undefined,
      );
    const largestHolder = (): string | undefined => largest()?.holder;
    const all = this.#all;
    return [
      {
        name: 'client connections',
        max: this.#connectionsMax,
        get used() {
          return all.size;
        },
        largestHolder,
      },
      {
        name: 'client connections of one address',
        max: this.#networkMax,
        get used() {
          return largest()?.size ?? 0;
        },
        largestHolder,
      },
    ];
  }

  /**
   * Adds a connection, replacing another one if necessary. Returns false if there was no room,
   * after closing the socket.
   */
  admit(socket: Socket): boolean {
    const network = peerNetwork(socket.remoteAddress);
    const neighbors = network === undefined ? undefined : (this.#byNetwork.get(network) ?? new Queue());
    if (neighbors !== undefined && neighbors.size >= this.#networkMax) {
      const fields = { peer: socket.remoteAddress, max: this.#networkMax };
      if (!this.#makeRoom(neighbors, 'an address has reached its limit of connections to a port', fields)) {
        socket.destroy();
        return false;
      }
    }
    if (this.#all.size >= this.#connectionsMax) {
      if (!this.#makeRoom(this.#all, 'a port has reached its limit of connections', { max: this.#connectionsMax })) {
        socket.destroy();
        return false;
      }
    }
    const own = neighbors ?? this.#all;
    if (this.#descriptors?.admitsConnection(own.size) === false) {
      // A client with few connections may replace one of another client.
      const queue = this.#descriptors.admitsConnection() ? own : this.#all;
      if (!this.#makeRoom(queue, 'the process has few open files left for a port', { max: this.#all.size })) {
        socket.destroy();
        return false;
      }
    }
    this.#descriptors?.count(1);
    const queues = neighbors === undefined ? [this.#all] : [this.#all, neighbors];
    const entry: Entry = { socket, queues, network, occupant: undefined };
    this.#entries.set(socket, entry);
    if (network !== undefined) this.#byNetwork.set(network, neighbors!);
    for (const queue of queues) queue.add(entry);
    socket.once('close', () => this.#remove(entry));
    return true;
  }

  /** Sets the protocol handler of a connection. Until then, the connection counts as waiting. */
  occupy(socket: Socket, occupant: Occupant | undefined): void {
    const entry = this.#entries.get(socket);
    if (entry !== undefined) entry.occupant = occupant;
  }

  #makeRoom(queue: Queue, what: string, fields: { readonly peer?: string | undefined; readonly max: number }): boolean {
    const entry = queue.dispensable();
    const action = entry === undefined ? 'all are busy, refused a new one' : 'closed an idle one for a new one';
    this.#log.warn(`${what}: ${action}`, { port: this.#option, ...fields });
    if (entry === undefined) return false;
    this.#remove(entry);
    if (entry.occupant === undefined) entry.socket.destroy();
    else entry.occupant.close();
    return true;
  }

  #remove(entry: Entry): void {
    if (!this.#entries.delete(entry.socket)) return;
    this.#descriptors?.count(-1);
    for (const queue of entry.queues) queue.delete(entry);
    if (entry.network !== undefined && this.#byNetwork.get(entry.network)?.size === 0) {
      this.#byNetwork.delete(entry.network);
    }
  }
}

interface Entry {
  readonly socket: Socket;
  /** The queues of the port and of the peer's network. */
  readonly queues: readonly Queue[];
  readonly network: string | undefined;
  occupant: Occupant | undefined;
}

class Queue {
  /** Connections without a request when they were last checked, the oldest first. */
  readonly #waiting = new Set<Entry>();
  /** All other connections, starting with those checked longest ago. */
  readonly #established = new Set<Entry>();
  /** The checks that earlier connections have not needed. */
  #checksLeft = 0;

  get size(): number {
    return this.#waiting.size + this.#established.size;
  }

  /** For the queue of one network. */
  get holder(): string {
    const [entry] = this.#waiting.size > 0 ? this.#waiting : this.#established;
    return `address ${entry?.network}`;
  }

  add(entry: Entry): void {
    this.#waiting.add(entry);
    this.#checksLeft = Math.min(this.#checksLeft + askedMax, this.size);
  }

  delete(entry: Entry): void {
    if (!this.#waiting.delete(entry)) this.#established.delete(entry);
  }

  /** The connection whose loss matters least; undefined if all those checked are being served. */
  dispensable(): Entry | undefined {
    const waiting = this.#oldestWaiting();
    return this.#waiting.size > this.size * newcomerShare ? waiting : (this.#idle() ?? waiting);
  }

  #oldestWaiting(): Entry | undefined {
    for (const entry of this.#waiting) {
      if (activityOf(entry) === 'waiting') return entry;
      this.#waiting.delete(entry);
      this.#established.add(entry);
    }
    return undefined;
  }

  #idle(): Entry | undefined {
    let left = Math.min(this.#established.size, Math.max(askedMax, this.#checksLeft));
    for (const entry of this.#established) {
      if (left-- === 0) return undefined;
      this.#checksLeft = Math.max(0, this.#checksLeft - 1);
      if (activityOf(entry) !== 'serving') return entry;
      this.#established.delete(entry);
      this.#established.add(entry);
    }
    return undefined;
  }
}

function activityOf({ occupant }: Entry): Activity {
  return occupant?.activity ?? 'waiting';
}
