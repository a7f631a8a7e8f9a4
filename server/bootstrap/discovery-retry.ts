// Retries requests to a discovery service that does not respond, with back-off and a time limit.

import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import { type BootstrapEnvironment, pause, refuseWhenGivenUp } from './environment.ts';
import { discoveryError } from './registered-members.ts';

const retryMinMs = 1_000;
const retryMaxMs = 30_000;
/** The start fails after this long without a response; etcd would retry forever. */
export const unreachableMsMax = 600_000;

export class DiscoveryRetry {
  readonly #environment: BootstrapEnvironment;
  readonly #service: string;
  readonly #backoff: Backoff;
  #lastAnswerMs: number;

  /** `service` is its URL or its endpoints, for the log. */
  constructor(environment: BootstrapEnvironment, service: string) {
    this.#environment = environment;
    this.#service = service;
    this.#backoff = createBackoff({ minMs: retryMinMs, maxMs: retryMaxMs, random: environment.random });
    this.#lastAnswerMs = environment.clock.monotonicMs();
  }

  /** Runs `request` until it succeeds. A StartError is a response, too, and is passed on. */
  async until<T>(step: string, request: () => Promise<T>): Promise<T> {
    const { clock, log } = this.#environment;
    for (;;) {
      refuseWhenGivenUp(this.#environment);
      try {
        const answer = await request();
        this.#lastAnswerMs = clock.monotonicMs();
        this.#backoff.reset();
        return answer;
      } catch (error) {
        if (error instanceof StartError) throw error;
        const waitMs = this.#backoff.nextMs();
        if (clock.monotonicMs() + waitMs - this.#lastAnswerMs > unreachableMsMax) {
          throw discoveryError('tooManyRetries', `${step} at ${this.#service}: ${messageOf(error)}`);
        }
        log.warn('the discovery service does not respond, retrying', {
          service: this.#service,
          step,
          waitMs: Math.round(waitMs),
          error: messageOf(error),
        });
        await pause(this.#environment, waitMs);
      }
    }
  }
}
