// etcd's simple tokens: random text that every member learns from the log when it is issued. The
// store keeps them, so clients that authenticate only once survive restarts. A token lives `ttlMs`
// after its last use on this member; after a restart, that time starts again. Log, store and memory
// hold digests, from which no token can be made.

import { hash } from 'node:crypto';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { AuthenticateCommand, Requester } from '../commands/generated/commands.ts';
import type { AuthStore } from './auth-store.ts';
import type { IssuedToken, Tokens } from './tokens.ts';

/** Limit for the valid tokens; the user with the most loses its oldest. Each takes some 300 bytes. */
const tokensMax = 100_000;
/** How often expired tokens are removed from the store. */
const sweepEveryMs = 60_000;
/** Longer texts are no tokens of ours. */
const tokenCharsMax = 64;

/** What this member knows about a token. */
interface Use {
  readonly digest: string;
  readonly user: string;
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
  /** Fewer for tests. */
  readonly max?: number;
}

export class SimpleTokens implements Tokens, Limit {
  readonly name = 'tokens';
  readonly max: number;
  readonly #options: SimpleTokensOptions;
  readonly #byDigest = new Map<string, Use>();
  readonly #byText = new Map<string, Use>();
  /** The digests of each user, the oldest first. */
  readonly #byUser = new Map<string, Set<string>>();
  #sweepMs: number;

  constructor(options: SimpleTokensOptions) {
    this.#options = options;
    this.max = options.max ?? tokensMax;
    this.#sweepMs = options.clock.monotonicMs() + sweepEveryMs;
    options.store.onChange(() => this.#agree());
    this.#agree();
  }

  get used(): number {
    return this.#byDigest.size;
  }

  largestHolder(): string | undefined {
    const user = this.#largestUser();
    return user === undefined ? undefined : `user ${user}`;
  }

  #largestUser(): string | undefined {
    let [largest, most]: [string | undefined, number] = [undefined, 0];
    for (const [user, { size }] of this.#byUser) if (size > most) [largest, most] = [user, size];
    return largest;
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
    // The login is in the log already, so it cannot be refused.
    if (this.used >= this.max) this.#end(this.#byUser.get(this.#largestUser()!)!.values().next().value!);
    const digest = tokenDigest.toString('latin1');
    store.addToken(digest, user);
    this.#begin(digest, user);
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
    for (const [digest, user] of tokens) if (!this.#byDigest.has(digest)) this.#begin(digest, user);
  }

  #begin(digest: string, user: string): void {
    const { clock, ttlMs } = this.#options;
    this.#byDigest.set(digest, { digest, user, text: undefined, expiresMs: clock.monotonicMs() + ttlMs });
    this.#byUser.set(user, (this.#byUser.get(user) ?? new Set<string>()).add(digest));
  }

  #end(digest: string): void {
    this.#options.store.removeToken(digest);
    this.#forget(digest);
  }

  #forget(digest: string): void {
    const { text, user } = this.#byDigest.get(digest)!;
    const own = this.#byUser.get(user)!;
    if (own.delete(digest) && own.size === 0) this.#byUser.delete(user);
    this.#byDigest.delete(digest);
    if (text !== undefined) this.#byText.delete(text);
  }
}

function digestOf(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}
