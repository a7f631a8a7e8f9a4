// etcd's simple tokens: random text that every member learns from the log when it is issued. The
// store keeps them, so clients that authenticate only once survive restarts. A token lives `ttlMs`
// after its last use on this member; after a restart, that time starts again. Log, store and memory
// hold digests, from which no token can be made.

import { hash } from 'node:crypto';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { AuthenticateCommand, Requester } from '../commands/generated/commands.ts';
import type { AuthStore } from './auth-store.ts';
import type { IssuedToken, Tokens } from './tokens.ts';

/** Limit for the valid tokens; the oldest makes room. Each takes some 300 bytes. */
export const tokensMax = 100_000;
/** How often expired tokens are removed from the store. */
const sweepEveryMs = 60_000;
/** Longer texts are no tokens of ours. */
const tokenCharsMax = 64;

/** What this member knows about a token besides its user. */
interface Use {
  readonly digest: string;
  /** Known once it was used on this member, so that not every call has to compute a digest. */
  text: string | undefined;
  /** On the monotonic clock. */
  expiresMs: number;
}

export interface SimpleTokensOptions {
  readonly store: AuthStore;
  readonly ttlMs: number;
  readonly clock: Clock;
  readonly random: Random;
  /** Completes once this member has applied everything that any member had acknowledged. */
  readonly linearize: () => MaybePromise<void>;
}

export class SimpleTokens implements Tokens {
  readonly #options: SimpleTokensOptions;
  readonly #byDigest = new Map<string, Use>();
  readonly #byText = new Map<string, Use>();
  #sweepMs: number;

  constructor(options: SimpleTokensOptions) {
    this.#options = options;
    this.#sweepMs = options.clock.monotonicMs() + sweepEveryMs;
    options.store.onChange(() => this.#agree());
    this.#agree();
  }

  find(text: string): Requester | undefined {
    const { store, clock, ttlMs } = this.#options;
    const use = this.#byText.get(text) ?? this.#recognize(text);
    if (use === undefined) return undefined;
    const nowMs = clock.monotonicMs();
    const user = store.tokens.get(use.digest);
    if (user === undefined || use.expiresMs <= nowMs) return undefined;
    use.expiresMs = nowMs + ttlMs;
    return { user, revision: store.revision };
  }

  #recognize(text: string): Use | undefined {
    if (text.length > tokenCharsMax) return undefined;
    const use = this.#byDigest.get(digestOf(text).toString('latin1'));
    if (use === undefined) return undefined;
    use.text = text;
    this.#byText.set(text, use);
    return use;
  }

  /** Another member may have issued the token, and this one may lag behind. */
  learn(text: string): MaybePromise<void> {
    return text.length > tokenCharsMax ? undefined : this.#options.linearize();
  }

  issue(user: string, revision: number): IssuedToken {
    const { random } = this.#options;
    const token = [random.bits64(), random.bits64()].map((bits) => bits.toString(36).padStart(13, '0')).join('');
    return { token, announcement: { user, tokenDigest: digestOf(token), revision } };
  }

  /** Called by apply, on every member. */
  accept({ user, tokenDigest }: AuthenticateCommand): void {
    const { store } = this.#options;
    const [oldest] = store.tokens.keys();
    if (store.tokens.size >= tokensMax && oldest !== undefined) this.#end(oldest);
    const digest = tokenDigest.toString('latin1');
    store.addToken(digest, user);
    this.#begin(digest);
  }

  /** Removes expired tokens from the store; call this periodically. */
  sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#sweepMs) return;
    this.#sweepMs = nowMs + sweepEveryMs;
    for (const { digest, expiresMs } of this.#byDigest.values()) if (expiresMs <= nowMs) this.#end(digest);
  }

  /** Users have changed, or another member's snapshot has replaced everything. */
  #agree(): void {
    const { tokens } = this.#options.store;
    for (const digest of this.#byDigest.keys()) if (!tokens.has(digest)) this.#forget(digest);
    for (const digest of tokens.keys()) if (!this.#byDigest.has(digest)) this.#begin(digest);
  }

  #begin(digest: string): void {
    const { clock, ttlMs } = this.#options;
    this.#byDigest.set(digest, { digest, text: undefined, expiresMs: clock.monotonicMs() + ttlMs });
  }

  #end(digest: string): void {
    this.#options.store.removeToken(digest);
    this.#forget(digest);
  }

  #forget(digest: string): void {
    const text = this.#byDigest.get(digest)?.text;
    this.#byDigest.delete(digest);
    if (text !== undefined) this.#byText.delete(text);
  }
}

function digestOf(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}
