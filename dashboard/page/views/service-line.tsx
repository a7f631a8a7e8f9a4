// One service in the list. It is drawn again only if something in it has changed: the list gets up
// to four updates a second.

import { useMemo } from 'preact/hooks';
import { absenceNote } from '../../../registry/overview/condition.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { linkTo } from '../browser/address.ts';
import { conditionWords, rowCondition } from '../model/row-condition.ts';
import { line } from '../model/shown-text.ts';
import { stripHeight, stripParts, stripText, stripWidth } from '../model/strip.ts';
import { briefText } from '../model/time-text.ts';
import { InstanceMarks, StateWord } from './marks.tsx';

interface ServiceLineProps {
  readonly index: number;
  /** Pixels from the start of the list. */
  readonly top: number;
  readonly label: string;
  /** Undefined if the service was removed while the list was held. */
  readonly row: ServiceRow | undefined;
  readonly isSelected: boolean;
  /** The time to show, in whole minutes; undefined without the last hour. */
  readonly minuteMs: number | undefined;
}

export function ServiceLine({ index, top, label, row, isSelected, minuteMs }: ServiceLineProps) {
  const cells = useMemo(() => (row === undefined ? null : cellsOf(row, minuteMs)), [row, minuteMs]);
  const place = { 'aria-rowindex': index + 2, style: { top: `${top}px` } };
  if (row === undefined) {
    return (
      <tr {...place} class="row removed">
        <td>
          {line(label)} {minuteMs === undefined ? 'was not registered then' : 'is no longer registered'}
        </td>
      </tr>
    );
  }
  const target = linkTo({ view: 'services', item: isSelected ? '' : label });
  return (
    <tr {...place} class={isSelected ? 'row selected' : 'row'}>
      <th scope="row" class="name">
        <a href={target} aria-current={isSelected} data-row={index}>
          <bdi>{line(row.name)}</bdi>
        </a>
      </th>
      {cells}
    </tr>
  );
}

function cellsOf(row: ServiceRow, minuteMs: number | undefined) {
  const condition = rowCondition(row);
  const [state, word] = conditionWords[condition];
  const note = condition === 'ok' || condition === 'flapping' ? absenceNote(row.states) : '';
  return (
    <>
      <td class="condition">
        <StateWord state={state} word={word} />
        {note === '' ? null : <small>{note}</small>}
      </td>
      <td class="number answered">
        {row.answered}
        <i>/{row.total}</i>
      </td>
      <td class="instances">
        {row.total === 0 && row.vacantSince !== undefined ? (
          <small>none, but it has callers</small>
        ) : (
          <InstanceMarks row={row} />
        )}
      </td>
      <td class="hour">{minuteMs === undefined ? null : <Strip row={row} nowMs={minuteMs} />}</td>
      <td class="number changed">
        {row.changed === undefined || minuteMs === undefined ? '' : briefText(row.changed, minuteMs)}
      </td>
      <td class="tags">
        {row.tags.map((tag) => (
          <bdi key={tag}>{line(tag)}</bdi>
        ))}
      </td>
    </>
  );
}

function Strip({ row, nowMs }: { readonly row: ServiceRow; readonly nowMs: number }) {
  const box = `0 0 ${stripWidth} ${stripHeight}`;
  return (
    <svg
      class="strip"
      role="img"
      aria-label={stripText(row, nowMs)}
      width={stripWidth}
      height={stripHeight}
      viewBox={box}
    >
      {stripParts(row, nowMs).map(({ condition, x, width, height }, index) => (
        <rect key={index} class={condition} x={x} y={stripHeight - height} width={width} height={height} />
      ))}
    </svg>
  );
}
