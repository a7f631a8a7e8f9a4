// Finds out how many instances of a service are about to vanish, from what is left of their leases.
// For a service with many instances, a sample is enough.

import { LeaseTimeToLiveRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { isFading } from './hold-rule.ts';

/** Leases asked for per service, and in total. */
const sampleMax = 20;
const leasesMax = 500;
const timeoutMs = 1_000;

/** For one decision: it asks for each lease once. */
export class LeaseWatch {
  readonly #service: Service;
  readonly #fading = new Map<bigint, Promise<boolean>>();

  readonly #ttlSeconds: number;

  /** `ttlSeconds`: what counts as soon. */
  constructor(service: Service, ttlSeconds: number) {
    this.#service = service;
    this.#ttlSeconds = ttlSeconds;
  }

  /** How many of the instances with these leases are about to vanish. 0n is no lease. */
  async fadingAmong(leaseIds: readonly bigint[]): Promise<number> {
    const step = Math.max(1, Math.ceil(leaseIds.length / sampleMax));
    const sample = leaseIds.filter((_, index) => index % step === 0);
    const answers = await Promise.all(sample.map((id) => this.#isFading(id)));
    const share = answers.filter((answer) => answer).length / Math.max(1, sample.length);
    return Math.round(share * leaseIds.length);
  }

  #isFading(id: bigint): Promise<boolean> {
    const known = this.#fading.get(id);
    if (known !== undefined) return known;
    if (id === 0n || this.#fading.size >= leasesMax) return Promise.resolve(false);
    const asked = this.#ask(id);
    this.#fading.set(id, asked);
    return asked;
  }

  async #ask(id: bigint): Promise<boolean> {
    try {
      const request = LeaseTimeToLiveRequest.create({ id });
      return isFading(await this.#service.leaseTimeToLive(request, outgoingCall({ timeoutMs })), this.#ttlSeconds);
    } catch {
      return false;
    }
  }
}
