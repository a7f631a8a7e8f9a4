// What depends on one node of the graph of use, and what that node uses. A relation is certain only if
// there is evidence for every step; a step through a group of hosts makes it a possibility. Pure.

import { drawingAround } from './map-drawing.ts';
import { type Drawing, type Listed, listed, type MapNode, type Neighborhood, type Relation } from './usage-messages.ts';
import type { UseGraph } from './use-graph.ts';

const relationsMax = 100;
const groupsMax = 20;

/** Undefined if the graph does not have the node. */
export function neighborhoodOf(
  graph: UseGraph,
  id: string,
): { readonly neighborhood: Neighborhood; readonly drawing: Drawing } | undefined {
  const node = graph.node(id);
  if (node === undefined) return undefined;
  const dependents = dependentsOf(graph, id);
  const uses = usesOf(graph, id);
  const groups = graph.to(id).flatMap(({ from }) => {
    const caller = graph.node(from);
    return caller?.kind === 'hosts' ? caller : [];
  });
  const drawing = drawingAround(graph, id);
  const related = new Set(
    [...groups, ...[...dependents, ...uses, ...(graph.judged?.get(id) ?? [])].map((each) => each.node)].map(
      (each) => each.id,
    ),
  );
  for (const drawn of drawing.nodes) related.delete(drawn.id);
  const judged = graph.judged?.get(id);
  const neighborhood = {
    node,
    ...(judged && { judged: listed(judged, relationsMax) }),
    callingHosts: listed(groups, groupsMax),
    direct: certainFirst(byName(dependents.filter(({ through }) => through === undefined))),
    indirect: certainFirst(dependents.filter(({ through }) => through !== undefined)),
    uses: certainFirst(byName(uses)),
    nodesLeftOut: related.size,
  };
  return { neighborhood, drawing };
}

/** The nearest come first. A service that is both a possible and a certain dependent is certain. */
function dependentsOf(graph: UseGraph, id: string): Relation[] {
  const certain = reachedFrom(graph, id, true);
  return [...new Map([...reachedFrom(graph, id, false), ...certain]).values()];
}

/** A breadth-first search against the arrows, which visits each edge at most once. */
function reachedFrom(graph: UseGraph, id: string, isCertain: boolean): Map<string, Relation> {
  const found = new Map<string, Relation>();
  const seen = new Set([id]);
  const queue = [id];
  const visit = (target: string, through: string | undefined): void => {
    const callers: MapNode[] = [];
    for (const { from, kind } of graph.to(target)) {
      if (seen.has(from) || kind === 'intention' || (isCertain && kind === 'asks')) continue;
      seen.add(from);
      const node = graph.node(from);
      if (node !== undefined) callers.push(node);
    }
    for (const node of callers) {
      if (node.kind === 'hosts') visit(node.id, through);
      else {
        found.set(node.id, { node, isCertain, through });
        queue.push(node.id);
      }
    }
  };
  for (const target of queue) {
    const node = found.get(target)?.node;
    visit(target, node === undefined || node.kind === 'hosts' ? undefined : node.name);
  }
  return found;
}

function usesOf(graph: UseGraph, id: string): Relation[] {
  const certainty = new Map<string, boolean>();
  for (const { kind, to } of graph.from(id)) {
    if (kind === 'intention') continue;
    if (kind !== 'runs') certainty.set(to, true);
    else for (const asked of graph.from(to)) if (!certainty.has(asked.to)) certainty.set(asked.to, false);
  }
  certainty.delete(id);
  return [...certainty].map(([to, isCertain]) => ({ node: graph.node(to)!, isCertain }));
}

function byName(relations: readonly Relation[]): Relation[] {
  return relations.toSorted((a, b) => (a.node.id < b.node.id ? -1 : 1));
}

function certainFirst(relations: readonly Relation[]): Listed<Relation> {
  return listed(
    relations.toSorted((a, b) => Number(b.isCertain) - Number(a.isCertain)),
    relationsMax,
  );
}
