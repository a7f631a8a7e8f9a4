// What a node of the map says, and which nodes are offered beside the drawing. The size of a node
// depends only on its names, so that a change of its state moves nothing.

import { conditionRank } from '../../../registry/overview/condition.ts';
import {
  type Admission,
  type Drawing,
  type Listed,
  listed,
  type MapNode,
  type NameNode,
  type ServiceMap,
} from '../../usage/usage-messages.ts';
import type { Filter } from './filter.ts';
import type { Size } from './map-layout.ts';
import type { Mark } from './mark-shapes.ts';
import type { Overview } from './overview.ts';
import { conditionWords, rowCondition } from './row-condition.ts';
import { short } from './shown-text.ts';
import { groupServicesMax, hostsText, nodeText, servicesText } from './usage-text.ts';

export const tilesMax = 60;

export const admissionWords: Readonly<Record<Admission, string>> = {
  allowed: 'allowed',
  unused: 'allowed, but no use is reported',
  'would-be-refused': 'would be refused',
  refused: 'refused',
};

export interface NodeFace {
  readonly title: string;
  /** The second line: the state of a name, or the services of hosts. */
  readonly text: string;
  readonly mark?: Mark;
  /** Its class in the style sheet. */
  readonly look: 'hosts' | 'plain' | 'warning' | 'bad' | 'missing';
}

export function faceOf(node: MapNode, services: Overview['services']): NodeFace {
  if (node.kind === 'hosts') {
    return { title: `${hostsText(node)}:`, text: servicesText(node, groupServicesMax), look: 'hosts' };
  }
  const title = node.kind === 'remote' ? short(node.name, 64) : nodeText(node);
  if (node.kind === 'remote') return { title, text: `in ${short(node.datacenter ?? '', 64)}`, look: 'plain' };
  if (node.kind === 'alias') return { title, text: `alias of ${short(node.target ?? '', 64)}`, look: 'plain' };
  if (node.kind === 'source') return { title, text: 'caller', look: 'plain' };
  // A name whose instances have all expired is missing, but its row says more.
  const row = services.get(node.id);
  if (row === undefined && node.kind === 'missing')
    return { title, text: 'no such name', mark: 'gone', look: 'missing' };
  if (row === undefined) return { title, text: 'not registered', look: 'plain' };
  const condition = rowCondition(row);
  const [mark, text] = conditionWords[condition];
  const rank = conditionRank(condition);
  const look = rank <= conditionRank('failing') ? 'bad' : rank <= conditionRank('missing') ? 'warning' : 'plain';
  return { title, text, mark, look };
}

/** Where a drawing that is wider than the screen opens. Undefined if no node has a problem. */
export function worstOf(nodes: readonly MapNode[], services: Overview['services']): MapNode | undefined {
  const fine = conditionRank('held');
  const rankOf = ({ id, kind }: MapNode): number => {
    const row = services.get(id);
    return row !== undefined ? conditionRank(rowCondition(row)) : kind === 'missing' ? fine - 0.5 : fine;
  };
  return nodes.filter((node) => rankOf(node) < fine).sort((a, b) => rankOf(a) - rankOf(b))[0];
}

/** Longer text is cut off. */
export function sizeOf(node: MapNode): Size {
  const widthOf = (min: number, pixels: number): number => Math.round(Math.min(190, Math.max(min, 26 + pixels)));
  if (node.kind === 'hosts') {
    const chars = Math.max(hostsText(node).length + 1, servicesText(node, groupServicesMax).length);
    return { width: widthOf(92, 6.6 * chars), height: 40 };
  }
  return {
    width: widthOf(node.kind === 'alias' ? 160 : node.kind === 'missing' ? 124 : 108, 8.2 * nodeText(node).length),
    height: 46,
  };
}

/** Equal for drawings that get the same layout. */
export function shapeKey({ edges, nodes }: Drawing): string {
  return JSON.stringify([nodes.map((node) => [node.id, sizeOf(node)]), edges.map(({ from, to }) => [from, to])]);
}

export interface Tile {
  readonly node: NameNode;
  /** How many hosts use it; absent if that is not known. */
  readonly hosts: number | undefined;
}

export interface TileQuestion {
  readonly map: ServiceMap;
  readonly services: Overview['services'];
  /** Absent while nothing is searched for. */
  readonly search?: { readonly text: string; readonly filter: Filter } | undefined;
}

/**
 * The names that match the search, or else those that are not drawn. Services with problems come
 * first, then missing names, then the most used.
 */
export function tilesOf({ map, search, services }: TileQuestion): Listed<Tile> {
  const drawn = new Set(map.drawing?.nodes.map(({ id }) => id));
  const users = new Map(map.mostUsed.first);
  const isWhole = map.mostUsed.total === map.mostUsed.first.length;
  const fine = conditionRank('held');
  const registered = [...services.values()]
    .filter((row) => search?.filter.matches(row) ?? !drawn.has(row.label))
    .map((row) => ({
      node: { id: row.label, kind: 'service', name: row.name } as const,
      hosts: users.get(row.label) ?? (isWhole ? 0 : undefined),
      rank: Math.min(fine, conditionRank(rowCondition(row))),
    }));
  const missing = map.missing.first
    .filter(({ id, name }) => !services.has(id) && (search ? name.includes(search.text.toLowerCase()) : !drawn.has(id)))
    // Many wrong names must not push out the services.
    .slice(0, search ? tilesMax : tilesMax / 5)
    .map((node) => ({ node, hosts: undefined, rank: fine - 0.5 }));
  const aliases = (search ? [...services.values()] : []).flatMap(({ aliases: names = [], name: target }) =>
    names
      .filter((name) => name.includes(search!.text.toLowerCase()))
      .map((name) => ({ node: { id: name, kind: 'alias', name, target } as const, hosts: undefined, rank: fine })),
  );
  const all = [...registered, ...missing, ...aliases].sort(
    (a, b) => a.rank - b.rank || (b.hosts ?? 0) - (a.hosts ?? 0) || (a.node.id < b.node.id ? -1 : 1),
  );
  return listed(all, tilesMax);
}
