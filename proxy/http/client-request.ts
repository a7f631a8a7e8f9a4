// A request of a client and the way back to it, whichever version of HTTP the client speaks.
// http1-request.ts and http2-request.ts implement it.

import type { Socket } from 'node:net';
import type { Sender } from '../../network/intentions/plan.ts';
import type { SavedWork } from '../attempts/history.ts';
import type { Plan } from '../attempts/work.ts';
import type { Destination } from '../balance/destination.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import type { ClientBytes } from '../sockets/client-bytes.ts';
import type { SavedDialogue } from '../sockets/dialogue.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import type { SavedTunnel } from '../tunnel/tunnel.ts';
import type { MessageError, RawHeaders } from './header-fields.ts';
import type { ReaderPosition } from './message-reader.ts';
import type { RequestHead } from './request-head.ts';
import type { ResponseHead } from './response-head.ts';
import type { UpstreamConnection } from './upstream-connection.ts';

/** What all requests on one connection of a client share. */
export interface Peer {
  /** The service whose virtual address the client has dialed. Its requests go there, whatever host they name. */
  readonly destination?: Destination | undefined;
  /** With `destination`: the port of that service to which the dialed number leads now. */
  readonly target?: (() => Destination) | undefined;
  /** As in `Plan`. */
  readonly sender?: Sender | undefined;
  readonly onRefusals?: Plan['onRefusals'];
  readonly socket: Socket;
  /** A closed socket no longer knows it. */
  readonly address: string | undefined;
  /** By host name: the instance at which the client has logged in a connection. */
  logins?: Map<string, InstanceLoad | undefined>;
  /** Connections to instances that no other client may use; upstream-pool.ts owns them. */
  connections?: Map<string, UpstreamConnection>;
}

/** An exchange whose request has been sent whole. Later releases read this form, so fields may only be added. */
export interface SavedExchange extends Pick<RequestHead, 'method' | 'version'> {
  readonly host: string;
  readonly path: string;
  /** 0 until the response begins. */
  readonly status: number;
  readonly position: ReaderPosition;
  /** As in `Http1Request`. */
  readonly framing?: 'counted' | 'chunked' | 'close' | undefined;
}

export interface DepartingExchange {
  readonly instance: SocketWriter;
  readonly work: SavedWork;
  readonly exchange: SavedExchange;
}

/** A connection that is ready for the next process. With one socket and no `tunnel`, it only needs its last bytes written. */
export interface Departure {
  /** The client's, and the instance's. */
  readonly writers: readonly SocketWriter[];
  readonly work?: SavedWork | undefined;
  /** Only for a client that has no instance yet. */
  readonly tunnel?: SavedTunnel;
  /** Only if the sockets are joined. */
  readonly dialogue?: SavedDialogue;
  /** Absent if the sockets are joined. */
  readonly exchange?: SavedExchange | undefined;
}

export interface RequestListener {
  /** The client takes more of the response. */
  clientDrained(): void;
  /** The client will send nothing more. It may have left, or wait for the response. */
  clientEnded(): void;
  /** The body of the request is invalid. */
  clientFailed(error: MessageError): void;
  clientLeft(): void;
  /** The request may change something, and no instance has it yet. */
  readonly isUndelivered: boolean;
  /** Whether the next process could finish the exchange. */
  readonly isPassable: boolean;
  /** What it needs for that. Call this only if it could. */
  save(): DepartingExchange;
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
  takeOver(): SocketWriter;
}
