// Starts and stops the checks of one row, and finds checks by the ids that Consul's clients use.

import type { HostPort } from '../../common/config/host-port.ts';
import type { Logger } from '../../common/log.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import { atHome, type CheckHome } from '../checks/check-home.ts';
import type { CheckMemory } from '../checks/check-memory.ts';
import type { CheckState } from '../checks/check-runner.ts';
import { type CheckDependencies, type RunningCheck, startCheck } from '../checks/running-check.ts';
import { isPortCheck } from '../definitions/port-check.ts';
import type { LocalService } from './local-service.ts';
import { nodeSubject } from './maintenance.ts';

export interface RunningChecksOptions extends CheckDependencies {
  readonly log: Logger;
  /** Why an intention keeps this check from an address. */
  readonly refusalOfCheck?: (check: { rowId: string; id: string }, place: HostPort) => string | undefined;
  /** Returns what an earlier run of the agent knew about a check that is starting. */
  readonly recall?: (serviceId: string, check: CheckDefinition) => CheckMemory | undefined;
  /** What the checks remember should be saved again. May be called many times in a row. */
  readonly onMemory?: () => void;
}

/** A running check and the service to which it belongs; none for a check of the node. */
export interface LocalCheck {
  readonly check: RunningCheck;
  readonly service: LocalService | undefined;
}

/** The first probe decides, and the first publication waits for that. */
const unconfirmed: CheckMemory = { status: 'passing', summary: '', output: '', streak: 0, isInDoubt: true };

export class RunningChecks {
  readonly #options: RunningChecksOptions;
  readonly #onChange: (rowId: string) => void;
  /** Services may share an id. */
  readonly #byId = new Map<string, Map<RunningCheck, LocalCheck>>();

  constructor(options: RunningChecksOptions, onChange: (rowId: string) => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  /** The latest is the last. */
  withId(id: string): readonly LocalCheck[] {
    return [...(this.#byId.get(id)?.values() ?? [])];
  }

  all(): readonly RunningCheck[] {
    return [...this.#byId.values()].flatMap((sharing) => [...sharing.keys()]);
  }

  /**
   * Starts the checks of a service or the node, except those that `before` already runs unchanged,
   * and stops the rest of those. An edited check continues from its previous state, so editing an
   * interval does not remove a healthy service from the answers. The same applies after a restart.
   * `wasPassing`: the last agent had the service in the answers, perhaps without its port check.
   */
  replace(
    before: { readonly service: LocalService | undefined; readonly checks: readonly RunningCheck[] },
    after: { readonly service: LocalService | undefined; readonly checks: readonly CheckDefinition[] },
    home: CheckHome,
    wasPassing = false,
  ): readonly RunningCheck[] {
    const { service } = after;
    for (const check of before.checks) {
      const id = idOf({ check, service: before.service });
      if (this.#byId.get(id)?.delete(check) && this.#byId.get(id)?.size === 0) this.#byId.delete(id);
    }
    const running = new Map(before.checks.map((check) => [check.definition.id, check]));
    const checks = after.checks.flatMap((wanted) => {
      const definition = atHome(wanted, home);
      if (definition === undefined) return [];
      const older = running.get(definition.id);
      const isSame = older !== undefined && JSON.stringify(older.definition) === JSON.stringify(definition);
      if (isSame) running.delete(definition.id);
      const first = wasPassing && isPortCheck(definition) ? unconfirmed : undefined;
      const check = isSame ? older : this.#start(service?.definition.id ?? nodeSubject, definition, older, first);
      const id = idOf({ check, service });
      this.#byId.set(id, (this.#byId.get(id) ?? new Map()).set(check, { check, service }));
      return check;
    });
    for (const check of running.values()) check.stop();
    return checks;
  }

  #start(
    rowId: string,
    definition: CheckDefinition,
    older: RunningCheck | undefined,
    first?: CheckMemory,
  ): RunningCheck {
    const { log, onMemory, recall, refusalOfCheck } = this.#options;
    const { tag } = definition;
    const known = older === undefined ? (recall?.(rowId, definition) ?? first) : afterEdit(older, definition);
    // A tag needs a result of this run for this target: the primary may have changed since any other.
    const past = tag === undefined || hasSameSubject(definition, older?.definition) ? known : undefined;
    const onChange = (state: CheckState, before: CheckState): void => {
      if (state.status !== before.status) {
        const fields = { service: rowId || 'the node', check: definition.id, output: state.summary };
        const level = state.status === 'passing' || tag !== undefined ? 'info' : 'warn';
        log[level](`check ${before.status} -> ${state.status}`, { ...fields, ...(tag && { tag }) });
      }
      this.#onChange(rowId);
    };
    const refusalAt = (place: HostPort): string | undefined => refusalOfCheck?.({ rowId, id: definition.id }, place);
    return startCheck(
      definition,
      past,
      { ...this.#options, refusalAt },
      { onChange, ...(onMemory === undefined ? {} : { onMemory }) },
    );
  }
}

function idOf({ check, service }: LocalCheck): string {
  return service === undefined ? check.definition.id : agentCheckId(service, check);
}

function hasSameSubject(check: CheckDefinition, other: CheckDefinition | undefined): boolean {
  return check.tag === other?.tag && JSON.stringify(check.target) === JSON.stringify(other?.target);
}

/** A process that registers again with other settings starts a new TTL. The old cause of a failure says nothing of a new target. */
function afterEdit(older: RunningCheck, definition: CheckDefinition): CheckMemory {
  const { silence: _, ...memory } = older.memory;
  const isProbed = definition.target.kind !== 'ttl';
  const isOutdated = isProbed && memory.status === 'critical' && !hasSameSubject(definition, older.definition);
  return isOutdated ? { ...memory, summary: '', output: '' } : memory;
}

/**
 * The id of a check, unique in the agent. In Consul's formats, clients choose it; in our own, the
 * id is unique only in its service.
 */
export function agentCheckId(service: LocalService, check: RunningCheck): string {
  const { id } = check.definition;
  return service.definition.hasAgentWideCheckIds ? id : `service:${service.definition.id}:${id}`;
}
