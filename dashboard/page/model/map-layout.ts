// Where the nodes and arrows of the map go. The page loads this file, with the layout library, only
// for the map; it imports nothing else of the page, so that the bundler makes one file of it.

import { type EdgeLabel, Graph, type GraphLabel, layout, type NodeLabel, type Point } from '@dagrejs/dagre';

/** In pixels. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface LayoutQuestion {
  readonly nodes: readonly (Size & { readonly id: string })[];
  readonly edges: readonly {
    readonly from: string;
    readonly to: string;
    readonly kind: string;
    readonly admission?: string | undefined;
  }[];
  /** A wider layout must be scrolled. */
  readonly roomWidth: number;
}

export interface Box extends Size {
  readonly id: string;
  readonly left: number;
  readonly top: number;
}

/** SVG paths. */
export interface Arrow {
  readonly line: string;
  readonly head: string;
}

export interface MapLayout extends Size {
  /** In reading order, callers first. */
  readonly boxes: readonly Box[];
  /** In the order of the edges. */
  readonly arrows: readonly Arrow[];
}

const margin = 6;
const headLength = 7;
const headHalfWidth = 3.5;
/** An arrow against the direction of the layout keeps clear of those along it. */
const backwardsOffset = 12;

interface Style {
  /** The direction of the arrows. */
  readonly axis: keyof Point;
  /** Between two ranks of nodes. */
  readonly gap: number;
}

/** The best comes first. */
const styles: readonly Style[] = [
  { axis: 'x', gap: 84 },
  { axis: 'x', gap: 44 },
  { axis: 'y', gap: 40 },
];

/** Arrows that carry the signs of intentions need more room. */
const withSigns: Style = { axis: 'x', gap: 200 };

/** In the first style that fits the room, or else in the narrowest. */
export function layOut(question: LayoutQuestion): MapLayout {
  const tried: MapLayout[] = [];
  for (const style of question.edges.some(({ admission }) => admission) ? [withSigns, ...styles] : styles) {
    const result = layOutIn(style, question);
    if (result.width <= question.roomWidth) return result;
    tried.push(result);
  }
  return tried.reduce((a, b) => (b.width < a.width ? b : a));
}

function layOutIn(style: Style, { edges, nodes }: LayoutQuestion): MapLayout {
  const { axis, gap } = style;
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>();
  const rankdir = axis === 'x' ? 'LR' : 'TB';
  graph.setGraph({
    rankdir,
    nodesep: 18,
    edgesep: 8,
    ranksep: gap,
    marginx: margin,
    marginy: margin,
    acyclicer: 'greedy',
  });
  // The library keeps nodes in plain objects, so a name such as `__proto__` cannot be a key.
  const keys = new Map(nodes.map(({ id }, index) => [id, `n${index}`]));
  const placed = (id: string): NodeLabel => graph.node(keys.get(id)!);
  for (const { height, id, width } of nodes) graph.setNode(keys.get(id)!, { width, height });
  // A service stays close to its hosts.
  for (const { from, kind, to } of edges)
    graph.setEdge(keys.get(from)!, keys.get(to)!, { weight: kind === 'runs' ? 3 : 1 });
  layout(graph, { useDynamic: false });
  const cross = axis === 'x' ? 'y' : 'x';
  const ordered = nodes.toSorted(
    (a, b) => placed(a.id)[axis]! - placed(b.id)[axis]! || placed(a.id)[cross]! - placed(b.id)[cross]!,
  );
  return {
    width: Math.ceil(graph.graph().width ?? 0),
    height: Math.ceil(graph.graph().height ?? 0),
    boxes: ordered.map(({ height, id, width }) => ({
      id,
      width,
      height,
      left: Math.round(placed(id).x! - width / 2),
      top: Math.round(placed(id).y! - height / 2),
    })),
    arrows: edges.map(({ from, to }) => {
      const { points = [] } = graph.edge(keys.get(from)!, keys.get(to)!);
      return arrowOf(style, { from: placed(from), to: placed(to), between: points.slice(1, -1) });
    }),
  };
}

interface Way {
  readonly from: NodeLabel;
  readonly to: NodeLabel;
  readonly between: readonly Point[];
}

/** A curve that leaves and enters its nodes along the axis. */
function arrowOf({ axis, gap }: Style, { between, from, to }: Way): Arrow {
  const cross = axis === 'x' ? 'y' : 'x';
  const length = axis === 'x' ? 'width' : 'height';
  const sign = Math.sign(to[axis]! - from[axis]!);
  const offset = sign < 0 ? backwardsOffset : 0;
  const at = (along: number, aside: number): string =>
    (axis === 'x' ? [along, aside] : [aside, along]).map((value) => value.toFixed(1)).join(' ');
  const [tip, tipAside] = [to[axis]! - (sign * to[length]) / 2, to[cross]! + offset];
  const base = tip - sign * headLength;
  // The library's points alternate: one between two ranks, and one in each rank that is crossed.
  const crossed = between.filter((_, index) => index % 2 === 1);
  const gaps = between.filter((_, index) => index % 2 === 0).map((point) => point[axis]);
  const asides = [from[cross]! + offset, ...crossed.map((point) => point[cross]), tipAside];
  // It changes its lane only between ranks, where no node is.
  const bends = gaps.map((middle, index) => {
    const [before, after] = [asides[index]!, asides[index + 1]!];
    const [start, end] = [middle - (sign * gap) / 2, middle + sign * (gap / 2 - headLength)];
    const half = (start + end) / 2;
    return `L${at(start, before)}C${at(half, before)} ${at(half, after)} ${at(end, after)}`;
  });
  return {
    line: `M${at(from[axis]! + (sign * from[length]) / 2, asides[0]!)}${bends.join('')}L${at(tip - sign, tipAside)}`,
    head: `M${at(tip, tipAside)}L${at(base, tipAside - headHalfWidth)}L${at(base, tipAside + headHalfWidth)}z`,
  };
}
