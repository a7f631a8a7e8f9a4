// Finds out how many instances of a service are about to vanish, from what is left of their leases.
// For a service with many instances, a sample is enough.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { LeaseTimeToLiveRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Evidence } from './evidence.ts';
import { isFading } from './hold-rule.ts';

/** Leases asked for per service, and in total. */
const sampleMax = 20;
const leasesMax = 500;
const timeoutMs = 1_000;

/** For one decision: it asks for each lease once. */
export class LeaseWatch {
  readonly #service: Service;
  readonly #evidence: Evidence;
  readonly #ttlSeconds: number;
  readonly #fading = new Map<bigint, Promise<boolean>>([[0n, Promise.resolve(false)]]);

  /** `ttlSeconds`: what counts as soon. */
  constructor(service: Service, evidence: Evidence, ttlSeconds: number) {
    this.#service = service;
    this.#evidence = evidence;
    this.#ttlSeconds = ttlSeconds;
  }

  /**
   * How many of the instances with these leases are about to vanish. 0n is no lease. A lease about
   * which the cluster does not answer counts: nothing shows that it is renewed.
   */
  async fadingAmong(leaseIds: readonly bigint[]): Promise<number> {
    if (leaseIds.length === 0) return 0;
    const step = Math.ceil(leaseIds.length / sampleMax);
    const sample = leaseIds.flatMap((id, index) => (index % step === 0 ? (this.#isFading(id) ?? []) : []));
    // Beyond the limit, the leases of other services stand for these.
    const answers = await Promise.all(sample.length > 0 ? sample : this.#fading.values());
    return Math.round((answers.filter((answer) => answer).length / answers.length) * leaseIds.length);
  }

  /** Undefined beyond the limit. */
  #isFading(id: bigint): Promise<boolean> | undefined {
    if (!this.#fading.has(id) && this.#fading.size <= leasesMax) this.#fading.set(id, this.#ask(id));
    return this.#fading.get(id);
  }

  #ask(id: bigint): Promise<boolean> {
    const request = LeaseTimeToLiveRequest.create({ id });
    return this.#evidence
      .ask(() => this.#service.leaseTimeToLive(request, outgoingCall({ timeoutMs })))
      .then(
        (answer) => isFading(answer, this.#ttlSeconds),
        () => true, // `Evidence` logs the cause
      );
  }
}
