// A request of a client and the way back to it, whichever version of HTTP the client speaks.
// http1-request.ts and http2-request.ts implement it.

import type { Socket } from 'node:net';
import type { ClientBytes } from '../routes/client-bytes.ts';
import type { InstanceLoad } from '../routes/instance-load.ts';
import type { MessageError, RawHeaders } from './header-fields.ts';
import type { RequestHead } from './request-fields.ts';
import type { ResponseHead } from './response-head.ts';
import type { UpstreamConnection } from './upstream-connection.ts';

/** What all requests on one connection of a client share. */
export interface Peer {
  readonly socket: Socket;
  /** A closed socket no longer knows it. */
  readonly address: string | undefined;
  /** By host name: the instance at which the client has logged in a connection. */
  logins?: Map<string, InstanceLoad | undefined>;
  /** Connections to instances that no other client may use; upstream-pool.ts owns them. */
  connections?: Map<string, UpstreamConnection>;
}

export interface RequestListener {
  /** The client takes more of the response. */
  clientDrained(): void;
  /** The client will send nothing more. It may have left, or wait for the response. */
  clientEnded(): void;
  /** The body of the request is invalid. */
  clientFailed(error: MessageError): void;
  clientLeft(): void;
}

export interface ClientRequest {
  readonly head: RequestHead;
  readonly body: ClientBytes;
  readonly peer: Peer;
  listener: RequestListener | undefined;
  /** Whether an HTTP/1 connection goes on after the response. */
  isPersistent?: boolean;
  /** Any number of informational heads, then the final one. */
  sendHead(head: ResponseHead): void;
  /** The chunk need only be valid during the call. */
  sendData(chunk: Buffer): void;
  sendEnd(trailers: RawHeaders): void;
  /** Writes what was sent. Returns false if the caller should wait for `clientDrained`. */
  flush(): boolean;
  /** The exchange is over. Drops the rest of the body, and breaks off an incomplete response. */
  release(): void;
  /** The connection is no longer HTTP. Returns its socket, paused. Not for HTTP/2. */
  takeOver(): Socket;
}
