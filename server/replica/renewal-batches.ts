// Sends the renewals of one turn to the leader in one message, and answers such messages. A leader of 0.3.0
// ignores them, so each renewal goes alone until the leader of this term has answered an empty one.

import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { errorKeyOf } from '../../common/wire/api/errors.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { RenewalsAnswer, RenewalsQuestion } from '../commands/generated/commands.ts';
import { renewalsName } from '../peer/peer-message.ts';
import { knownError } from './forwarded-results.ts';

const leasesPerMessage = 1_000;
const probeEveryMs = 60_000;

/** See forwarder.ts. */
interface Asker {
  question(member: bigint, name: string, body: Buffer): Promise<Buffer>;
  renew(leader: bigint, lease: bigint): Promise<number | null>;
}

interface Batch {
  readonly leader: bigint;
  readonly leases: bigint[];
  readonly answer: Promise<RenewalsAnswer>;
}

export class RenewalBatches {
  readonly #forwarder: Asker;
  readonly #clock: Clock;
  #probe = { term: 0, atMs: 0, isAnswered: false };
  #filling: Batch | undefined;

  constructor(forwarder: Asker, clock: Clock) {
    this.#forwarder = forwarder;
    this.#clock = clock;
  }

  /** See `Replica.renewLease`. */
  renew(leader: bigint, term: number, lease: bigint): Promise<number | null> {
    if (!this.#takesBatches(leader, term)) return this.#forwarder.renew(leader, lease);
    if (this.#filling?.leader !== leader || this.#filling.leases.length === leasesPerMessage)
      this.#filling = this.#begin(leader);
    const place = this.#filling.leases.push(lease) - 1;
    return this.#filling.answer.then(({ renewals }) => {
      const { error, ttlSeconds } = renewals[place] ?? { error: 'timeout', ttlSeconds: 0 };
      if (error !== '') throw knownError(error);
      return ttlSeconds > 0 ? ttlSeconds : null;
    });
  }

  #takesBatches(leader: bigint, term: number): boolean {
    const known = this.#probe;
    if (known.term === term && (known.isAnswered || this.#clock.monotonicMs() < known.atMs + probeEveryMs))
      return known.isAnswered;
    const probe = { term, atMs: this.#clock.monotonicMs(), isAnswered: false };
    this.#probe = probe;
    this.#ask(leader, []).then(
      () => (probe.isAnswered = true),
      () => {}, // the renewals themselves report an outage
    );
    return false;
  }

  #begin(leader: bigint): Batch {
    const leases: bigint[] = [];
    const answer = new Promise<RenewalsAnswer>((resolve) =>
      this.#clock.atTurnEnd(() => {
        if (this.#filling?.leases === leases) this.#filling = undefined;
        resolve(this.#ask(leader, leases));
      }),
    );
    return { leader, leases, answer };
  }

  async #ask(leader: bigint, leases: bigint[]): Promise<RenewalsAnswer> {
    const question = encode(RenewalsQuestion, { leases });
    return decode(RenewalsAnswer, await this.#forwarder.question(leader, renewalsName, question));
  }
}

export async function answerRenewals(
  question: Buffer,
  renew: (lease: bigint) => MaybePromise<number | null>,
): Promise<Buffer> {
  const outcomes = await Promise.allSettled(decode(RenewalsQuestion, question).leases.map((lease) => renew(lease)));
  const renewals = outcomes.map((outcome) =>
    outcome.status === 'fulfilled'
      ? { ttlSeconds: outcome.value ?? 0, error: '' }
      : { ttlSeconds: 0, error: errorKeyOf(outcome.reason) ?? 'timeout' },
  );
  return encode(RenewalsAnswer, { renewals });
}
