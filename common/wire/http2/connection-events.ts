// What a connection tells the layer above it.

import type { RequestHead } from './header-rules.ts';
import type { AbortCause, Http2Stream, StreamReceiver } from './stream.ts';

/** The events that the surrounding layers receive from a connection. */
export interface ConnectionEvents {
  /**
   * Server: a well-formed request has begun; returns the receiver for the rest of it. Called in
   * order of arrival.
   */
  request(stream: Http2Stream, head: RequestHead, endStream: boolean): StreamReceiver;
  /** The peer's first SETTINGS have arrived: the handshake is complete. */
  ready(): void;
  /**
   * Client: a stream has ended, or the peer's SETTINGS have changed, so `mayOpen` may be true now.
   */
  streamsFreed(): void;
  /**
   * No new streams from now on: either GOAWAY (excluded streams are aborted next), or there are no
   * ids left.
   */
  exhausted(code: number, message: string): void;
  /**
   * There are bytes to write, and no `receive` is running that would be followed by a flush anyway.
   */
  flushWanted(mayWait?: boolean): void;
  /**
   * No more events will follow. Write the rest of `takeOutput` (a GOAWAY) before closing the
   * socket.
   */
  closed(cause: AbortCause): void;
  /** Without this, a PING is answered at once. One that follows our data is no keepalive, but may measure bandwidth. */
  readonly pinged?: ((answer: () => void, isKeepalive: boolean) => void) | undefined;
}
