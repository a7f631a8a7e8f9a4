// What the calls for keys and sessions show about the host's contact with its cluster: whether it
// is cut off, and which revision the cluster had when. DESIGN.md says why a host that is cut off
// must refuse reads quickly.

import { isRead } from '../../common/client/calls/retry-policy.ts';
import type { DatedRevision, WatchProof } from '../../common/client/watch/watch-connections.ts';
import { withCalls } from '../../common/client/with-calls.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';

/** A host whose reads have failed for this long is cut off. Leaving a silent leader takes less. */
export const patienceMs = 7_000;
/** How long a read then waits. It goes on after that, and its success ends the state. */
const briefMs = 100;
/** After this long without a call, the failures before say nothing any more. */
const forgetMs = 5_000;
/** One for each second in which the revision has grown. */
const datesMax = 1_000;
const dateStepMs = 1_000;

interface Answer {
  readonly header: ResponseHeader | undefined;
}

export class StoreContact {
  /** The cluster, for all reads and writes of keys and sessions. */
  readonly service: Service;
  readonly #clock: Clock;
  readonly #proof: Partial<WatchProof>;
  /** Ascending in both. */
  readonly #dates: DatedRevision[] = [];
  /** Since when reads have been tried in vain; undefined if the last one has succeeded. */
  #silentSinceMs: number | undefined;
  #pending = 0;
  #lastEndedMs = 0;

  constructor({ clock, service }: { readonly clock: Clock; readonly service: Service & Partial<WatchProof> }) {
    this.#clock = clock;
    this.#proof = service;
    this.service = withCalls(service, {
      range: (request, call) => this.#read(() => service.range(request, call)),
      txn: (request, call) => {
        const send = (): ReturnType<Service['txn']> => service.txn(request, call);
        if (request.success.some(({ requestRange }) => requestRange?.serializable)) return send();
        // A write keeps its whole time, or its client would be left in doubt.
        return isRead('txn', request) ? this.#read(send) : this.#dated(send);
      },
    });
  }

  get isCutOff(): boolean {
    return this.#clock.monotonicMs() >= (this.#silentSinceMs ?? Number.POSITIVE_INFINITY) + patienceMs;
  }

  /** How long ago the cluster may first have gone beyond this revision; infinite if nothing is known. */
  ageOf(revision: number): number {
    const renewal = this.#proof.datedRevision?.();
    // A member that has only just found its leader renews leases before it knows how far behind it is.
    const before = this.#dates.findLast(({ atMs }) => renewal !== undefined && atMs <= renewal.atMs);
    const isCredible = (renewal?.revision ?? 0) >= (before?.revision ?? 0);
    const known = [this.#dates.findLast((date) => date.revision <= revision), isCredible ? renewal : undefined];
    const times = known.flatMap((date) => (date !== undefined && date.revision <= revision ? date.atMs : []));
    return this.#clock.monotonicMs() - Math.max(...times);
  }

  #read<T extends Answer>(send: () => MaybePromise<T>): Promise<T> {
    const clock = this.#clock;
    const nowMs = clock.monotonicMs();
    if (this.#pending === 0 && nowMs > this.#lastEndedMs + forgetMs) this.#silentSinceMs = undefined;
    const silentSinceMs = this.#silentSinceMs ?? nowMs;
    const leftMs = Math.max(briefMs, silentSinceMs + patienceMs - nowMs);
    this.#silentSinceMs = silentSinceMs;
    this.#pending++;
    const answer = this.#dated(send).finally(() => {
      this.#pending--;
      this.#lastEndedMs = clock.monotonicMs();
    });
    // If another call has been answered meanwhile, this one is only slow.
    const late = (): undefined => {
      if (this.#silentSinceMs !== silentSinceMs) return;
      const seconds = Math.round((clock.monotonicMs() - silentSinceMs) / 1000);
      throw new ApiError(Status.UNAVAILABLE, `no leader has answered this host for ${seconds} s`);
    };
    return withDeadline<T | undefined>(clock, leftMs, answer, late).then((early) => early ?? answer);
  }

  async #dated<T extends Answer>(send: () => MaybePromise<T>): Promise<T> {
    const atMs = this.#clock.monotonicMs();
    const answer = await send();
    this.#silentSinceMs = undefined;
    const revision = answer.header?.revision ?? 0;
    const dates = this.#dates;
    if (revision === 0 || atMs < (dates.at(-1)?.atMs ?? atMs)) return answer;
    // A lower revision also follows a restore, which makes the dates of the greater ones void.
    while ((dates.at(-1)?.revision ?? 0) >= revision) dates.pop();
    if (atMs < (dates.at(-2)?.atMs ?? Number.NEGATIVE_INFINITY) + dateStepMs) dates.pop();
    if (dates.push({ atMs, revision }) > datesMax) dates.shift();
    return answer;
  }
}

/** Whether the cluster may serve the same read in a moment. */
export function isOutage(error: unknown): boolean {
  return (
    error instanceof ApiError && (error.status === Status.UNAVAILABLE || error.status === Status.DEADLINE_EXCEEDED)
  );
}
