// What the peer transport needs from a network: sockets that carry frames, and a way to dial.
// web-socket.ts implements it with ws; tests and the simulator do so in memory.

import type { IncomingHttpHeaders } from 'node:http';

/** Close codes: RFC 6455 section 7.4.1, and our own from its private range. */
export const closeCode = {
  normal: 1000,
  goingAway: 1001,
  /** The connection was lost without a closing handshake; never sent. */
  abnormal: 1006,
  malformed: 4000,
  superseded: 4001,
  memberRemoved: 4002,
  noLongerPeer: 4003,
  failed: 4004,
} as const;

export interface SocketHandlers {
  message(frame: Buffer): void;
  /** The other side has pinged us (the answer is automatic). */
  pinged(): void;
  pong(payload: Buffer): void;
  /** Data has been passed to the kernel; `unsentBytes` is lower than before. */
  sent(): void;
  /** Called once, as the last call, and never from within a call to the socket. */
  closed(code: number, reason: string): void;
}

/** An open connection. None of its methods throws; calls after its end do nothing. */
export interface PeerSocket {
  /** `host:port` of the other end, for logs. */
  readonly remote: string;
  readonly unsentBytes: number;
  /** Starts delivering events, beginning with those that happened before the call. */
  start(handlers: SocketHandlers): void;
  /** The frame must not change afterwards. */
  send(frame: Buffer): void;
  ping(payload: Buffer): void;
  /** Closes after everything that was sent. The reason is cut to the size of a close frame. */
  close(code: number, reason: string): void;
  /** Closes immediately. */
  terminate(): void;
  /** Stops reading until `resume`; a few frames that were already read may still arrive. */
  pause(): void;
  resume(): void;
}

export type DialOutcome =
  | { readonly kind: 'open'; readonly socket: PeerSocket; readonly headers: IncomingHttpHeaders }
  /** An HTTP response that is not an upgrade. */
  | {
      readonly kind: 'refused';
      readonly status: number;
      readonly headers: IncomingHttpHeaders;
      readonly body: string;
    }
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * Dials `path` at a peer URL. `done` is called once, not within this call, and not after `abort`.
 */
export type Dial = (
  target: { readonly url: string; readonly path: string; readonly headers: Readonly<Record<string, string>> },
  done: (outcome: DialOutcome) => void,
) => { abort(): void };

export const messagesPath = '/rollcall/peer';
/** The URLs of the members, without their ids and names: all that a node in proxy mode needs. */
export const endpointsPath = '/rollcall/endpoints';
export const snapshotPath = '/rollcall/peer/snapshot';
