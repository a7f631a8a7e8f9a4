// Which part of the graph of use is drawn: who calls whom if that stays readable, or all that is known about the
// nearest neighbors of one node. The choice does not depend on health, so a failure moves nothing. Pure.

import type { Drawing, MapEdge } from './usage-messages.ts';
import type { UseGraph } from './use-graph.ts';

export const drawnNodesMax = 45;
export const drawnEdgesMax = 60;
/** Nodes that one step from the chosen node adds. */
const stepNodesMax = 10;
/** Steps towards the callers: two services, each with its hosts. */
const callerStepsMax = 4;
/** Groups of hosts on which the chosen service runs. */
const ownGroupsMax = 3;

/**
 * Only who calls whom: no hosts of a service, no intentions, and no times. Hosts that run a single service are drawn
 * as that service. Undefined if it is too large. Nodes without edges are left out.
 */
export function wholeDrawing(graph: UseGraph): Drawing | undefined {
  const edges = new Map<string, MapEdge>();
  for (const { from: caller, kind, to } of graph.edges()) {
    if (kind !== 'calls' && kind !== 'asks') continue;
    const services = kind === 'asks' ? graph.to(caller).map((tie) => tie.from) : [];
    const from = services.length === 1 ? services[0]! : caller;
    // A service of these hosts is known to call it, and has an arrow.
    const isExplained = services.some((service) => graph.hasCall(service, to));
    if (from !== to && !isExplained)
      edges.set(
        `${from}
${to}`,
        { from, to, kind, isInUse: true },
      );
    if (edges.size > drawnEdgesMax) return undefined;
  }
  const ids = new Set([...edges.values()].flatMap(({ from, to }) => [from, to]));
  return ids.size > drawnNodesMax ? undefined : drawingOf(graph, ids, [...edges.values()], edges.size);
}

/** What leads to the node, and what it uses directly. */
export function drawingAround(graph: UseGraph, id: string): Drawing {
  const ids = new Set([id]);
  /** The edges through which nodes were reached, and the others between drawn nodes. */
  const [needed, further] = [new Set<MapEdge>(), new Set<MapEdge>()];
  const step = (edges: readonly MapEdge[], end: 'from' | 'to', nodesMax: number): Step => {
    const added: string[] = [];
    let isWhole = true;
    for (const edge of evidenceFirst(edges)) {
      if (ids.has(edge[end])) further.add(edge);
      else if (added.length === nodesMax || ids.size === drawnNodesMax) isWhole = false;
      else {
        ids.add(edge[end]);
        added.push(edge[end]);
        needed.add(edge);
      }
    }
    return { added, isWhole };
  };
  let callers = step(graph.to(id), 'from', stepNodesMax);
  const ties = graph.from(id).filter(({ kind }) => kind === 'runs');
  step(ties, 'to', ownGroupsMax);
  const uses = [id, ...ties.map(({ to }) => to).filter((group) => ids.has(group))].flatMap((each) => graph.from(each));
  step(
    uses.filter(({ kind }) => kind !== 'runs'),
    'to',
    stepNodesMax,
  );
  // Beyond a step that does not fit, the drawing would be an arbitrary sample.
  for (let steps = 1; steps < callerStepsMax && callers.isWhole; steps++) {
    callers = step(
      callers.added.flatMap((each) => (isShared(graph, each) ? [] : graph.to(each))),
      'from',
      stepNodesMax,
    );
  }
  const edges = [...new Set([...needed, ...further])];
  return drawingOf(graph, ids, edges.slice(0, drawnEdgesMax), edges.length);
}

/** Any service of such hosts may be the caller. Their shape names them, and ties to all would hide the arrows. */
function isShared(graph: UseGraph, id: string): boolean {
  return graph.node(id)?.kind === 'hosts' && graph.to(id).length > 1;
}

interface Step {
  readonly added: readonly string[];
  /** There was room for all nodes. */
  readonly isWhole: boolean;
}

function evidenceFirst(edges: readonly MapEdge[]): MapEdge[] {
  const hasEvidence = ({ kind }: MapEdge): boolean => kind === 'calls' || kind === 'intention';
  return [...edges.filter(hasEvidence), ...edges.filter((edge) => !hasEvidence(edge))];
}

/** Sorted, so that the same graph always gets the same layout. */
function drawingOf(graph: UseGraph, ids: ReadonlySet<string>, edges: readonly MapEdge[], edgesTotal: number): Drawing {
  const keyOf = ({ from, to }: MapEdge): string => `${from}\n${to}`;
  return {
    nodes: [...ids].sort().flatMap((id) => graph.node(id) ?? []),
    edges: edges.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)),
    edgesLeftOut: edgesTotal - edges.length,
  };
}
