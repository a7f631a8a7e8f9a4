// Hashes and checks passwords with bcrypt, in the format of Go's, so that users move between etcd
// and Rollcall in both directions. The work is slow on purpose and is done one after another by a
// `Hasher`, away from the event loop (password-thread.ts). Clients take turns, so guessing
// passwords delays nobody else for long. Results are remembered under a keyed digest: a fleet that
// shares a user does not queue for it after a restart, and a program that repeats an old password
// for ever costs no work.

import { hash, randomBytes } from 'node:crypto';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { withOuterHolder } from '../../common/runtime/limits/outer-holder.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { PasswordQueue, type Waiter } from './password-queue.ts';

/** The slow part; both reject if it cannot be done. */
export interface Hasher {
  hash(password: string, cost: number): Promise<string>;
  matches(password: string, hashed: string): Promise<boolean>;
  close(): Promise<void>;
}

/** Callers that wait for the hasher. */
export const passwordChecksMax = 10_000;
/** Right passwords, and as many wrong ones, so that guessing does not displace the right ones. */
const rememberedMax = 1_000;
/**
 * bcrypt reads no more than this, and Go refuses to hash longer ones. Older versions of etcd cut
 * them, so users that come from there may log in with more.
 */
const passwordBytesMax = 72;
/** Longer texts are wrong for every user. */
const triedCharsMax = 4_096;

/** The range of bcrypt's cost, and what etcd uses instead of a cost outside it. */
export const bcryptCosts = { min: 4, max: 31, default: 10 } as const;

export interface Attempt {
  readonly user: string;
  readonly password: string;
  /** Undefined if there is no such user, or none with a password. */
  readonly hashed: string | undefined;
  /** The hash of another user. Comparing with it takes as long, so nobody learns who exists. */
  readonly decoy: string | undefined;
  readonly waiter: Waiter;
}

export class Passwords {
  readonly #hasher: Hasher;
  readonly #cost: number;
  readonly #secret = randomBytes(32).toString('latin1');
  readonly #right = new Set<string>();
  readonly #wrong = new Set<string>();
  readonly #queue = new PasswordQueue();
  readonly #waiting = new FairShare({ name: 'password checks', max: passwordChecksMax });
  readonly limit: Limit = withOuterHolder(this.#waiting);
  /** The comparisons that wait or run, by digest and waiter. They never reject. */
  readonly #pending = new Map<string, Promise<unknown>>();
  /** Compared if there is no other hash to compare with. */
  #decoy: Promise<string> | undefined;

  constructor(hasher: Hasher, cost: number) {
    this.#hasher = hasher;
    this.#cost = cost;
  }

  async hash(password: string, waiter: Waiter): Promise<string> {
    if (Buffer.byteLength(password) > passwordBytesMax) {
      const text = `rollcall: a password has at most ${passwordBytesMax} bytes`;
      throw new ApiError(Status.INVALID_ARGUMENT, text);
    }
    return this.#counted(waiter, () => this.#queue.run(waiter, () => this.#hasher.hash(password, this.#cost)));
  }

  async matches({ user, password, hashed, decoy, waiter }: Attempt): Promise<boolean> {
    if (password.length > triedCharsMax) return false;
    const compared = hashed ?? decoy ?? (await this.#ownDecoy(waiter));
    // With the name, or a repeated password would show for which names the decoy is used.
    const digest = hash('sha256', JSON.stringify([this.#secret, user, compared, password]), 'base64');
    const compare = (): Promise<boolean> => this.#hasher.matches(password, compared);
    const isRight = this.#known(digest) ?? (await this.#counted(waiter, () => this.#inTurn(digest, waiter, compare)));
    return isRight && hashed !== undefined;
  }

  #known(digest: string): boolean | undefined {
    return this.#right.has(digest) || (this.#wrong.has(digest) ? false : undefined);
  }

  async #counted<T>(waiter: Waiter, work: () => Promise<T>): Promise<T> {
    const release = this.#waiting.take(waiter.path);
    if (release === undefined) throw apiError('tooManyRequests');
    return work().finally(release);
  }

  /** The copies of a program need one turn, or each of them would wait for a turn of all other clients. */
  async #inTurn(digest: string, waiter: Waiter, compare: () => Promise<boolean>): Promise<boolean> {
    const key = JSON.stringify([digest, waiter.path]);
    const pending = this.#pending.get(key);
    // Its waiter may go away, and this one then needs a turn after all.
    if (pending !== undefined) await pending;
    const known = this.#known(digest);
    if (known !== undefined) return known;
    const result = this.#queue.run(waiter, async () => {
      // The same password may have been checked for somebody else meanwhile.
      const isRight = this.#known(digest) ?? (await compare());
      remember(isRight ? this.#right : this.#wrong, digest);
      return isRight;
    });
    const forget = (): boolean => this.#pending.delete(key);
    this.#pending.set(key, result.then(forget, forget));
    return result;
  }

  #ownDecoy(waiter: Waiter): Promise<string> {
    this.#decoy ??= this.hash('', waiter);
    this.#decoy.catch(() => {
      this.#decoy = undefined;
    });
    return this.#decoy;
  }

  close(): Promise<void> {
    return this.#hasher.close();
  }
}

function remember(digests: Set<string>, digest: string): void {
  const [oldest] = digests;
  if (digests.size >= rememberedMax && oldest !== undefined) digests.delete(oldest);
  digests.add(digest);
}
