// The rule `max-connections` as a limit for metrics and `doctor`. It stands for the service that is
// nearest to its own.

import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { serviceLimitName } from '../../registry/records/routing/traffic-settings.ts';
import type { Balancer } from '../balance/balancer.ts';

export class ServiceConnections implements Limit {
  readonly name = serviceLimitName;
  readonly #balancer: Balancer;

  constructor(balancer: Balancer) {
    this.#balancer = balancer;
  }

  get max(): number {
    return this.#fullest().max;
  }

  get used(): number {
    return this.#fullest().used;
  }

  largestHolder(): string {
    return shownName('service', this.#fullest().service);
  }

  #fullest(): { readonly service: string; readonly max: number; readonly used: number } {
    let fullest = { service: '', max: 1, used: 0 };
    for (const load of this.#balancer.services()) {
      const destination = { service: load.service.split('.')[0]! };
      const max = this.#balancer.rulesOf(destination).maxConnections;
      if (max === undefined) continue;
      const used = this.#balancer.openAt(destination);
      if (used / max > fullest.used / fullest.max) fullest = { ...destination, max, used };
    }
    return fullest;
  }
}
