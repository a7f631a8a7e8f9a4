// Connections to instances that wait for their next request. The most recently used one is taken
// first, so that the others can close when there is less to do.
//
// An instance may close an idle connection just when a request arrives, and nobody can say then
// whether it was processed. So the pool learns how long each instance keeps idle connections, and
// gives a request that cannot be repeated only one that is well within that time.
//
// A connection that has a login, or names a client in a PROXY protocol header, stays with that
// client's connection and ends with it.
//
// A server may have one worker for each connection. So the connections that a client of a virtual
// address has used last end soon after its own, as they do with the plain name. If such a client
// cannot use an idle connection, its new one replaces that.

import type { Socket } from 'node:net';
import type { LostTest } from '../../common/client/endpoints/open-sockets.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import type { BulkTurns } from '../sockets/bulk-turns.ts';
import type { Endpoint } from '../sockets/open-instance.ts';
import { proxyHeaderFor } from '../sockets/proxy-protocol.ts';
import type { Peer } from './client-request.ts';
import { TurnWrites } from './turn-writes.ts';
import { type ConnectionOptions, keyOf, UpstreamConnection } from './upstream-connection.ts';

/** How many connections may wait: for one instance, for all, and for one client alone. */
const idleMax = 1_024;
const idleTotalMax = 4_096;
const ownMax = 16;
const sweepMs = 5_000;
/** Servers close idle connections after 2 seconds (gunicorn), 5 (Node) or 75 (nginx). */
const idleMsMax = 30_000;
const keptMsAtStart = 1_000;
/** Each close costs a local port for a minute, so an instance gets one in this time. The others are used again meanwhile. */
const leftCloseMs = 10;
/** For the same reason, only so many new clients of an instance get a new connection while another is idle. */
const freshRate = { burst: 2_000, perSecond: 250 } as const;

export interface Need {
  readonly peer: Peer;
  /** The request can be sent again if the connection turns out to be closed. */
  readonly mayRepeat: boolean;
  /** The connection must have begun with a header of the PROXY protocol. */
  readonly hasPreamble: boolean;
  /** The request asks for another protocol. */
  readonly becomesStream: boolean;
}

interface Shelf {
  /** The oldest first. */
  readonly idle: UpstreamConnection[];
  /** How long the instance is known to keep an idle connection. */
  keptMs: number;
  usedAtMs: number;
  fresh?: TokenBucket;
}

export class UpstreamPool {
  readonly #shelves = new Map<string, Shelf>();
  /** The clients of virtual addresses whose end is awaited. */
  readonly #followed = new WeakSet<Socket>();
  readonly #clock: Clock;
  readonly #pace: Pick<ConnectionOptions, 'turns' | 'writes'>;
  readonly #sweeper: Timer;
  #closer: Timer | undefined;
  #size = 0;
  #isClosed = false;

  constructor(clock: Clock, turns?: BulkTurns) {
    this.#clock = clock;
    this.#pace = { turns, writes: new TurnWrites(clock) };
    this.#sweeper = clock.every(sweepMs, () => this.#sweep(idleMsMax));
  }

