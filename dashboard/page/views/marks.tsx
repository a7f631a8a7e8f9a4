// Instances as marks, and a single state as a shape with its word.

import type { ServiceRow } from '../../../registry/overview/rows.ts';
import {
  countMarks,
  type Mark,
  markLetters,
  markSeverity,
  marksMax,
  marksOf,
  markWord,
  shapeOf,
} from '../model/mark-shapes.ts';

type MarkedRow = Pick<ServiceRow, 'states' | 'total' | 'errors'>;

/** `3 passing, 1 critical`, for those who cannot see the marks. */
function summary(row: MarkedRow): string {
  return [...countMarks(markLetters(row))]
    .map(([state, count]) => `${count} ${state === 'errors' ? 'with errors' : markWord(state)}`)
    .join(', ');
}

export function InstanceMarks({ row }: { readonly row: MarkedRow }) {
  if (row.states.length > marksMax) return <StateCounts row={row} />;
  const { width, height, paths } = marksOf(markLetters(row));
  return (
    <svg
      class="marks"
      role="img"
      aria-label={summary(row)}
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
    >
      {paths.map(({ state, path }) => (
        <path key={state} class={`mark ${state}`} d={path} />
      ))}
    </svg>
  );
}

/** Too many instances for single marks: a mark and a number for each state, worst first. */
function StateCounts({ row }: { readonly row: MarkedRow }) {
  const counts = [...countMarks(markLetters(row))].sort(([a], [b]) => markSeverity(b) - markSeverity(a));
  const more = row.total - row.states.length;
  return (
    <span class="counts" role="img" aria-label={summary(row)}>
      {counts.map(([state, count]) => (
        <StateWord key={state} state={state} word={String(count)} />
      ))}
      {more === 0 ? null : `+${more}`}
    </span>
  );
}

export function StateWord({ state, word = markWord(state) }: { readonly state: Mark; readonly word?: string }) {
  return (
    <span class={`state ${state}`}>
      <svg aria-hidden="true" width="8" height="8" viewBox="0 0 8 8">
        <path class={`mark ${state}`} d={shapeOf(state)} />
      </svg>
      {word}
    </span>
  );
}
