// Instances as marks, and a single state as a shape with its word.

import { countStates } from '../../dashboard/condition.ts';
import { type InstanceState, severityOf } from '../../dashboard/instance-state.ts';
import type { ServiceRow } from '../../dashboard/messages.ts';
import { marksMax, marksOf, shapeOf } from '../model/mark-shapes.ts';

/** `3 passing, 1 critical`, for those who cannot see the marks. */
function summary(row: Pick<ServiceRow, 'states'>): string {
  return [...countStates(row.states)].map(([state, count]) => `${count} ${state}`).join(', ');
}

export function InstanceMarks({ row }: { readonly row: Pick<ServiceRow, 'states' | 'total'> }) {
  if (row.states.length > marksMax) return <StateCounts row={row} />;
  const { width, height, paths } = marksOf(row.states);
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
function StateCounts({ row }: { readonly row: Pick<ServiceRow, 'states' | 'total'> }) {
  const counts = [...countStates(row.states)].sort(([a], [b]) => severityOf(b) - severityOf(a));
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

export function StateWord({ state, word = state }: { readonly state: InstanceState; readonly word?: string }) {
  return (
    <span class={`state ${state}`}>
      <svg aria-hidden="true" width="8" height="8" viewBox="0 0 8 8">
        <path class={`mark ${state}`} d={shapeOf(state)} />
      </svg>
      {word}
    </span>
  );
}
