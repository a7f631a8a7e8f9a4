// One running check of a service, of any kind: its definition, its state, and how to stop it.

import type { CheckDefinition } from './check-definition.ts';
import type { CheckMemory } from './check-memory.ts';
import { CheckRunner, type CheckState } from './check-runner.ts';
import { type ProbeDependencies, type ProbeFor, startsProgram, whyNotRun } from './create-probe.ts';
import { probeResult } from './probe.ts';
import type { ProbeGate } from './probe-gate.ts';
import { TtlCheck } from './ttl-check.ts';

export interface RunningCheck {
  readonly definition: CheckDefinition;
  readonly state: CheckState;
  /** Wall-clock ms at which the check got its present status. */
  readonly since: number;
  /**
   * Whether there is a first result. Always true for TTL checks, because their first report may
   * take any time.
   */
  readonly hasRun: boolean;
  /** The process may still be starting, so that failures do not count yet. */
  readonly isStarting: boolean;
  /**
   * For how long it has been critical without a break while an agent ran; critical-services.ts
   * counts.
   */
  criticalMs: number;
  /** For a later run of the same check. */
  readonly memory: CheckMemory;
  /** Only for TTL checks. */
  readonly report: TtlCheck['report'] | undefined;
  stop(): void;
}

export interface CheckDependencies extends ProbeDependencies {
  readonly gate: ProbeGate;
  /** Limits the checks that start a program; default: `gate`. */
  readonly programGate?: ProbeGate;
  /** A probe could not run, because this host has nothing left for it. */
  readonly onUndecided?: (reason: string) => void;
  readonly probeFor: ProbeFor;
}

export interface CheckEvents {
  readonly onChange: (state: CheckState, before: CheckState) => void;
  /** The result of `memory` should be saved again. */
  readonly onMemory?: () => void;
}

/** `past`: the state from an earlier run. */
export function startCheck(
  definition: CheckDefinition,
  past: CheckMemory | undefined,
  dependencies: CheckDependencies,
  events: CheckEvents,
): RunningCheck {
  const obstacle = whyNotRun(definition.target, dependencies);
  if (obstacle === undefined) return new StartedCheck(definition, past, dependencies, events);
  // Neither its initial status nor an earlier result counts, because no later one could correct it.
  const known = past?.status === 'critical' ? past : { streak: 0 };
  return new StartedCheck(definition, { ...known, ...probeResult('critical', obstacle) }, dependencies, events);
}

class StartedCheck implements RunningCheck {
  readonly definition: CheckDefinition;
  readonly report: TtlCheck['report'] | undefined;
  criticalMs: number;
  readonly #check: TtlCheck | CheckRunner;
  #since: number;
  #changes: number;

  constructor(
    definition: CheckDefinition,
    past: CheckMemory | undefined,
    dependencies: CheckDependencies,
    events: CheckEvents,
  ) {
    const { schedule, target } = definition;
    const { clock, probeFor, random } = dependencies;
    this.definition = definition;
    this.#since = past?.since ?? clock.wallMs();
    this.#changes = past?.changes ?? 0;
    this.criticalMs = past?.criticalMs ?? 0;
    const onChange = (state: CheckState, before: CheckState): void => {
      if (state.status !== before.status) {
        this.#since = clock.wallMs();
        this.#changes++;
      }
      events.onChange(state, before);
    };
    if (target.kind === 'ttl') {
      const { initialStatus } = schedule;
      const check = new TtlCheck({ ttlMs: target.ttlMs, initialStatus, past, clock, ...events, onChange });
      this.#check = check;
      this.report = (status, note) => check.report(status, note);
      return;
    }
    const gate = (startsProgram(target) ? dependencies.programGate : undefined) ?? dependencies.gate;
    this.#check = new CheckRunner({
      schedule,
      past,
      probe: probeFor(target, dependencies),
      gate,
      clock,
      random,
      onUndecided: dependencies.onUndecided,
      ...events,
      onChange,
    });
  }

  get state(): CheckState {
    return this.#check.state;
  }

  get since(): number {
    return this.#since;
  }

  get hasRun(): boolean {
    return this.#check instanceof TtlCheck || this.#check.hasRun;
  }

  get isStarting(): boolean {
    return this.#check instanceof CheckRunner && this.#check.isStarting;
  }

  get memory(): CheckMemory {
    const { criticalMs } = this;
    const own = { since: this.#since, changes: this.#changes };
    return { ...this.#check.memory, ...own, ...(criticalMs === 0 ? {} : { criticalMs }) };
  }

  stop(): void {
    this.#check.stop();
  }
}
