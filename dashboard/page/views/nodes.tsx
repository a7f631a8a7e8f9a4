// Nodes × services: what runs where. A problem of a host is a row, a problem of a service a column.

import { computed, signal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import type { NodeExtras } from '../../messages.ts';
import { usePolled } from '../browser/polled.ts';
import { nodes, nowMs, past, place, shownServices } from '../browser/state.ts';
import { shapeOf } from '../model/mark-shapes.ts';
import { cellOf, matchesNode, type NodeMatrix, nodeMatrix } from '../model/node-matrix.ts';
import { hashOf } from '../model/place.ts';
import { line, short } from '../model/shown-text.ts';
import { clockText } from '../model/time-text.ts';

/** In the past, only nodes with instances are known. */
const matrix = computed(() =>
  nodeMatrix({ services: shownServices.value, nodes: past.value === undefined ? nodes.value : new Map() }),
);

const search = signal('');
const extrasPeriodMs = 30_000;

/** The release of each node's agent, and whether this person may drain. */
export function useNodeExtras(): { readonly releases: ReadonlyMap<string, string>; readonly mayDrain: boolean } {
  const { data } = usePolled<NodeExtras>('data/nodes', extrasPeriodMs);
  return useMemo(() => ({ releases: new Map(data?.releases), mayDrain: data?.mayDrain === true }), [data]);
}

export function Nodes() {
  const { columns, rows, hiddenColumns, isRestOk } = matrix.value;
  const { releases } = useNodeExtras();
  const found = rows.filter((row) => matchesNode(row, releases.get(row.name) ?? '', search.value));
  if (rows.length === 0) return <p class="note">No node is registered yet. Each agent registers its own.</p>;
  return (
    <section class="nodes" aria-label="Nodes and services">
      <search class="filter">
        <input
          id="filter"
          type="search"
          aria-label="Find nodes"
          placeholder="Find: name, address, zone, label or release"
          autocomplete="off"
          spellcheck={false}
          value={search.value}
          onInput={({ currentTarget }) => (search.value = currentTarget.value)}
        />
        <output>{search.value.trim() === '' ? '' : `${found.length} of ${rows.length}`}</output>
      </search>
      <table>
        <thead>
          <tr>
            <th scope="col">Node</th>
            {['Address', 'Zone', 'Release', 'Labels'].map((title) => (
              <th key={title} scope="col" class="fact">
                {title}
              </th>
            ))}
            <th scope="col" class="number">
              Available
            </th>
            {columns.map(({ label, name }) => (
              <th key={label} scope="col" class="service">
                <a href={hashOf({ view: 'services', item: label })}>
                  <bdi>{short(name, 24)}</bdi>
                </a>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {found.map((row) => (
            <NodeLine key={row.name} row={row} release={releases.get(row.name) ?? ''} columns={columns} />
          ))}
        </tbody>
      </table>
      {hiddenColumns === 0 ? null : (
        <p class="note">
          {hiddenColumns} more services, {isRestOk ? 'all' : 'not all'} ok.
        </p>
      )}
    </section>
  );
}

function NodeLine({
  row,
  release,
  columns,
}: {
  readonly release: string;
  readonly row: NodeMatrix['rows'][number];
  readonly columns: NodeMatrix['columns'];
}) {
  const isSelected = place.value.item === row.name;
  const facts = Object.entries({ address: row.address, zone: row.zone, release, labels: row.labels.join(' ') });
  return (
    <tr class={`${row.goneMs === undefined ? '' : 'dead'} ${isSelected ? 'selected' : ''}`}>
      <th scope="row">
        <a class="node" href={hashOf({ view: 'nodes', item: isSelected ? '' : row.name })} aria-current={isSelected}>
          <bdi>{line(row.name)}</bdi>
        </a>
        <small>{noteOf(row)}</small>
        {past.value === undefined && nodes.value.get(row.name)?.rejected ? (
          <small class="wrong">rejected definition</small>
        ) : null}
        <p class="facts">{short(facts.flatMap(([, text]) => text || []).join(' · '), 200)}</p>
      </th>
      {facts.map(([name, text]) => (
        <td key={name} class={`fact ${name}`}>
          <bdi>{short(text, 120)}</bdi>
        </td>
      ))}
      <td class="number">
        {row.answered}
        <i>/{row.total}</i>
      </td>
      {columns.map(({ label, name }) => {
        const states = row.cells.get(label) ?? '';
        return (
          <td key={label} class="states">
            {states === '' ? null : <Cell label={label} states={states} title={`${name} on ${row.name}`} />}
          </td>
        );
      })}
    </tr>
  );
}

function noteOf({ goneMs, hasAgent, isDrained }: NodeMatrix['rows'][number]): string {
  if (goneMs !== undefined) return `failed since ${clockText(goneMs, nowMs.value)}`;
  if (isDrained) return 'drained';
  return hasAgent || past.value !== undefined ? '' : 'no agent';
}

interface CellProps {
  /** Names the service in links. */
  readonly label: string;
  readonly states: string;
  readonly title: string;
}

function Cell({ label, states, title }: CellProps) {
  const { worst, count } = cellOf(states);
  const text = `${line(title)}: ${count === '' ? '' : `${count} `}${worst}`;
  return (
    <a class="cell" href={hashOf({ view: 'services', item: label })} title={text} aria-label={text}>
      <svg aria-hidden="true" width="8" height="8" viewBox="0 0 8 8">
        <path class={`mark ${worst}`} d={shapeOf(worst)} />
      </svg>
      {count === '' ? null : <small>{count}</small>}
    </a>
  );
}
