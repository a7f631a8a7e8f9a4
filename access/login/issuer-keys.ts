// The keys of one issuer, and when they are fetched again. Logins wait only for their own issuer, and share
// one fetch. DESIGN.md has the rules. jose chooses and imports the keys. Its remote key set would refuse
// every login ten minutes into an outage of the issuer, and ask again for each.

import type { JWSHeaderParameters } from 'jose';
import { JWKSMultipleMatchingKeys } from 'jose/errors';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { KeySet } from './fetch-keys.ts';
import { LoginRefusal } from './login-refusal.ts';

/** A key that the issuer has withdrawn is accepted for this long. */
const freshMs = 600_000;
/** The same while the issuer does not answer. */
const usableMs = 86_400_000;
const pauseMs = 10_000;

/** Each has a pause of its own, so that forged JWTs of one kind do not delay the others. */
export type FetchReason = 'old' | 'unknown id' | 'wrong signature';

export class IssuerKeys {
  readonly #fetch: () => Promise<KeySet>;
  readonly #clock: Clock;
  #keys: KeySet | undefined;
  #fetchedMs = Number.NEGATIVE_INFINITY;
  /** Why the last fetch has failed. */
  #problem: string | undefined;
  #fetching: Promise<void> | undefined;
  readonly #triedMs = new Map<FetchReason, number>();

  constructor(fetch: () => Promise<KeySet>, clock: Clock) {
    this.#fetch = fetch;
    this.#clock = clock;
  }

  /** Resolves with the first result of `use`, or with undefined if no key gives one. Rejects with a LoginRefusal. */
  async withKey<T>(
    header: JWSHeaderParameters,
    use: (key: CryptoKey) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const isRefreshed = this.#ageMs() >= freshMs && (await this.#refresh('old'));
    const tried = await this.#keysFor(header);
    const result = await firstResult(tried, use);
    if (result !== undefined) return result;
    if (!isRefreshed) await this.#refresh(tried.length === 0 ? 'unknown id' : 'wrong signature');
    const keys = await this.#keysFor(header);
    if (this.#problem !== undefined && keys.length === 0) throw new LoginRefusal('keys', this.#problem);
    return firstResult(
      keys.filter((key) => !tried.includes(key)),
      use,
    );
  }

  #ageMs(): number {
    return this.#clock.monotonicMs() - this.#fetchedMs;
  }

  async #keysFor(header: JWSHeaderParameters): Promise<readonly CryptoKey[]> {
    if (this.#keys === undefined || this.#ageMs() >= usableMs) return [];
    return this.#keys(header).then(
      (key) => [key],
      (error: unknown) => (error instanceof JWKSMultipleMatchingKeys ? Array.fromAsync(error) : []),
    );
  }

  /** Resolves with false during the pause. */
  async #refresh(reason: FetchReason): Promise<boolean> {
    if (this.#fetching === undefined) {
      if (this.#clock.monotonicMs() < (this.#triedMs.get(reason) ?? Number.NEGATIVE_INFINITY) + pauseMs) return false;
      this.#fetching = this.#fetchNow().then(() => {
        this.#triedMs.set(reason, this.#clock.monotonicMs());
        this.#fetching = undefined;
      });
    }
    await this.#fetching;
    return true;
  }

  async #fetchNow(): Promise<void> {
    try {
      this.#keys = await this.#fetch();
      [this.#fetchedMs, this.#problem] = [this.#clock.monotonicMs(), undefined];
    } catch (error) {
      this.#problem = messageOf(error);
    }
  }
}

export async function firstResult<Key, T>(
  keys: readonly Key[],
  use: (key: Key) => Promise<T | undefined>,
): Promise<T | undefined> {
  for (const key of keys) {
    const result = await use(key);
    if (result !== undefined) return result;
  }
  return undefined;
}
