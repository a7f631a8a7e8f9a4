// The condition of a service in one word, from the states of its instances. It decides the order of
// the overview, and nothing is called "ok" that is not. Server and page use it.

import { type InstanceState, stateOfLetter } from './instance-state.ts';

/**
 * From worst to best. `down`: no instance is answered, and nobody wanted that. `errors`: an
 * available instance fails for proxies, so clients notice it. `flapping`: it has failed and
 * recovered several times in the last minutes, so its present state says little.
 * `missing`: some instances expired, and the others are well. `paused`: all are kept out on
 * purpose; if only some are, it is `ok`. `unchecked`: an instance has no result of its checks yet. `absent`: it has no instances.
 */
export const conditions = [
  'down',
  'errors',
  'failing',
  'flapping',
  'warning',
  'missing',
  'held',
  'paused',
  'unchecked',
  'ok',
  'absent',
] as const;
export type Condition = (typeof conditions)[number];

export function countStates(letters: string): ReadonlyMap<InstanceState, number> {
  const counts = new Map<InstanceState, number>();
  for (const letter of letters) {
    const state = stateOfLetter(letter);
    counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  return counts;
}

/** `letters`: one for each instance (`letterOf`). `answered` may include some with a warning. */
export function conditionOf(letters: string, answered = 0): Condition {
  const has = (letter: string): boolean => letters.includes(letter);
  if (letters === '') return 'absent';
  const isBroken = has('c') || has('g') || has('w');
  if (isBroken && answered === 0 && !has('p') && !has('h')) return 'down';
  if (has('c')) return 'failing';
  if (has('w')) return 'warning';
  if (has('g')) return 'missing';
  if (has('h')) return 'held';
  if (has('u')) return 'unchecked';
  return has('p') || answered > 0 ? 'ok' : 'paused';
}

/** Of a `ServiceRow`. */
interface RowFacts {
  readonly states: string;
  readonly answered: number;
  readonly errors?: unknown;
  readonly flapsSince?: number;
  readonly vacantSince?: number;
}

/** Also counts what the states of the instances do not show: callers, the errors of proxies, and flapping. */
export function conditionOfRow({ answered, errors, flapsSince, states, vacantSince }: RowFacts): Condition {
  if (vacantSince !== undefined) return 'down';
  if (errors !== undefined) return 'errors';
  const condition = conditionOf(states, answered);
  if (flapsSince !== undefined && (condition === 'failing' || condition === 'ok')) return 'flapping';
  return answered === 0 && condition !== 'paused' && condition !== 'absent' ? 'down' : condition;
}

export function conditionRank(condition: Condition): number {
  return conditions.indexOf(condition);
}

/** `1 draining`, `2 in maintenance`, `3 kept out`: the instances out of the answers on purpose. */
export function deliberateNote(letters: string): string {
  const counts = countStates(letters);
  const [draining, maintenance] = [counts.get('draining') ?? 0, counts.get('maintenance') ?? 0];
  if (draining > 0 && maintenance > 0) return `${draining + maintenance} kept out`;
  if (draining > 0) return `${draining} draining`;
  return maintenance > 0 ? `${maintenance} in maintenance` : '';
}

/** Why a service that is well does not answer with all its instances; empty if it does. */
export function absenceNote(letters: string): string {
  const counts = countStates(letters);
  const state = (['unchecked', 'hidden'] as const).find((each) => counts.has(each));
  return deliberateNote(letters) || (state === undefined ? '' : `${counts.get(state)} ${state}`);
}
