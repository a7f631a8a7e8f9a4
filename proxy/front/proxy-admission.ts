// Lets the clients of a proxy take turns (common/port/serve/admission.ts). They share its connections and
// its limits in the cluster, so one that sends too much must wait here. That also works on etcd.
// Writes, linearizable reads and the rest have a window each, because a cluster without a majority
// holds up only some of them.

import { Admission, admissionDefaults } from '../../common/port/serve/admission.ts';
import { baseCost, type Sizes, writeCostOf } from '../../common/port/serve/call-cost.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { callerPath } from '../../common/wire/api/caller-path.ts';
import type { MethodName } from '../../common/wire/api/generated/service.ts';

/** A proxy cannot know them, so these are the sizes of a service and of a host. */
const usualSizes: Sizes = { keysIn: () => 20, keysOfLease: () => 20 };

export type Admit = (request: unknown, call: Call, forward: () => MaybePromise<unknown>) => MaybePromise<unknown>;

export class ProxyAdmission {
  readonly #writes = newAdmission();
  readonly #reads = newAdmission();
  readonly #others = newAdmission();

  forMethod(name: MethodName): Admit {
    const costOf = writeCostOf(name, usualSizes);
    const isRead = name === 'range' || name === 'txn';
    return (request, call, forward) => {
      const cost = costOf?.(request as never);
      if (cost !== undefined) return this.#writes.run(call, cost, forward);
      const needsMajority = isRead && (request as { readonly serializable?: boolean }).serializable !== true;
      return (needsMajority ? this.#reads : this.#others).run(call, baseCost, forward);
    };
  }
}

function newAdmission(): Admission {
  return new Admission({ limits: admissionDefaults, pathOf: callerPath });
}
