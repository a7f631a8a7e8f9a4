// Sends the renewals of one turn to the leader in one message, and answers such messages.

import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { errorKeyOf } from '../../common/wire/api/errors.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { RenewalsAnswer, RenewalsQuestion } from '../commands/generated/commands.ts';
import { renewalsName } from '../peer/peer-message.ts';
import { knownError } from './forwarded-results.ts';

const leasesPerMessage = 1_000;

/** See forwarder.ts. */
interface Asker {
  question(member: bigint, name: string, body: Buffer): Promise<Buffer>;
}

interface Batch {
  readonly leader: bigint;
  readonly leases: bigint[];
  readonly answer: Promise<RenewalsAnswer>;
}

export class RenewalBatches {
  readonly #forwarder: Asker;
  readonly #clock: Clock;
  #filling: Batch | undefined;

  constructor(forwarder: Asker, clock: Clock) {
    this.#forwarder = forwarder;
    this.#clock = clock;
  }

  /** See `Replica.renewLease`. */
  renew(leader: bigint, lease: bigint): Promise<number | null> {
    if (this.#filling?.leader !== leader || this.#filling.leases.length === leasesPerMessage)
      this.#filling = this.#begin(leader);
    const place = this.#filling.leases.push(lease) - 1;
    return this.#filling.answer.then(({ renewals }) => {
      const { error, ttlSeconds } = renewals[place] ?? { error: 'timeout', ttlSeconds: 0 };
      if (error !== '') throw knownError(error);
      return ttlSeconds > 0 ? ttlSeconds : null;
    });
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
