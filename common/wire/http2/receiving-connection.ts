// What frame-receiver.ts and header-receiver.ts read and change of their connection, which describes each member.

import type { TransientMap } from '../../runtime/transient-map.ts';
import type { ClosedStreams } from './closed-streams.ts';
import type { ConnectionEvents } from './connection-events.ts';
import type { ErrorCode } from './error-code.ts';
import type { Sender } from './sender.ts';
import type { Http2Stream } from './stream.ts';

export interface ReceivingConnection {
  readonly role: 'server' | 'client';
  readonly events: ConnectionEvents;
  readonly nowMs: () => number;
  readonly sender: Sender;
  readonly streams: TransientMap<number, Http2Stream>;
  readonly closedStreams: ClosedStreams;
  readonly closed: boolean;
  readonly goawayLastId: number;
  hasServed: boolean;
  peerLastId: number;
  lastProcessedId: number;
  isIdle(id: number): boolean;
  addStream(id: number): Http2Stream;
  abort(stream: Http2Stream, code: ErrorCode, message: string): void;
  refuse(id: number, code: ErrorCode): void;
  rejectOversized(id: number, endStream: boolean): void;
  resetByPeer(stream: Http2Stream, code: number): void;
  applySettings(source: Buffer, start: number, end: number, isFirst: boolean): void;
  answerPing(payload: Buffer): void;
  pingAcknowledged(payload: Buffer): void;
  goawayByPeer(lastId: number, code: number, message: string): void;
}
