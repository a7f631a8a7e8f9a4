// A list of rows of equal height of which only the visible ones exist, so that ten thousand cost as
// much as forty. The page itself scrolls.

import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Rows above and below the visible ones, for the keyboard and for fast scrolling. */
const margin = 6;

interface VirtualRowsProps {
  readonly count: number;
  readonly rowHeight: number;
  readonly row: (index: number, top: number) => ComponentChildren;
}

export function VirtualRows({ count, rowHeight, row }: VirtualRowsProps) {
  const list = useRef<HTMLTableSectionElement>(null);
  const [{ first, visible }, setRange] = useState({ first: 0, visible: 0 });
  useLayoutEffect(() => {
    const look = (): void => {
      const top = list.current?.getBoundingClientRect().top ?? 0;
      const next = Math.max(0, Math.floor(-top / rowHeight) - margin);
      const end = Math.ceil((innerHeight - top) / rowHeight) + margin;
      setRange((range) =>
        range.first === next && range.visible === end - next ? range : { first: next, visible: end - next },
      );
    };
    look();
    const options = { passive: true } as const;
    addEventListener('scroll', look, options);
    addEventListener('resize', look, options);
    return () => {
      removeEventListener('scroll', look);
      removeEventListener('resize', look);
    };
  }, [rowHeight]);
  const start = Math.min(first, Math.max(0, count - visible));
  const end = Math.min(count, start + visible);
  return (
    <tbody ref={list} class="rows" style={{ height: `${count * rowHeight}px` }}>
      {Array.from({ length: end - start }, (_, offset) => row(start + offset, (start + offset) * rowHeight))}
    </tbody>
  );
}
