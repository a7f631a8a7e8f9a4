// The messages between the main thread and an answering thread. Many queries travel in one message,
// because each message costs more than an answer. They are tuples, with packets as latin1 text:
// copying an object or a typed array to another thread costs several times as much.

import type { HostPort } from '../../common/config/host-port.ts';
import type { KeptAnswer, QuestionKey, Recipient } from '../respond/answer-cache.ts';
import type { DnsStats } from '../stats.ts';
import type { Encoded } from '../wire/content.ts';
import type { Ticket } from './shared-versions.ts';

/** What an answering thread needs to start. */
export interface ThreadData {
  readonly addresses: readonly HostPort[];
  readonly udpOctetsMax: number;
  readonly isRecursive: boolean;
  readonly seed: number;
  /** From `SharedVersions`. */
  readonly memory: SharedArrayBuffer;
}

export type Ask = readonly [id: number, packet: string, address: string];

/** To the main thread. */
export type FromThread =
  | { readonly kind: 'ready' }
  | { readonly kind: 'ask'; readonly asks: readonly Ask[] }
  /** All counters since the thread started. */
  | { readonly kind: 'stats'; readonly stats: DnsStats };

/** An answer that the thread may use again while its ticket is valid. */
export interface SharedAnswer extends QuestionKey, Pick<KeptAnswer, 'rcode' | 'isNoData' | 'isTruncated' | 'isStale'> {
  readonly recipient: Recipient;
  readonly encoded: readonly Encoded[];
  readonly isComplete: boolean;
  readonly ticket: Ticket;
}

export type ThreadReply = readonly [id: number, response: string, shared?: SharedAnswer | undefined];

/** To an answering thread. After `end`, it answers the queries that it has received, and exits. */
export type ToThread = readonly ThreadReply[] | 'end';
