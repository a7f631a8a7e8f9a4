// Finds services that have been critical for so long that they should be removed
// (`deregister_critical_after`). The time is counted in small steps while the agent runs, never
// computed from a clock: neither a clock that jumps nor an agent that was paused removes a service.
// It goes on after a restart of the agent, or one that restarts every night would keep dead
// services.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { RunningCheck } from '../checks/running-check.ts';
import type { LocalService } from './local-service.ts';

const stepMs = 10_000;
/**
 * For how long a check must have been critical in this run of the agent, or since it was edited.
 * Its process may have been restarted, too.
 */
const seenMsMin = 60_000;

export interface CriticalServicesOptions {
  readonly clock: Clock;
  readonly services: () => readonly LocalService[];
  /** Called once for each service whose check has been critical for too long. */
  readonly onExpired: (service: LocalService, check: RunningCheck) => void;
}

interface CriticalSpell {
  /** Differs if the check has recovered between two steps. */
  readonly since: number;
  /** How much of it this run of the agent has seen. */
  readonly seenMs: number;
}

export class CriticalServices {
  readonly #options: CriticalServicesOptions;
  readonly #timer: Timer;
  #spells = new Map<RunningCheck, CriticalSpell>();

  constructor(options: CriticalServicesOptions) {
    this.#options = options;
    this.#timer = options.clock.every(stepMs, () => this.#step());
  }

  close(): void {
    this.#timer.cancel();
  }

  #step(): void {
    const before = this.#spells;
    this.#spells = new Map();
    for (const service of this.#options.services()) {
      for (const check of service.checks) {
        const { deregisterAfterMs } = check.definition;
        if (deregisterAfterMs === undefined) continue;
        if (check.state.status !== 'critical' || check.isStarting) {
          check.criticalMs = 0;
          continue;
        }
        const earlier = before.get(check);
        const isSame = earlier?.since === check.since;
        if (isSame) check.criticalMs += stepMs;
        else if (earlier !== undefined) check.criticalMs = 0;
        const seenMs = isSame ? earlier.seenMs + stepMs : 0;
        this.#spells.set(check, { since: check.since, seenMs });
        if (check.criticalMs < deregisterAfterMs || seenMs < seenMsMin) continue;
        this.#options.onExpired(service, check);
        break;
      }
    }
  }
}
