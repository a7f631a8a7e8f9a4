// Decides how often one call is sent again because its token was refused, and after which pause.
// While authentication is being enabled or disabled, members do not agree yet: one says that no
// token is needed, and another refuses the call for lack of one.

import { backoffMs } from '../runtime/backoff.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import type { TokenKeeper } from './token-keeper.ts';

/** With the pauses, members have at least two seconds to agree. */
const renewalsMax = 10;
const pauses = { minMs: 25, maxMs: 1_000 } as const;

export interface TokenRenewalsOptions {
  readonly keeper: TokenKeeper;
  readonly clock: Clock;
  readonly random: Random;
}

export class TokenRenewals {
  readonly #options: TokenRenewalsOptions;
  #count = 0;

  constructor(options: TokenRenewalsOptions) {
    this.#options = options;
  }

  /**
   * A server refused this token. Resolves when the call may ask the keeper for another one;
   * undefined if it was refused too often. The first time, there is no pause.
   */
  after(token: string | undefined): Promise<void> | undefined {
    const { keeper, clock, random } = this.#options;
    keeper.refused(token);
    const earlier = this.#count++;
    if (earlier === 0) return Promise.resolve();
    if (earlier === renewalsMax) return undefined;
    return new Promise((resolve) => clock.after(backoffMs(earlier - 1, { ...pauses, random }), resolve));
  }

  /** A server accepted the token. */
  reset(): void {
    this.#count = 0;
  }
}
