import type { ServiceRow } from '../../registry/overview/rows.ts';
import { stripHeight, stripParts, stripText, stripWidth } from '../model/strip.ts';

export function Strip({ row, nowMs }: { readonly row: ServiceRow; readonly nowMs: number }) {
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
