// The state of an instance as people see it: its status, and whether somebody wanted that. Server
// and page use it.

import type { Instance } from '../records/instances/instance.ts';
import { hasNoResult, isInMaintenance } from '../records/instances/verdict.ts';

/**
 * From best to worst. `hidden`: it passes, but the split gives it a share of zero. `unchecked`: just registered, and its checks have no result yet. `draining`
 * and `maintenance`: kept out of the answers on purpose. `held`: its agent is silent, but a probe
 * finds it alive. `gone`: its lease expired, and nobody deregistered it.
 */
export const instanceStates = [
  'passing',
  'hidden',
  'unchecked',
  'draining',
  'maintenance',
  'held',
  'gone',
  'warning',
  'critical',
] as const;
export type InstanceState = (typeof instanceStates)[number];

export function stateOf({ status, checks, hold }: Pick<Instance, 'status' | 'checks' | 'hold'>): InstanceState {
  if (hold !== undefined && status === 'passing') return 'held';
  return isInMaintenance({ status, checks }) ? 'maintenance' : status;
}

/** A catalog's entry. The page cannot import that type, because the catalog needs Node.js. */
interface Written {
  readonly instance: Instance;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** Whether it has never been checked. Later, a process may report a failure without any text. */
export function isUnchecked({ instance, createRevision, modRevision }: Written): boolean {
  return createRevision === modRevision && hasNoResult(instance);
}

/** Larger is worse. */
export function severityOf(state: InstanceState): number {
  return instanceStates.indexOf(state);
}

const letters = 'pzudmhgwc';

/** One letter for each state, because the overview has thousands of them: `p`, `u`, `d`, … */
export function letterOf(state: InstanceState): string {
  return letters[severityOf(state)]!;
}

export function stateOfLetter(letter: string): InstanceState {
  return instanceStates[letters.indexOf(letter)] ?? 'gone';
}
