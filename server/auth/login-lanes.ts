// Slows down the guessing of passwords by clients without a certificate, on every port of a core node together.

import { hash } from 'node:crypto';
import type { Clock } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';

/** A wrong password holds up the next attempt of its lane for so long. */
const wrongPasswordMs = 1_000;
/** Users share the lanes of an address, so trying many names is slow too, and others there can still log in. */
const lanesPerAddress = 8;
const waitingMax = 32;

interface Lane {
  last: Promise<unknown>;
  waiting: number;
}

export class LoginLanes {
  readonly #clock: Clock;
  readonly #refusals: ThrottledLog;
  /** Only those in use, so the limit of connections bounds them. */
  readonly #lanes = new Map<string, Lane>();

  constructor({ clock, log }: Pick<RoleEnvironment, 'clock' | 'log'>) {
    this.#clock = clock;
    this.#refusals = new ThrottledLog(log, clock, { burst: 20, perSecond: 0.2 });
  }

  /** One attempt at a time, or a guesser would learn from a missing answer what it is not told yet. */
  async run<T>(user: string, call: Call, attempt: () => MaybePromise<T>): Promise<T> {
    const name = `${addressOf(call.peer)} ${hash('sha256', user, 'buffer')[0]! % lanesPerAddress}`;
    const lane: Lane = this.#lanes.get(name) ?? { last: Promise.resolve(), waiting: 0 };
    if (lane.waiting >= waitingMax) throw apiError('tooManyRequests');
    this.#lanes.set(name, lane);
    lane.waiting++;
    const answer = lane.last
      .then(() => (call.cancelled ? Promise.reject(apiError('tooManyRequests')) : attempt()))
      .catch(async (error: unknown) => {
        if (!isApiError(error, 'authFailed')) throw error;
        // Without the user: people type their password there.
        this.#refusals.warn('refused a login without a certificate: wrong user or password', { peer: call.peer });
        await sleep(this.#clock, wrongPasswordMs);
        throw error;
      });
    // The caller gets the error; the lane only needs to know when the attempt is over.
    lane.last = answer.catch(() => {}).then(() => --lane.waiting === 0 && this.#lanes.delete(name));
    return answer;
  }
}
