// Collects what the guard tells its host about traffic: the packets that the kernel has denied, the open connections
// that the plan denies, and the unguarded ports to which NAT leads. It also ends those connections.

import { assert } from '../../../common/runtime/assert.ts';
import type { TaskEnvironment } from '../../../common/runtime/tasks/task.ts';
import type { DeniedPacket, FirewallRule, GuardStatus, Plan } from '../plan.ts';
import { type Leads, readDeniedPackets, readLeads } from './kernel-table.ts';
import { closeDenied } from './open-connections.ts';

const denialsMax = 20_000;

export class Denials {
  readonly #environment: TaskEnvironment;
  /** What the last search of the connections could not do. */
  #search: Pick<GuardStatus, 'limitation'> & { readonly unclosed: readonly number[] } = { unclosed: [] };
  /** The denied connections that searches have found since the last `report`, the newest first. */
  #unreported: DeniedPacket[] = [];
  /** The ports to which NAT leads. Undefined makes `read` ask the kernel again. */
  #natTargets: Leads | undefined;
  /** When the kernel's denied packets were last read, on the monotonic clock. */
  #readMs = Number.NEGATIVE_INFINITY;

  constructor(environment: TaskEnvironment) {
    this.#environment = environment;
  }

  /** Whether a denied connection is still open. */
  get hasUnclosed(): boolean {
    return this.#search.unclosed.length > 0;
  }

  /** What the kernel has recorded for these rules since the last call, or with `isWhole` all of it. */
  async read(rules: readonly FirewallRule[], isWhole: boolean): Promise<Pick<GuardStatus, 'knocks' | 'leads'>> {
    const nowMs = this.#environment.clock.monotonicMs();
    const withinMs = isWhole ? Number.POSITIVE_INFINITY : nowMs - this.#readMs + 1_000;
    const packets = rules.length > 0 ? await readDeniedPackets(rules, withinMs) : [];
    // A host that confirms an intention asks twice in a row.
    if (withinMs < 2_000 || this.#natTargets === undefined) this.#natTargets = await readLeads(rules, this.#natTargets);
    this.#readMs = nowMs;
    return { knocks: packets, leads: this.#natTargets.all };
  }

  /** Adds the results of the searches to the denied packets. Each denied connection is reported once. */
  report(packets: readonly DeniedPacket[]): Pick<GuardStatus, 'knocks' | 'limitation' | 'unclosed'> {
    return { ...this.#search, knocks: [...packets, ...this.#unreported.splice(0)].slice(0, denialsMax) };
  }

  async closeConnections(plan: Plan): Promise<void> {
    const { log } = this.#environment;
    const { closed, denials, limitation, unclosed } = await closeDenied(plan);
    assert(unclosed.length === 0 || limitation !== undefined, 'a connection stays open only for a reason');
    if (limitation !== undefined && limitation !== this.#search.limitation) log.warn(limitation);
    if (closed > 0) log.warn('closed connections that an intention denies', { connections: closed });
    this.#search = { limitation, unclosed };
    this.#unreported = [...denials, ...this.#unreported].slice(0, denialsMax);
    this.#natTargets = undefined;
  }
}
