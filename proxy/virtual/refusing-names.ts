// Knows the names whose instances the registry offers, but which have all refused a client. Their addresses
// refuse connections too. No client then reaches the instances, so they are probed until one accepts.

import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import type { ProbePort } from '../../registry/keeper/tcp-reach.ts';
import type { Assignment } from '../balance/assignment.ts';
import type { Destination } from '../balance/destination.ts';
import type { Vacancies } from '../balance/vacancies.ts';

/** A server that is back is refused to its clients for one pause at most. */
const pauses = { minMs: 10, maxMs: 250 } as const;
/** The proxy does not see refused clients. After this time, the next one shows that the name is still in use. */
const refusingMsMax = 10 * 60_000;
/** The instances that are probed at once, for all names. */
const probedMax = 256;

export interface RefusingParts {
  readonly vacancies: Vacancies;
  /** A refused probe costs the instance nothing, and only the last probe is not refused. */
  readonly probePort: ProbePort;
  readonly clock: Clock;
  readonly random: Random;
}

export class RefusingNames {
  readonly #parts: RefusingParts;
  #probed = 0;

  constructor(parts: RefusingParts) {
    this.#parts = parts;
  }

  /** Undefined unless these are all instances of the name, at all their ports. Otherwise resolves when that ends. */
  whileRefusing(name: Destination, refusers: readonly Assignment[], signal: AbortSignal): Promise<void> | undefined {
    const instances = refusers.map(({ instance }) => instance);
    const hasOthers = (): boolean => !this.#parts.vacancies.leadsOnlyTo(name, instances);
    if (refusers.length === 0 || this.#probed + refusers.length > probedMax || hasOthers()) return undefined;
    this.#probed += refusers.length;
    return this.#probe(refusers, hasOthers, signal).finally(() => {
      this.#probed -= refusers.length;
    });
  }

  async #probe(refusers: readonly Assignment[], hasOthers: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock, probePort, random, vacancies } = this.#parts;
    const endMs = clock.monotonicMs() + refusingMsMax;
    for (let round = 0; clock.monotonicMs() < endMs; round++) {
      const timeoutMs = backoffMs(round, { ...pauses, random });
      if (
        (await waitUntil(clock, { isMet: hasOthers, changes: vacancies.onChange, timeoutMs, signal })) ||
        signal.aborted
      )
        return;
      const results = await Promise.all(refusers.map(({ host, port }) => probePort(host, port)));
      if (results.some((result) => result !== 'dead')) return;
      for (const refuser of refusers) refuser.stillRefuses();
    }
  }
}
