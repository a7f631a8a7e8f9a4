// DNS over TCP (RFC 7766): messages split at any point, pipelining, an idle timeout, and a limit of
// connections that closes the one that has been idle longest, first among those of addresses that
// have many. DEPENDENCIES.md says why this is not the server of dns2.

import { Server, type Socket } from 'node:net';
import { peerNetwork } from '../../common/host/peer-network.ts';
import { bind } from '../../common/port/listener/bind.ts';
import type { DescriptorAccount } from '../../common/runtime/limits/descriptor-pool.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import type { Responder } from '../respond/responder.ts';
import type { DnsStats } from '../stats.ts';
import { FrameReader } from '../wire/frame-reader.ts';

export interface TcpLimits {
  readonly connectionsMax: number;
  readonly idleMs: number;
  readonly descriptors?: DescriptorAccount;
  readonly limitList?: LimitList | undefined;
}

interface Connection {
  readonly socket: Socket;
  readonly holder: Holder;
  readonly frames: FrameReader;
  /**
   * Received octets that are not processed until the client has read earlier responses; at most one
   * chunk.
   */
  waiting: Buffer | undefined;
  /** Queries about foreign names whose responses follow. */
  late: number;
  hasEnded: boolean;
}

/**
 * Queries are no longer processed while this many octets of responses are unsent. One response may
 * exceed the limit.
 */
const unsentOctetsMax = 256 * 1024;

/** How long a connection may be quiet once the listener stops: a query may be on its way. */
const farewellMs = 300;
/** How long a busy one may go on then. */
const stopMsMax = 1_000;

/** Further queries are not read while this many responses are still to come. */
const lateMax = 100;

/** An address has many connections if it has this part of the limit. */
const manyPart = 0.1;
/** How many connections are searched for one of such an address. */
const searchedMax = 1_000;

export class TcpListener extends Server {
  readonly #responder: Responder;
  readonly #stats: DnsStats;
  readonly #limits: TcpLimits;
  /** Ordered by activity; the connection that has been idle longest comes first. */
  readonly #connections = new Map<Socket, Holder>();
  readonly #share: FairShare;
  #isStopping = false;

  constructor(responder: Responder, stats: DnsStats, limits: TcpLimits) {
    // A client may end its side and still wait for responses.
    super({ allowHalfOpen: true });
    this.on('connection', (socket) => this.handle(socket));
    this.#responder = responder;
    this.#stats = stats;
    this.#limits = limits;
    const max = limits.connectionsMax;
    this.#share = new FairShare({ name: 'DNS connections', max, reserve: max * manyPart });
    const unlist = limits.limitList?.add(this.#share);
    this.once('close', () => unlist?.());
  }

  /** Called for each connection. */
  protected handle(socket: Socket): void {
    const stats = this.#stats;
    stats.tcpAccepted++;
    const { connectionsMax, descriptors } = this.#limits;
    if (this.#connections.size >= connectionsMax || descriptors?.admitsConnection() === false) this.#evictOne();
    descriptors?.count(1);
    const holder: Holder = [shownName('address', peerNetwork(socket.remoteAddress))];
    this.#connections.set(socket, holder);
    this.#share.add(holder);
    stats.tcpConnections = this.#connections.size;
    const connection: Connection = {
      socket,
      holder,
      frames: new FrameReader(),
      waiting: undefined,
      late: 0,
      hasEnded: false,
    };
    socket.setNoDelay(true);
    socket.setTimeout(this.#limits.idleMs);
    socket.on('timeout', () => {
      if (connection.late === 0 || this.#isStopping) socket.destroy();
    });
    socket.on('data', (chunk: Buffer) => this.#read(connection, chunk));
    socket.on('drain', () => this.#continue(connection));
    socket.on('end', () => {
      connection.hasEnded = true;
      this.#endIfDone(connection);
    });
    // Many resolvers end connections with a reset.
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#forget(socket);
      stats.tcpConnections = this.#connections.size;
    });
  }

  /** Resolves when the port is bound. */
  async open(host: string, port: number): Promise<void> {
    await bind(this, { host, port });
    // If the process runs out of file descriptors, only the connection fails, not the server.
    this.on('error', () => {});
  }

  /** Accepts no more connections, and ends each after its next response, or when it is quiet. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        for (const socket of this.#connections.keys()) socket.destroy();
      }, stopMsMax);
      this.close(() => {
        clearTimeout(timer);
        resolve();
      });
      for (const socket of this.#connections.keys()) socket.setTimeout(farewellMs);
    });
  }

  #read(connection: Connection, chunk: Buffer): void {
    const { socket, frames } = connection;
    if (this.#connections.delete(socket)) this.#connections.set(socket, connection.holder);
    socket.cork();
    const taken = frames.push(chunk, (message) => this.#respond(connection, message));
    socket.uncork();
    if (socket.destroyed) return;
    if (taken === chunk.length && connection.late < lateMax) {
      if (this.#isStopping) this.#endIfDone(connection);
      return;
    }
    // Stop reading from clients that do not read the responses, or ask faster than recursors reply.
    connection.waiting = chunk.subarray(taken);
    socket.pause();
  }

  #continue(connection: Connection): void {
    const { socket, waiting } = connection;
    if (connection.late >= lateMax || socket.writableLength >= unsentOctetsMax) return;
    connection.waiting = undefined;
    if (waiting !== undefined) this.#read(connection, waiting);
    if (connection.waiting !== undefined) return;
    socket.resume();
    this.#endIfDone(connection);
  }

  #endIfDone({ socket, frames, waiting, late, hasEnded }: Connection): void {
    if (waiting !== undefined || late > 0) return;
    if (!hasEnded && (!this.#isStopping || frames.isPartial)) return;
    if (frames.isPartial) this.#stats.tcpBroken++;
    socket.end();
  }

  /** Returns whether to continue with the next message. */
  #respond(connection: Connection, message: Buffer): boolean {
    const { socket } = connection;
    const response = this.#responder.respond(message, { transport: 'tcp', address: socket.remoteAddress ?? '' });
    if (response === undefined) {
      // The message has no id or is a response, so the rest of the stream cannot be trusted either.
      this.#stats.tcpBroken++;
      socket.destroy();
      return false;
    }
    if (!(response instanceof Promise)) return send(socket, response);
    connection.late++;
    // Others overtake this response, which clients must expect (RFC 7766 section 7).
    void response.then((late) => {
      connection.late--;
      if (socket.destroyed) return;
      send(socket, late);
      this.#continue(connection);
    });
    return connection.late < lateMax;
  }

  #evictOne(): void {
    let [evicted] = this.#connections.keys();
    let left = searchedMax;
    for (const [socket, holder] of this.#connections) {
      if (left-- === 0) break;
      if (this.#share.admits(holder, 1, this.#share.max)) continue;
      evicted = socket;
      break;
    }
    if (evicted === undefined) return;
    this.#stats.tcpEvicted++;
    this.#forget(evicted);
    evicted.destroy();
  }

  #forget(socket: Socket): void {
    const holder = this.#connections.get(socket);
    if (holder !== undefined) this.#share.remove(holder);
    if (this.#connections.delete(socket)) this.#limits.descriptors?.count(-1);
  }
}

/** Returns whether the client has read enough to get more. */
function send(socket: Socket, response: Buffer): boolean {
  const prefix = Buffer.allocUnsafe(2);
  prefix.writeUInt16BE(response.length);
  socket.write(prefix);
  socket.write(response);
  return socket.writableLength < unsentOctetsMax;
}
