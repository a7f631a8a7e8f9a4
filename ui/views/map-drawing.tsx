// The drawing of the map: links at the places that the layout gives them, above an image of the
// arrows. It is laid out again only when nodes or arrows come or go, and not while it is pointed at.

import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Drawing } from '../../dashboard/usage-messages.ts';
import type { layOut, MapLayout } from '../model/map-layout.ts';
import { shapeKey, sizeOf } from '../model/map-nodes.ts';
import { MapLink } from './map-node.tsx';

const library = signal<{ readonly layOut: typeof layOut } | 'failed' | undefined>(undefined);

export function loadLayout(): void {
  import('../model/map-layout.ts').then(
    (loaded) => (library.value = loaded),
    () => (library.value = 'failed'),
  );
}

interface MapDrawingProps {
  readonly drawing: Drawing;
  /** The id of the chosen node. Each choice needs a new component. */
  readonly focus: string;
  /** Of its first link; see `MapLink`. */
  readonly firstIndex: number;
  /** Called once, when its nodes are on the page. */
  readonly onDrawn: () => void;
}

export function MapDrawing({ drawing: latest, firstIndex, focus, onDrawn }: MapDrawingProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const [roomWidth, setRoomWidth] = useState(0);
  useLayoutEffect(() => setRoomWidth(frame.current!.clientWidth), []);
  const [active, setActive] = useState('');
  const shown = useRef(latest);
  const isHeld = frame.current?.matches(':hover, :has(:focus-visible)') === true;
  if (!isHeld || shapeKey(latest) === shapeKey(shown.current)) shown.current = latest;
  const { edges, nodes } = shown.current;
  const loaded = library.value;
  const layout = useMemo((): MapLayout | undefined => {
    if (typeof loaded !== 'object' || roomWidth === 0) return undefined;
    return loaded.layOut({ nodes: nodes.map((node) => ({ id: node.id, ...sizeOf(node) })), edges, roomWidth });
  }, [loaded, roomWidth, shapeKey(shown.current)]);
  useEffect(() => {
    if (layout === undefined) return;
    const box = layout.boxes.find(({ id }) => id === focus);
    if (box !== undefined) frame.current!.scrollLeft = box.left + (box.width - roomWidth) / 2;
    onDrawn();
  }, [layout === undefined]);
  const byId = new Map(nodes.map((node) => [node.id, node]));
  return (
    <div ref={frame} class="map-frame">
      {loaded === 'failed' ? (
        <p class="note wrong">The layout of the map could not be loaded. Reload the page.</p>
      ) : null}
      {layout === undefined ? null : (
        <div class="map-drawing" style={{ width: `${layout.width}px`, height: `${layout.height}px` }}>
          <svg aria-hidden="true" width={layout.width} height={layout.height}>
            {edges.map(({ from, isInUse, kind, to }, index) => (
              <g
                key={`${from} ${to}`}
                class={`edge ${kind} ${isInUse ? '' : 'idle'} ${from === active || to === active ? 'active' : ''}`}
              >
                <path d={layout.arrows[index]!.line} />
                {kind === 'runs' ? null : <path class="head" d={layout.arrows[index]!.head} />}
              </g>
            ))}
          </svg>
          <ul aria-label="Nodes of the map">
            {layout.boxes.map(({ height, id, left, top, width }, index) => (
              <li
                key={id}
                style={{ left: `${left}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` }}
                onPointerEnter={() => setActive(id)}
                onPointerLeave={() => setActive('')}
                onFocusIn={({ currentTarget }) => setActive(currentTarget.matches(':has(:focus-visible)') ? id : '')}
                onFocusOut={() => setActive('')}
              >
                <MapLink node={byId.get(id)!} index={firstIndex + index} />
              </li>
            ))}
          </ul>
        </div>
      )}
    </div>
  );
}

const legend = [
  ['calls', 'the service uses it'],
  ['asks', 'something on these hosts uses it'],
  ['runs', 'runs on these hosts'],
  ['calls idle', 'not in use now'],
] as const;

export function Legend(): JSX.Element {
  return (
    <ul class="legend" aria-label="Legend">
      {legend.map(([kind, text]) => (
        <li key={kind}>
          <svg aria-hidden="true" width="30" height="8" class={`edge ${kind}`}>
            <path d="M0 4H28" />
            {kind === 'runs' ? null : <path class="head" d="M30 4l-7-3.5v7z" />}
          </svg>
          {text}
        </li>
      ))}
    </ul>
  );
}
