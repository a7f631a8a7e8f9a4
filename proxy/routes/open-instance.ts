// Adapter: opens the connection to an instance.

import { Socket } from 'node:net';
import { readBuffer } from './borrowed-bytes.ts';

/** After this silence, the system checks that the other side of a connection still exists. */
export const keepAliveMs = 30_000;

export interface Place {
  readonly host: string;
  readonly port: number;
}

type Written = (error?: Error | null) => void;

/**
 * Reports a failed write only when everything has been read. A server that refuses an upload
 * answers and closes, and Node would drop the unread answer together with the socket.
 */
class InstanceSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: Written): void {
    super._write(chunk, encoding, (error) => this.#written(error, done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Written): void {
    super._writev!(chunks, (error) => this.#written(error, done));
  }

  #written(error: Error | null | undefined, done: Written): void {
    if (error && this.readable) this.once('end', () => done(error));
    else done(error);
  }
}

/**
 * The socket is half-open. With `read`, it emits no `data`, and each chunk is valid only during
 * that call.
 */
export function openInstance({ host, port }: Place, read?: (chunk: Buffer) => void): Socket {
  const callback = (bytes: number): boolean => {
    read!(readBuffer.subarray(0, bytes));
    return true;
  };
  const onread = read && { buffer: readBuffer, callback };
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAliveMs, onread };
  return new InstanceSocket(options).connect({ host, port });
}
