// Adapter: opens the connection to an instance, and refuses one that ends at Rollcall itself.

import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { keepAlive, type LinkState, linkState } from '../../common/port/listener/kernel-tcp.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { isOwnPort, isVirtual } from './own-ports.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** All connections to instances read into it. A read and its callback are one step of the event loop. */
export const readBuffer: Buffer = Buffer.allocUnsafeSlow(256 * 1024);

type Written = (error?: Error | null) => void;

/**
 * Reports a failed write only when everything has been read. A server that refuses an upload
 * answers and closes, and Node would drop the unread answer together with the socket.
 */
export class InstanceSocket extends Socket {
  /** A write has taken the error, so reading ends as if the instance had closed in order. */
  hasFailedByReset = false;

  linkState(): LinkState | undefined {
    return linkState(this);
  }

  override _write(chunk: unknown, encoding: BufferEncoding, done: Written): void {
    super._write(chunk, encoding, (error) => this.#written(error, done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Written): void {
    super._writev!(chunks, (error) => this.#written(error, done));
  }

  #written(error: Error | null | undefined, done: Written): void {
    if (error) this.hasFailedByReset ||= codeOf(error) === 'ECONNRESET';
    if (error && this.readable) this.once('end', () => done(error));
    else done(error);
  }
}

export interface InstanceListener {
  /** The bytes of a client may be written from now on. Until then, the socket reads nothing. */
  opened?(): void;
  /** Takes the place of the socket's `data` event. The chunk is valid only during the call. */
  readonly read?: ((chunk: Buffer) => void) | undefined;
  /** The caller turns the keepalive on, if the connection lasts. */
  readonly mayBeBrief?: boolean;
}

/** The socket is half-open. If it does not open, it emits `error`. */
export function openInstance({ host, port }: Endpoint, { mayBeBrief, opened, read }: InstanceListener): InstanceSocket {
  const socket = new InstanceSocket({
    allowHalfOpen: true,
    noDelay: true,
    onread: readingWith(read),
  } as SocketConstructorOpts);
  const refuseVirtual = (address: string): void => {
    if (isVirtual(address)) socket.destroy(new Error(`${address} is a virtual address, which no instance can have`));
  };
  refuseVirtual(host);
  if (socket.destroyed) return socket;
  socket.on('lookup', (error, address) => error ?? refuseVirtual(address));
  socket.connect({ host, port }).pause();
  const decide = (isOwn: boolean): void => {
    if (isOwn)
      socket.destroy(new Error(`${host} port ${port} belongs to Rollcall on this machine, and is not proxied`));
    if (socket.destroyed) return;
    socket.resume();
    opened?.();
  };
  return socket.on('connect', () => {
    if (!mayBeBrief) keepAlive(socket);
    const isOwn = isOwnPort(socket, { host, port });
    if (typeof isOwn === 'boolean') decide(isOwn);
    else isOwn.then(decide, (error: Error) => socket.destroy(error));
  });
}

/** The same for a connection that an earlier process has opened. */
export function adoptInstance(fd: number, read: InstanceListener['read']): InstanceSocket {
  return new InstanceSocket({
    allowHalfOpen: true,
    onread: readingWith(read),
    fd,
    readable: true,
    writable: true,
  } as SocketConstructorOpts);
}

function readingWith(read: InstanceListener['read']): OnReadOpts | undefined {
  const callback = (bytes: number): boolean => {
    read!(readBuffer.subarray(0, bytes));
    return true;
  };
  return read && { buffer: readBuffer, callback };
}
