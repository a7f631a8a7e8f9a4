// What runs on which node, from the rows of the services.

import { conditionRank } from '../../../registry/overview/condition.ts';
import { letterOf } from '../../../registry/overview/instance-state.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { hasWord, wordsOf } from './filter.ts';
import { type Mark, markLetters, markOfLetter, markSeverity } from './mark-shapes.ts';
import type { Overview } from './overview.ts';
import { rowCondition } from './row-condition.ts';
import { worstFirst } from './steady-order.ts';

export interface NodeMatrix {
  /** Services, worst first. */
  readonly columns: readonly { readonly label: string; readonly name: string }[];
  readonly hiddenColumns: number;
  /** Whether the hidden services are well. */
  readonly isRestOk: boolean;
  readonly rows: readonly {
    readonly name: string;
    readonly address: string;
    /** When its agent fell silent; undefined while it is alive. */
    readonly goneMs: number | undefined;
    /** False if only instances or a drain name it. */
    readonly hasAgent: boolean;
    readonly zone: string;
    readonly labels: readonly string[];
    readonly isDrained: boolean;
    readonly answered: number;
    readonly total: number;
    /** By the label of the service, a letter for each instance. */
    readonly cells: ReadonlyMap<string, string>;
  }[];
}

/** More would not fit on any screen; the worst are shown. */
const columnsMax = 60;

export function nodeMatrix({ services, nodes }: Pick<Overview, 'services' | 'nodes'>): NodeMatrix {
  const found = new Map<string, { answered: number; total: number; cells: Map<string, string> }>();
  for (const name of nodes.keys()) found.set(name, { answered: 0, total: 0, cells: new Map() });
  for (const row of services.values()) {
    const { label, nodes: places } = row;
    const [states, isAnswered] = [markLetters(row), answeredIn(row)];
    for (const [index, name] of places.entries()) {
      const node = found.get(name) ?? { answered: 0, total: 0, cells: new Map() };
      found.set(name, node);
      const letter = states[index]!;
      node.total++;
      if (isAnswered(index)) node.answered++;
      node.cells.set(label, (node.cells.get(label) ?? '') + letter);
    }
  }
  const ordered = worstFirst(services);
  const rows = [...found].map(([name, { answered, cells, total }]) => {
    const node = nodes.get(name);
    return {
      name,
      address: node?.address ?? '',
      goneMs: node?.gone,
      hasAgent: node !== undefined && !node.isAbsent,
      zone: node?.zone ?? '',
      labels: node?.labels ?? [],
      isDrained: node?.isDrained === true,
      answered,
      total,
      cells,
    };
  });
  // Dead hosts first, then by name; numbers in names count as numbers.
  const byName = new Intl.Collator('en', { numeric: true });
  rows.sort(
    (a, b) => Number(b.goneMs !== undefined) - Number(a.goneMs !== undefined) || byName.compare(a.name, b.name),
  );
  const next = services.get(ordered[columnsMax] ?? '');
  return {
    columns: ordered.slice(0, columnsMax).map((label) => ({ label, name: services.get(label)!.name })),
    hiddenColumns: Math.max(0, ordered.length - columnsMax),
    isRestOk: next === undefined || conditionRank(rowCondition(next)) >= conditionRank('ok'),
    rows,
  };
}

export const rowsMax = 200;

/** In their order. If there are too many, those that have failed, are drained, or have an unavailable instance are preferred. */
export function drawnRows(rows: NodeMatrix['rows']): NodeMatrix['rows'] {
  const isFine = (row: NodeMatrix['rows'][number]): number =>
    Number(row.goneMs === undefined && !row.isDrained && row.answered === row.total);
  const drawn = new Set(rows.toSorted((a, b) => isFine(a) - isFine(b)).slice(0, rowsMax));
  return rows.filter((row) => drawn.has(row));
}

/** Each word must occur in the name, address, zone, release or state of the node, or in one of its labels or services. */
export function matchesNode(row: NodeMatrix['rows'][number], release: string, search: string): boolean {
  const { address, cells, goneMs, isDrained, labels, name, zone } = row;
  const states = [goneMs === undefined ? '' : 'failed', isDrained ? 'drained' : ''];
  const texts = [name, address, zone, release, ...labels, ...states, ...cells.keys()];
  return wordsOf(search).every((word) => hasWord(texts, word));
}

/** The worst state of a cell, and how many have it: `1/2`, `2` if all do, empty for one instance. */
export function cellOf(letters: string): { readonly worst: Mark; readonly count: string } {
  const states = [...letters].map(markOfLetter);
  const worst = states.reduce((a, b) => (markSeverity(a) > markSeverity(b) ? a : b));
  const concerned = states.filter((state) => state === worst).length;
  if (concerned < states.length) return { worst, count: `${concerned}/${states.length}` };
  return { worst, count: concerned === 1 ? '' : String(concerned) };
}

/** Whether clients get the instance at a position of the row. Those that are held are answered as well. */
function answeredIn({ states, tolerated }: ServiceRow): (index: number) => boolean {
  const others = new Set(tolerated);
  return (index) => states[index] === letterOf('passing') || states[index] === letterOf('held') || others.has(index);
}

/** The names of the services whose available instances are all on this node. */
export function onlyOn(services: Overview['services'], node: string): readonly string[] {
  return [...services.values()].flatMap((row) => {
    const isAnswered = answeredIn(row);
    const here = row.nodes.filter((name, index) => name === node && isAnswered(index)).length;
    return here > 0 && here === row.answered ? row.name : [];
  });
}

/** How many nodes there are, also of those that only instances name. */
export function countNodes({ services, nodes }: Pick<Overview, 'services' | 'nodes'>): number {
  const names = new Set(nodes.keys());
  for (const row of services.values()) for (const name of row.nodes) names.add(name);
  return names.size;
}

export interface NodeInstance {
  readonly label: string;
  readonly service: string;
  readonly id: string;
  readonly state: Mark;
  /** The overview has it only for the worst instance of each service. */
  readonly problem: string | undefined;
}

/** The instances on a node, worst first. */
export function nodeInstances(services: Overview['services'], node: string): readonly NodeInstance[] {
  const found: NodeInstance[] = [];
  for (const row of services.values()) {
    const { label, name, ids, nodes } = row;
    const states = markLetters(row);
    for (const [index, place] of nodes.entries()) {
      if (place !== node) continue;
      const id = ids[index]!;
      const problem = row.problem?.node === node && row.problem.id === id ? row.problem.text : undefined;
      found.push({ label, service: name, id, state: markOfLetter(states[index]!), problem });
    }
  }
  return found.sort((a, b) => markSeverity(b.state) - markSeverity(a.state) || (a.label < b.label ? -1 : 1));
}
