// The marks of the instances of a service, as SVG paths: one path for each state, because a page
// may show thousands of marks. Each state has a shape of its own, so that nobody needs to see
// colors.

import { instanceStates, stateOfLetter } from '../../../registry/overview/instance-state.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';

/** From best to worst. `errors`: the instance is available, but fails for proxies. */
const allMarks = [...instanceStates, 'errors'] as const;
export type Mark = (typeof allMarks)[number];

export const errorsLetter = 'e';

export function markOfLetter(letter: string): Mark {
  return letter === errorsLetter ? 'errors' : stateOfLetter(letter);
}

/** Larger is worse. */
export function markSeverity(mark: Mark): number {
  return allMarks.indexOf(mark);
}

/** One letter for each instance: that of its state, or `errorsLetter`. */
export function markLetters({ states, errors }: Pick<ServiceRow, 'states' | 'errors'>): string {
  if (errors === undefined) return states;
  const letters = [...states];
  for (const { index } of errors) letters[index] = errorsLetter;
  return letters.join('');
}

export function countMarks(letters: string): ReadonlyMap<Mark, number> {
  const counts = new Map<Mark, number>();
  for (const mark of Array.from(letters, markOfLetter)) counts.set(mark, (counts.get(mark) ?? 0) + 1);
  return counts;
}

export interface MarkPath {
  readonly state: Mark;
  readonly path: string;
}

export interface Marks {
  readonly width: number;
  readonly height: number;
  readonly paths: readonly MarkPath[];
}

const size = 8;
const step = 11;

/** Drawn in a square of `size`; the style sheet says which are filled and which are lines. */
const shapes: Readonly<Record<Mark, string>> = {
  passing: 'm2 0h4a2 2 0 0 1 2 2v4a2 2 0 0 1-2 2h-4a2 2 0 0 1-2-2v-4a2 2 0 0 1 2-2z',
  hidden: 'm2.5 2.5h3v3h-3z',
  unchecked: 'm4 .9l3.1 3.1l-3.1 3.1l-3.1-3.1z',
  draining: 'm1.75.75h4.5a1 1 0 0 1 1 1v4.5a1 1 0 0 1-1 1h-4.5a1 1 0 0 1-1-1v-4.5a1 1 0 0 1 1-1z',
  maintenance: 'm1.75.75h4.5a1 1 0 0 1 1 1v4.5a1 1 0 0 1-1 1h-4.5a1 1 0 0 1-1-1v-4.5a1 1 0 0 1 1-1zm.75 3.25h3',
  held: 'm.75 4a3.25 3.25 0 1 0 6.5 0a3.25 3.25 0 1 0-6.5 0m3.2 0h.1',
  warning: 'm4 .4l4 7.2h-8z',
  critical: 'm1 1l6 6m0-6l-6 6',
  gone: 'm0 4h2m1 0h2m1 0h2',
  errors: 'm6.2-1.5l-6.2 6.5h3.2l-1.4 4.5l6.2-6.5h-3.2z',
};

/** How many lines of marks; more marks than the last number are drawn as a bar. */
const linesFor = [26, 52, 78];
export const marksMax = 78;

export function marksOf(states: string): Marks {
  const lines = linesFor.findIndex((max) => states.length <= max) + 1 || linesFor.length;
  const columns = Math.ceil(Math.min(states.length, marksMax) / lines);
  const parts = new Map<Mark, string>();
  for (let index = 0; index < Math.min(states.length, marksMax); index++) {
    const state = markOfLetter(states[index]!);
    const x = (index % columns) * step;
    const y = Math.floor(index / columns) * step;
    parts.set(state, `${parts.get(state) ?? ''}M${x} ${y}${shapes[state]}`);
  }
  return {
    width: Math.max(0, columns * step - (step - size)),
    height: lines * step - (step - size),
    paths: allMarks.flatMap((state) => {
      const path = parts.get(state);
      return path === undefined ? [] : [{ state, path }];
    }),
  };
}

export function shapeOf(state: Mark): string {
  return `M0 0${shapes[state]}`;
}

/** The manual's word for a state. */
export function markWord(mark: Mark): string {
  return mark === 'gone' ? 'expired' : mark;
}
