// The messages between the main thread and an answering thread. Many queries travel in one message,
// because each message costs more than an answer.

import type { HostPort } from '../../common/config/host-port.ts';
import type { Recipient } from '../answer-cache.ts';
import type { Movable } from '../rotation.ts';
import type { DnsStats } from '../stats.ts';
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

export interface Ask {
  readonly id: number;
  readonly packet: Uint8Array;
  readonly address: string;
}

/** To the main thread. */
export type FromThread =
  | { readonly kind: 'ready' }
  | { readonly kind: 'ask'; readonly asks: readonly Ask[] }
  /** All counters since the thread started. */
  | { readonly kind: 'stats'; readonly stats: DnsStats };

/** An answer that the thread may use again while its ticket is valid. */
export interface SharedAnswer {
  readonly key: string;
  readonly recipient: Recipient;
  readonly message: Uint8Array;
  readonly movable: Movable;
  readonly isTruncated: boolean;
  readonly isStale: boolean;
  readonly isComplete: boolean;
  readonly ticket: Ticket;
}

export interface Reply {
  readonly id: number;
  readonly response: Uint8Array;
  readonly shared?: SharedAnswer | undefined;
}

/** To an answering thread. */
export type ToThread = readonly Reply[];
