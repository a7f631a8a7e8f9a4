// Puts the writes of clients through admission (common/port/serve/admission.ts), and charges every call to
// its client. What a member proposes itself, Raft's messages and keepalives do not come here, so they
// never wait for more than the window. Long reads take turns in read-turns.ts. Background calls wait for
// the next tick, and their writes are refused while others wait or the tick is behind. The reads of a fleet share
// rounds (fleet-calls.ts).

import type { Logger } from '../../common/log.ts';
import type { Admission } from '../../common/port/serve/admission.ts';
import { baseCost, type Sizes, writeCostOf } from '../../common/port/serve/call-cost.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { isBackground } from '../../common/wire/api/background-call.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { decorated } from '../../common/wire/api/decorated-service.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { MethodName, Service } from '../../common/wire/api/generated/service.ts';
import type { Lessor } from '../lease/lessor.ts';
import { keyRange } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { BackgroundTick } from './background-tick.ts';
import type { ClientShares } from './client-shares.ts';
import { isFleetRead, ReadBeat } from './fleet-calls.ts';

/** A larger range takes the whole window anyway. */
const countedKeysMax = 4_096;
/** The log names the busiest client when this many calls wait, but not too often. */
const crowdedCalls = 200;
const linePeriodMs = 60_000;
const backgroundCalls: ReadonlySet<MethodName> = new Set(['range', 'put', 'txn', 'memberList']);
const fleetReads: ReadonlySet<MethodName> = new Set(['range', 'txn', 'roleGet', 'userGet']);

export interface AdmittedOptions {
  readonly admission: Admission;
  readonly shares: ClientShares;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly tick: BackgroundTick;
  readonly clock: Clock;
  readonly log: Logger;
}

export function admittedService(service: Service, options: AdmittedOptions): Service {
  const { admission, clock, log, shares, tick } = options;
  const sizes = sizesOf(options);
  const beat = new ReadBeat(clock, () => options.lessor.size);
  let nextLineMs = 0;
  const complain = (): void => {
    if (clock.monotonicMs() < nextLineMs) return;
    nextLineMs = clock.monotonicMs() + linePeriodMs;
    const { client, peer } = shares.busiest() ?? {};
    log.warn('clients write more than the cluster can take: they take turns', { busiest: client, peer });
  };
  return decorated(service, {
    stream: (open) => open,
    unary: (handler, name) => {
      const costOf = writeCostOf(name, sizes);
      const admit = (request: unknown, call: Call): MaybePromise<unknown> => {
        const cost = costOf?.(request as never);
        shares.charge(call, cost ?? baseCost);
        if (cost === undefined) return handler(request, call);
        if (admission.waiting >= crowdedCalls) complain();
        const handle = (): MaybePromise<unknown> => handler(request, call);
        if (!isBackground(call)) return admission.run(call, cost, handle);
        if (admission.waiting > 0 || tick.isBehind) throw apiError('tooManyRequests');
        return tick.write(() => admission.run(call, cost, handle));
      };
      if (!backgroundCalls.has(name) && !fleetReads.has(name)) return admit;
      return (request, call) => {
        const isTicked = backgroundCalls.has(name) && isBackground(call);
        const ticked = isTicked ? tick.next() : isFleetRead(name, request, call) ? beat.next() : undefined;
        return ticked === undefined ? admit(request, call) : ticked.then(() => admit(request, call));
      };
    },
  });
}

function sizesOf({ lessor, store }: AdmittedOptions): Sizes {
  return {
    keysIn: ({ key, rangeEnd }) => Math.min(countedKeysMax, store.keys.count(keyRange(key, rangeEnd))),
    keysOfLease: (id) => lessor.lookup(id)?.keys.size ?? 0,
  };
}