  /** A connection that has been used before, or undefined. */
  take(place: Endpoint, { peer, mayRepeat, hasPreamble, becomesStream }: Need): UpstreamConnection | undefined {
    const key = keyOf(place);
    const nowMs = this.#clock.monotonicMs();
    const own = peer.connections?.get(key);
    const shelf = this.#shelves.get(key);
    const idleMsOf = ({ idleSinceMs }: UpstreamConnection): number => nowMs - idleSinceMs!;
    if (shelf?.idle[0] !== undefined) shelf.keptMs = Math.max(shelf.keptMs, idleMsOf(shelf.idle[0]));
    const safeMs = mayRepeat ? Number.POSITIVE_INFINITY : 0.8 * (shelf?.keptMs ?? keptMsAtStart) - 50;
    const fits = ({ options }: UpstreamConnection): boolean =>
      (options.becomesStream || !becomesStream) && (options.preamble !== undefined) === hasPreamble;
    if (own?.isUsable === true && fits(own) && (own.hasLogin || idleMsOf(own) < safeMs)) {
      peer.connections!.delete(key);
      return own;
    }
    if (own?.hasLogin === false && peer.connections!.delete(key)) own.destroy();
    const newest = shelf?.idle.at(-1);
    if (newest === undefined) return undefined;
    const isFit = fits(newest) && idleMsOf(newest) < safeMs && (mayRepeat || !this.#getsFresh(peer, shelf!, nowMs));
    if (!isFit && peer.destination === undefined) return undefined;
    this.#size--;
    shelf!.idle.pop();
    if (!isFit) newest.destroy();
    return isFit ? newest : undefined;
  }

  /** For a connection that an earlier process has opened. */
  adopt(place: Endpoint, fd: number): UpstreamConnection {
    const options = { fd, preamble: undefined, becomesStream: false, onStale: () => {}, ...this.#pace };
    return new UpstreamConnection(place, options);
  }

  open(place: Endpoint, { peer, becomesStream, hasPreamble }: Need): UpstreamConnection {
    const source = { address: peer.address, isVirtual: peer.destination !== undefined };
    const preamble = hasPreamble ? proxyHeaderFor(peer.socket, source) : undefined;
    const onStale = (): void => this.#stale(connection);
    const connection = new UpstreamConnection(place, { preamble, becomesStream, onStale, ...this.#pace });
    return connection;
  }

  /** Keeps a connection whose exchange has ended, or closes it. */
  put(connection: UpstreamConnection, peer: Peer): void {
    const nowMs = this.#clock.monotonicMs();
    connection.idleSinceMs = nowMs;
    if (this.#isClosed || !connection.isUsable) connection.retire();
    else if (connection.hasLogin || connection.options.preamble !== undefined) keepFor(peer, connection);
    else {
      const shelf = this.#shelves.get(connection.key) ?? { idle: [], keptMs: keptMsAtStart, usedAtMs: nowMs };
      shelf.usedAtMs = nowMs;
      if (shelf.idle.length === 0) this.#shelves.set(connection.key, shelf);
      shelf.idle.push(connection);
      connection.client = peer.destination && peer.socket;
      if (connection.client !== undefined) this.#follow(connection.client);
      if (++this.#size > idleTotalMax || shelf.idle.length > idleMax) this.#closeOldest(shelf);
    }
  }

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  dropFrom(isLost: LostTest): void {
    for (const { idle } of this.#shelves.values()) {
      const before = idle.splice(0);
      for (const connection of before) {
        if (isLost(connection.localAddress)) connection.destroy();
        else idle.push(connection);
      }
      this.#size -= before.length - idle.length;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#sweeper.cancel();
    this.#sweep(0);
  }

  /** A server that reloads closes its idle connections. By the plain name, that cannot hit a client's first request. */
  #getsFresh({ destination, socket }: Peer, shelf: Shelf, nowMs: number): boolean {
    if (destination === undefined || this.#followed.has(socket)) return false;
    shelf.fresh ??= new TokenBucket(freshRate, nowMs);
    return shelf.fresh.take(nowMs);
  }

  #follow(client: Socket): void {
    if (client.destroyed) this.#closeLeftSoon();
    else if (!this.#followed.has(client)) this.#followed.add(client.once('close', this.#closeLeftSoon));
  }

  readonly #closeLeftSoon = (): void => {
    this.#closer ??= this.#clock.after(leftCloseMs, () => {
      this.#closer = undefined;
      for (const { idle } of this.#shelves.values()) {
        const at = idle.findIndex(({ client }) => client?.destroyed);
        if (at < 0) continue;
        idle.splice(at, 1)[0]!.destroy();
        this.#size--;
        this.#closeLeftSoon();
      }
    });
  };

  #stale(connection: UpstreamConnection): void {
    const shelf = this.#shelves.get(connection.key);
    if (shelf === undefined) return;
    shelf.keptMs = Math.min(idleMsMax, this.#clock.monotonicMs() - connection.idleSinceMs!);
    const at = shelf.idle.indexOf(connection);
    if (at >= 0) this.#size -= shelf.idle.splice(at, 1).length;
  }

  #closeOldest({ idle }: Shelf): void {
    idle.shift()!.destroy();
    this.#size--;
  }

  #sweep(ageMs: number): void {
    const beforeMs = this.#clock.monotonicMs() - ageMs;
    for (const [key, shelf] of this.#shelves) {
      while (shelf.idle.length > 0 && shelf.idle[0]!.idleSinceMs! <= beforeMs) this.#closeOldest(shelf);
      if (shelf.usedAtMs <= beforeMs) this.#shelves.delete(key);
    }
  }
}

function keepFor(peer: Peer, connection: UpstreamConnection): void {
  const closeAll = (): void => {
    for (const each of peer.connections!.values()) each.destroy();
    peer.connections!.clear();
  };
  if (peer.connections === undefined) peer.socket.once('close', closeAll);
  peer.connections ??= new Map();
  if (peer.connections.size >= ownMax) closeAll();
  peer.connections.get(connection.key)?.destroy();
  peer.connections.set(connection.key, connection);
  if (peer.socket.destroyed) closeAll();
}
