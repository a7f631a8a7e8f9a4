// Adapter: opens the connection to an instance.

import { type OnReadOpts, Socket } from 'node:net';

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

/** The socket is half-open. With `onread`, it emits no `data`. */
export function openInstance({ host, port }: Place, onread?: OnReadOpts): Socket {
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAliveMs, onread };
  return new InstanceSocket(options).connect({ host, port });
}
