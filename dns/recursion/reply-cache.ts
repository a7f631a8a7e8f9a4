// Replies of recursors for as long as their TTLs allow, negative ones included (RFC 2308), and
// positive ones for some time after that, in case that no recursor replies (RFC 8767). The number
// of replies and their total size are limited; the one that was used longest ago is removed first,
// so a flood of random names does not evict what clients really use.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Name } from '../wire/name.ts';
import { Rcode } from '../wire/protocol.ts';
import { isPositive, type Reply } from './upstream-query.ts';

export interface ReplyCacheBounds {
  readonly repliesMax: number;
  readonly octetsMax: number;
}

const defaultBounds: ReplyCacheBounds = { repliesMax: 10_000, octetsMax: 16 * 1024 * 1024 };

/** What a reply is about. Questions that differ in their flags have different keys. */
export interface ReplyKey {
  readonly name: Name;
  readonly type: number;
}

interface Kept extends ReplyKey {
  readonly reply: Reply;
  readonly receivedMs: number;
}

export interface KeptReply {
  readonly reply: Reply;
  readonly ageSeconds: number;
  /** Whether its TTL is over. */
  readonly isStale: boolean;
}

export class ReplyCache {
  readonly #clock: Clock;
  readonly #bounds: ReplyCacheBounds;
  /** By question; the one that was used longest ago comes first. */
  readonly #replies = new Map<string, Kept>();
  readonly #keysOfNames = new Map<Name, Set<string>>();
  readonly #staleForMs: number;
  #octets = 0;

  /** `staleForMs`: how long to keep positive replies after their TTL. */
  constructor(clock: Clock, staleForMs: number, bounds: ReplyCacheBounds = defaultBounds) {
    this.#clock = clock;
    this.#staleForMs = staleForMs;
    this.#bounds = bounds;
  }

  get size(): number {
    return this.#replies.size;
  }

  get(key: string): KeptReply | undefined {
    const kept = this.#replies.get(key);
    if (kept === undefined) return undefined;
    const { reply, receivedMs } = kept;
    const ageSeconds = Math.floor((this.#clock.monotonicMs() - receivedMs) / 1000);
    // A name that did not exist may have appeared since.
    const staleForSeconds = isPositive(reply) ? this.#staleForMs / 1000 : 0;
    if (ageSeconds >= reply.ttlSeconds + staleForSeconds) {
      this.#remove(key);
      return undefined;
    }
    this.#replies.delete(key);
    this.#replies.set(key, kept);
    return { reply, ageSeconds, isStale: ageSeconds >= reply.ttlSeconds };
  }

  /** Also a reply that may not be cached removes the older ones that it contradicts. */
  add(key: string, { name, type }: ReplyKey, reply: Reply): void {
    if (reply.isTruncated) return;
    this.#remove(key);
    for (const other of isPositive(reply) ? [] : (this.#keysOfNames.get(name) ?? [])) {
      const kept = this.#replies.get(other)!;
      if (isPositive(kept.reply) && (reply.rcode === Rcode.NXDOMAIN || kept.type === type)) this.#remove(other);
    }
    if (reply.ttlSeconds === 0) return;
    this.#replies.set(key, { name, type, reply, receivedMs: this.#clock.monotonicMs() });
    this.#keysOfNames.set(name, (this.#keysOfNames.get(name) ?? new Set<string>()).add(key));
    this.#octets += reply.octets.length;
    for (const oldest of this.#replies.keys()) {
      if (this.#replies.size <= this.#bounds.repliesMax && this.#octets <= this.#bounds.octetsMax) return;
      this.#remove(oldest);
    }
  }

  #remove(key: string): void {
    const kept = this.#replies.get(key);
    if (kept === undefined) return;
    this.#replies.delete(key);
    this.#octets -= kept.reply.octets.length;
    const keys = this.#keysOfNames.get(kept.name)!;
    keys.delete(key);
    if (keys.size === 0) this.#keysOfNames.delete(kept.name);
  }
}
