// Keeps an etcd port that nobody has asked for from lending the host's certificate. On a cluster
// without users, a certificate gives every right, and the proxy shows it for all its clients. So
// calls pass only while the cluster demands a user of each client.

import { outgoingCall } from '../common/client/outgoing-call.ts';
import type { OpenStream } from '../common/client/service-stream.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import { type Call, type Inbound, type MaybePromise, type Outbound, when } from '../common/wire/api/call.ts';
import { decorated } from '../common/wire/api/decorated-service.ts';
import { apiError, isApiError } from '../common/wire/api/errors.ts';
import { RangeRequest } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';

/** How long after `auth disable` a call may still pass, and an open stream may go on. */
const trustedMs = 1_000;
const streamCheckMs = 5_000;
const askMs = 2_000;
/** How many requests of a stream may wait for the answer of the cluster. */
const waitingMax = 10_000;

export class UsersGate {
  /** Forwards calls with the credentials of their clients. */
  readonly #forwarding: Service;
  readonly #clock: Clock;
  /** When the cluster was last found to demand users; undefined if it has not since. */
  #confirmedAtMs: number | undefined;
  #asking: Promise<void> | undefined;

  constructor(forwarding: Service, clock: Clock) {
    this.#forwarding = forwarding;
    this.#clock = clock;
  }

  /** Rejects with the error for the client unless its call may pass. */
  admit(): MaybePromise<void> {
    if (this.#clock.monotonicMs() - (this.#confirmedAtMs ?? -Infinity) < trustedMs) return;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  /** `service`, for the calls that are admitted. */
  guard(service: Service): Service {
    return decorated(service, {
      unary: (send) => (request, call) => when(this.admit(), () => send(request, call)),
      stream: (open) => (call, out) => new GuardedStream({ gate: this, clock: this.#clock, open, call, out }),
    });
  }

  /** A read without credentials shows it on every release of etcd, and needs no quorum. */
  async #ask(): Promise<void> {
    const request = RangeRequest.create({ key: Buffer.from('health'), serializable: true, countOnly: true });
    try {
      await this.#forwarding.range(request, outgoingCall({ timeoutMs: askMs, peer: 'proxy' }));
    } catch (error) {
      if (isApiError(error, 'userEmpty')) this.#confirmedAtMs = this.#clock.monotonicMs();
      // While the cluster is unavailable, its last answer holds, so that watches can wait for it.
      if (this.#confirmedAtMs === undefined) throw error;
      return;
    }
    this.#confirmedAtMs = undefined;
    throw apiError('portNotChosen');
  }
}

interface GuardedStreamOptions {
  readonly gate: UsersGate;
  readonly clock: Clock;
  readonly open: OpenStream<unknown, unknown>;
  readonly call: Call;
  readonly out: Outbound<unknown>;
}

/** Opens once it is admitted, and fails when it no longer is. */
class GuardedStream implements Inbound<unknown> {
  readonly #options: GuardedStreamOptions;
  #inbound: Inbound<unknown> | undefined;
  /** What the client has done before the stream was open. */
  readonly #waiting: ((inbound: Inbound<unknown>) => void)[] = [];
  #nextCheck: Timer | undefined;
  #isOver = false;

  constructor(options: GuardedStreamOptions) {
    this.#options = options;
    void this.#check();
  }

  message(message: unknown): void {
    this.#pass((inbound) => inbound.message(message));
  }

  end(): void {
    this.#pass((inbound) => inbound.end());
  }

  cancel(error?: Error): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#nextCheck?.cancel();
    this.#inbound?.cancel(error);
  }

  async #check(): Promise<void> {
    const { gate, clock, open, call, out } = this.#options;
    try {
      await gate.admit();
    } catch (error) {
      this.#fail(error as Error);
    }
    if (this.#isOver) return;
    this.#inbound ??= open(call, out);
    for (const step of this.#waiting.splice(0)) this.#pass(step);
    if (!this.#isOver) this.#nextCheck = clock.after(streamCheckMs, () => void this.#check());
  }

  #pass(step: (inbound: Inbound<unknown>) => void): void {
    if (this.#isOver) return;
    if (this.#inbound !== undefined) step(this.#inbound);
    else if (this.#waiting.push(step) > waitingMax) this.#fail(apiError('tooManyRequests'));
  }

  #fail(error: Error): void {
    if (this.#isOver) return;
    this.#options.out.fail(error);
    this.cancel(error);
  }
}
