// The drawing of the map: links at the places that the layout gives them, above an image of the
// arrows. It is laid out again only when nodes or arrows come or go, and not while it is pointed at.

import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Admission, Drawing } from '../../usage/usage-messages.ts';
import { useHeld } from '../browser/held.ts';
import { services } from '../browser/state.ts';
import type { layOut, MapLayout } from '../model/map-layout.ts';
import { admissionWords, shapeKey, sizeOf, worstOf } from '../model/map-nodes.ts';
import { MapLink } from './map-node.tsx';

/** A drawing that is too wide shrinks this far, and is scrolled beyond that. */
const zoomMin = 0.6;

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
  const held = useHeld(frame, latest);
  const shape = shapeKey(held);
  const isBehind = shape !== shapeKey(latest);
  const { edges, nodes } = isBehind ? held : latest;
  const loaded = library.value;
  const layout = useMemo((): MapLayout | undefined => {
    if (typeof loaded !== 'object' || roomWidth === 0) return undefined;
    return loaded.layOut({ nodes: nodes.map((node) => ({ id: node.id, ...sizeOf(node) })), edges, roomWidth });
  }, [loaded, roomWidth, shape]);
  const fit = Math.min(1, (roomWidth - 1) / (layout?.width ?? 1));
  const zoom = Math.max(zoomMin, fit);
  useEffect(() => {
    if (layout === undefined) return;
    const start = focus || worstOf(nodes, services.peek())?.id;
    const box = layout.boxes.find(({ id }) => id === start);
    if (box !== undefined) frame.current!.scrollLeft = zoom * (box.left + box.width / 2) - roomWidth / 2;
    onDrawn();
  }, [layout === undefined]);
  const byId = new Map(nodes.map((node) => [node.id, node]));
  return (
    <div ref={frame} class="map-frame">
      {loaded === 'failed' ? (
        <p class="note wrong">The layout of the map could not be loaded. Reload the page.</p>
      ) : null}
      {layout === undefined ? null : (
        <div class="map-drawing" style={{ width: `${layout.width}px`, height: `${layout.height}px`, zoom }}>
          <Edges edges={edges} layout={layout} active={active} />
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
      {layout !== undefined && fit < zoomMin ? <p class="note">Scroll sideways to see all of it.</p> : null}
      {isBehind ? <p class="note">Use has changed. The drawing follows when you leave it.</p> : null}
    </div>
  );
}

interface EdgesProps {
  readonly edges: Drawing['edges'];
  readonly layout: MapLayout;
  /** The id of the node whose edges stand out. */
  readonly active: string;
}

function Edges({ active, edges, layout }: EdgesProps) {
  // The wide ties must not cover arrows.
  const tiesFirst = edges
    .map((edge, index) => ({ ...edge, ...layout.arrows[index]! }))
    .sort((a, b) => Number(b.kind === 'runs') - Number(a.kind === 'runs'));
  return (
    <svg aria-hidden="true" width={layout.width} height={layout.height}>
      {tiesFirst.map(({ admission, from, head, isInUse, kind, line, to }, at) => (
        <g
          key={`${from} ${to}`}
          class={`edge ${kind} ${admission ?? ''} ${isInUse || admission ? '' : 'idle'} ${[from, to].includes(active) ? 'active' : ''}`}
        >
          <path d={line} />
          {kind === 'runs' ? null : <path class="head" d={head} />}
          {admission === undefined ? null : <Badge admission={admission} line={line} turn={at} />}
        </g>
      ))}
    </svg>
  );
}

/** A tick, a dash, an exclamation mark and a cross, so that no color has to be told from another. */
const badgeSigns: Readonly<Record<Admission, string>> = {
  allowed: 'M-3.5 0l2.5 3l4.5-5.5',
  unused: 'M-3.5 0h7',
  'would-be-refused': 'M0-4v5m0 1.5v1.8',
  refused: 'M-3-3l6 6m0-6l-6 6',
};

/** It lies near the middle of the path `line`, because arrows share their ends. Arrows take turns with five positions. */
function Badge({
  admission,
  line,
  turn = 2,
}: {
  readonly admission: Admission;
  readonly line: string;
  readonly turn?: number;
}) {
  return (
    <g class="sign" style={{ offsetPath: `path("${line}")`, offsetDistance: `${30 + 10 * (turn % 5)}%` }}>
      <circle r="7" />
      <path d={badgeSigns[admission]} />
    </g>
  );
}

const legend = [
  ['calls', 'the service uses it'],
  ['asks', 'something on its hosts uses it'],
  ['runs', 'runs on these hosts'],
  ['calls idle', 'not in use now'],
] as const;

export function Legend({ edges }: Pick<Drawing, 'edges'>): JSX.Element {
  const drawn = new Set(edges.flatMap(({ admission, isInUse, kind }) => [kind, admission, !isInUse && 'calls idle']));
  const admissions = (Object.keys(badgeSigns) as Admission[]).filter((admission) => drawn.has(admission));
  return (
    <ul class="legend" aria-label="Legend">
      {legend
        .filter(([kind]) => drawn.has(kind))
        .map(([kind, text]) => (
          <li key={kind}>
            <svg aria-hidden="true" width="30" height="8" class={`edge ${kind}`}>
              <path d="M0 4H28" />
              {kind === 'runs' ? null : <path class="head" d="M30 4l-7-3.5v7z" />}
            </svg>
            {text}
          </li>
        ))}
      {admissions.map((admission) => (
        <li key={admission}>
          <svg aria-hidden="true" width="36" height="16" class={`edge ${admission}`}>
            <path d="M0 8H36" />
            <Badge admission={admission} line="M0 8H36" />
          </svg>
          {admissionWords[admission]}
        </li>
      ))}
    </ul>
  );
}
