// The HTTP/2 connections to instances. Calls share one until the instance accepts no more streams
// on it; then there is another.

import type { LostTest } from '../../common/client/endpoints/open-sockets.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { HeaderField } from '../../common/wire/http2/header-field.ts';
import { unreadSweepMs } from '../../common/wire/unread-output.ts';
import type { Limits } from '../attempts/limits.ts';
import type { Endpoint } from '../sockets/open-instance.ts';
import { localHeader } from '../sockets/proxy-protocol.ts';
import { Http2Upstream, type Http2UpstreamOptions } from './http2-upstream.ts';
import { keyOf } from './upstream-connection.ts';

/** Most servers accept 100 streams on each. */
const connectionsMax = 100;
/** Sweeps without a stream after which a connection closes: about a minute. */
const idleSweepsMax = 6;
/** nginx answers headers beyond its limit by closing the connection, which ends the calls of all clients on it. */
const ordinaryHeadBytesMax = 4 * 1024;

export interface Waiting {
  readonly limits: Limits;
  readonly fields: readonly HeaderField[];
  /** The call may open its stream on this connection. */
  ready(upstream: Http2Upstream): void;
  /** There is no connection. The call has not been sent. */
  failed(error: Error): void;
}

interface Entry {
  readonly upstream: Http2Upstream;
  readonly waiting: Set<Waiting>;
  idleSweeps: number;
  /** It gets no new calls. The open ones go on if its address returns. */
  isLost?: boolean;
}

export class Http2Pool {
  readonly #entries = new Map<string, Set<Entry>>();
  readonly #clock: Clock;
  readonly #sweeper: Timer;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sweeper = clock.every(unreadSweepMs, () => this.#sweep());
  }

  /** Calls `ready` at once if there is a connection with room, otherwise when there is one. */
  request(place: Endpoint, call: Waiting): void {
    const key = keyFor(place, call);
    const entries = this.#entries.getOrInsert(key, new Set<Entry>());
    let opening: Entry | undefined;
    for (const entry of entries) {
      if (entry.isLost) continue;
      if (entry.upstream.hasRoom) {
        call.ready(entry.upstream);
        return;
      }
      if (!entry.upstream.isReady) opening = entry;
    }
    if (opening === undefined && entries.size >= connectionsMax) {
      call.failed(new Error('all connections to the instance are full'));
      return;
    }
    (opening ?? this.#open(place, call, entries)).waiting.add(call);
  }

  /** The call no longer needs a connection. */
  cancel(place: Endpoint, call: Waiting): void {
    for (const { upstream, waiting } of [...(this.#entries.get(keyFor(place, call)) ?? [])]) {
      // TCP tries ever more rarely, so the next call is better off with a new connection.
      if (waiting.delete(call) && waiting.size === 0 && upstream.isConnecting) upstream.close();
    }
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  dropFrom(isLost: LostTest): void {
    for (const entry of [...this.#entries.values()].flatMap((entries) => [...entries])) {
      entry.isLost ||= entry.upstream.isReady && isLost(entry.upstream.localAddress);
      if (entry.isLost && entry.upstream.streams === 0) entry.upstream.close();
    }
  }

  close(): void {
    this.#sweeper.cancel();
    for (const entries of this.#entries.values()) for (const { upstream } of [...entries]) upstream.close();
  }

  #open(place: Endpoint, first: Waiting, entries: Set<Entry>): Entry {
    const key = keyFor(place, first);
    const waiting = new Set<Waiting>();
    const upstream = new Http2Upstream(place, optionsOf(first.limits), this.#clock, {
      ready: () => {
        for (const call of [...waiting]) {
          waiting.delete(call);
          // More calls may wait than the instance accepts on one connection.
          if (upstream.hasRoom) call.ready(upstream);
          else this.request(place, call);
        }
      },
      gone: (error) => {
        entries.delete(entry);
        if (entries.size === 0 && this.#entries.get(key) === entries) this.#entries.delete(key);
        for (const call of [...waiting]) {
          waiting.delete(call);
          call.failed(error);
        }
      },
    });
    const entry: Entry = { upstream, waiting, idleSweeps: 0 };
    entries.add(entry);
    return entry;
  }

  #sweep(): void {
    for (const entries of [...this.#entries.values()]) {
      for (const entry of [...entries]) {
        entry.upstream.endUnread();
        entry.idleSweeps = entry.upstream.streams > 0 || entry.waiting.size > 0 ? 0 : entry.idleSweeps + 1;
        if (entry.idleSweeps >= idleSweepsMax) entry.upstream.close();
      }
    }
  }
}

/**
 * A connection keeps its options, so calls under changed rules get a new one. Calls with large headers share
 * one only if their largest fields have the same number of KiB, and their totals the same power of two.
 */
function keyFor(place: Endpoint, { fields, limits: { hasPreamble, unreadMs } }: Waiting): string {
  const bytes = fields.reduce((sum, field) => sum + field.size, 0);
  const size = bytes > ordinaryHeadBytesMax && `${Math.clz32(bytes)} ${Math.max(...fields.map((it) => it.size)) >> 10}`;
  return hasPreamble || unreadMs || size ? `${keyOf(place)} ${hasPreamble} ${unreadMs} ${size}` : keyOf(place);
}

function optionsOf({ connectMs, hasPreamble, lastConnectMs = connectMs, unreadMs }: Limits): Http2UpstreamOptions {
  return { connectMs: lastConnectMs, unreadMs: unreadMs || Infinity, preamble: hasPreamble ? localHeader : undefined };
}
