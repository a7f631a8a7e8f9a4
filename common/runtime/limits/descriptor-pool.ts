// How the ports, waits and proxied connections of one process share its file descriptors. Each such
// consumer has a limit of its own, but their sum exceeds what the process may open. So they draw from
// one pool, and each has a reserve that no other can take. A last part remains for the process itself.
//
// Worked example with 1,024 descriptors: the process keeps 96. With reserves of 128 and 100, the pool
// has 700. If a client of the first consumer takes all it can, it gets 764, and one of the second 50.

import { FairShare, type Holder } from './fair-share.ts';
import type { Limit } from './limit-list.ts';

/** For files, listeners, checks and the connections to the cluster. */
const own = { part: 3 / 32, max: 4_096 } as const;
/** The connections that a port can accept while the pool is empty. */
const spare = { part: 1 / 64, max: 256 } as const;

export class DescriptorPool implements Limit {
  readonly name = 'open files';
  /** The usual reserve of a port. */
  readonly spare: number;
  /** `used` is the sum of what the accounts have drawn. */
  readonly #level: Level;
  readonly #accounts = new Map<string, DescriptorAccount>();

  constructor(descriptors: number) {
    this.spare = Math.min(spare.max, Math.ceil(descriptors * spare.part));
    this.#level = { max: descriptors - Math.min(own.max, Math.ceil(descriptors * own.part)), used: 0 };
  }

  get max(): number {
    return Math.max(1, this.#level.max);
  }

  get used(): number {
    return this.#level.used;
  }

  /** The first call with a name sets its reserve aside. Later calls return the same account. */
  account(name: string, { forClaims = 2 * this.spare, forConnections = 0 }: Partial<Reserve> = {}): DescriptorAccount {
    const known = this.#accounts.get(name);
    if (known !== undefined) return known;
    const account = new DescriptorAccount(name, this.#level, { forClaims, forConnections });
    this.#level.max -= Math.ceil(forClaims + forConnections);
    this.#accounts.set(name, account);
    return account;
  }

  /** The account of a port. `forClaims`: a further reserve, for requests that keep their connection. */
  port(name: string, forClaims = 0): DescriptorAccount {
    return this.account(name, { forClaims, forConnections: this.spare });
  }

  largestHolder(): string | undefined {
    return [...this.#accounts.values()].sort((one, other) => other.held - one.held)[0]?.name;
  }
}

interface Level {
  max: number;
  used: number;
}

interface Reserve {
  /** For work whose client is known. Any client may have one half; the other is for those that hold little. */
  readonly forClaims: number;
  /** For connections, of which only the address is known. */
  readonly forConnections: number;
}

export class DescriptorAccount {
  readonly name: string;
  readonly #level: Level;
  readonly #reserve: Reserve;
  readonly #claims: FairShare;
  #held = 0;
  /** The part of `#held` that is from the pool. The rest is from the reserve. */
  #drawn = 0;

  constructor(name: string, level: Level, reserve: Reserve) {
    this.name = name;
    this.#level = level;
    this.#reserve = reserve;
    this.#claims = new FairShare({ name, max: reserve.forClaims / 2, reserve: reserve.forClaims / 2 });
  }

  get held(): number {
    return this.#held;
  }

  /** Counts descriptors that were opened, or closed if `amount` is negative. */
  count(amount: number): void {
    this.#held += amount;
    const drawn = Math.max(0, Math.min(this.#held, this.#room()));
    this.#level.used += drawn - this.#drawn;
    this.#drawn = drawn;
  }

  /** Whether a client with so many connections may open one more. Large ones leave half of their reserve. */
  admitsConnection(clientHas = 0): boolean {
    const { forClaims, forConnections } = this.#reserve;
    return this.#room() + forClaims + forConnections - this.#held > Math.min(clientHas, forConnections / 2);
  }

  /** Whether the client may claim or take `amount` more. */
  admits(holder: Holder, amount = 1): boolean {
    return this.#claims.admits(holder, amount, this.#claims.used - this.#room());
  }

  /** Charges the client with descriptors that are counted already. Call the result once. */
  claim(holder: Holder, amount = 1): () => void {
    this.#claims.add(holder, amount);
    return () => this.#claims.remove(holder, amount);
  }

  /** Like `FairShare.take`, for work that needs a place in `share` and a socket of its own. */
  take(holder: Holder, share: FairShare): (() => void) | undefined {
    const leave = this.admits(holder) ? share.take(holder) : undefined;
    if (leave === undefined) return undefined;
    let unclaim: (() => void) | undefined = this.claim(holder);
    this.count(1);
    return () => {
      if (unclaim === undefined) return;
      unclaim();
      unclaim = undefined;
      this.count(-1);
      leave();
    };
  }

  /** What the account can hold without its reserve. */
  #room(): number {
    return this.#drawn + Math.max(0, this.#level.max - this.#level.used);
  }
}
