// Decides when a long-lived client may send a login. Checking a password costs etcd a tenth of a second of
// processor time, it checks all at once, and it finishes even those whose callers have left. A few hundred
// logins thus starve its heartbeats. So a login waits for room (pace.ts), and pauses after a failure.

import { backoffMs } from '../../runtime/backoff.ts';
import { sleep } from '../../runtime/wait.ts';
import { isApiError } from '../../wire/api/errors.ts';
import { RangeResponse } from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import { Pace, type PaceOptions } from '../pace.ts';

/** Read without a token. etcd refuses that only after it has asked the leader, so the refusal can be timed. */
export const loginProbeKey = Buffer.from('rollcall-login-probe');
/** A client that had a token may have leases to keep. It accepts a read that is this much slower, so it goes first. */
const renewalLeadMs = 1_000;
/** The first pause is twice the time that the failed login took, within these bounds. It doubles up to `usualMaxMs`. */
const pauses = { minMs: 250, usualMaxMs: 15_000, maxMs: 60_000 } as const;

/** Its `service` must add no token. */
export type LoginPaceOptions = PaceOptions;

export class LoginPace {
  readonly #options: LoginPaceOptions;
  readonly #closing = new AbortController();
  #pace: Pace;
  #failures = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(options: LoginPaceOptions) {
    this.#options = options;
    this.#pace = this.#newPace(0);
  }

  /** Resolves when a login may be sent, or when this is closed. Rejects if the cluster is unavailable. */
  async turn(): Promise<void> {
    const { clock } = this.#options;
    const pauseMs = this.#notBeforeMs - clock.monotonicMs();
    if (pauseMs > 0) await sleep(clock, pauseMs, this.#closing.signal);
    if (!this.#closing.signal.aborted) await this.#pace.room(loginProbeKey);
  }

  succeeded(): void {
    this.#failures = 0;
    this.#pace = this.#newPace(renewalLeadMs);
  }

  /** Returns the pause before the next turn. */
  failed(tookMs: number): number {
    const { clock, random } = this.#options;
    const minMs = Math.min(pauses.maxMs, Math.max(pauses.minMs, 2 * tookMs));
    const pauseMs = backoffMs(this.#failures++, { minMs, maxMs: Math.max(minMs, pauses.usualMaxMs), random });
    this.#notBeforeMs = clock.monotonicMs() + pauseMs;
    return pauseMs;
  }

  close(): void {
    this.#closing.abort();
    this.#pace.close();
  }

  #newPace(leadMs: number): Pace {
    const { clock, distanceMsMax = 0, random, service } = this.#options;
    const range: Service['range'] = async (request, call) => {
      try {
        return await service.range(request, call);
      } catch (error) {
        // A read that has timed out counts as a slow one, so that the pauses keep growing.
        if (!isTimeout(error)) throw error;
        return RangeResponse.create();
      }
    };
    return new Pace({ service: { range }, clock, random, distanceMsMax: distanceMsMax + leadMs });
  }
}

function isTimeout(error: unknown): boolean {
  return isApiError(error, 'timeout') || (error instanceof ApiError && error.status === Status.DEADLINE_EXCEEDED);
}
