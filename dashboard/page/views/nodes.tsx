// Nodes × services: what runs where. A problem of a host is a row, a problem of a service a column.

import { computed } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import type { NodeExtras } from '../../messages.ts';
import { linkTo, place } from '../browser/address.ts';
import { usePolled } from '../browser/polled.ts';
import { filterText, nowMs, past, shownNodes, shownServices } from '../browser/state.ts';
import { shapeOf } from '../model/mark-shapes.ts';
import { cellOf, drawnRows, matchesNode, type NodeMatrix, nodeMatrix, rowsMax } from '../model/node-matrix.ts';
import { line, short } from '../model/shown-text.ts';
import { clockText } from '../model/time-text.ts';
import { FilterField } from './filter-field.tsx';
import { Nothing } from './notes.tsx';

const matrix = computed(() => nodeMatrix({ services: shownServices.value, nodes: shownNodes.value }));

const extrasPeriodMs = 30_000;

/** The release of each node's agent, and whether this person may drain. */
export function useNodeExtras(): { readonly releases: ReadonlyMap<string, string>; readonly mayDrain: boolean } {
  const { data } = usePolled<NodeExtras>('data/nodes', extrasPeriodMs);
  // The journal has no releases.
  const releases = past.value === undefined ? data?.releases : undefined;
  return { releases: useMemo(() => new Map(releases), [releases]), mayDrain: data?.mayDrain === true };
}

export function Nodes() {
  const { columns, rows, hiddenColumns, isRestOk } = matrix.value;
  const { releases } = useNodeExtras();
  const found = rows.filter((row) => matchesNode(row, releases.get(row.name) ?? '', filterText.value));
  if (rows.length === 0)
    return (
      <Nothing
        none={past.value ? 'No node was registered.' : 'No node is registered yet. Each agent registers its own.'}
        what="nodes"
      />
    );
  return (
    <section class="nodes" aria-label="Nodes and services">
      <search class="filter">
        <FilterField aria-label="Find nodes" placeholder="Find: name, address, zone, label or release" />
        <output>{filterText.value.trim() === '' ? '' : `${found.length} of ${rows.length}`}</output>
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
                <a href={linkTo({ view: 'services', item: label })}>
                  <bdi>{short(name, 24)}</bdi>
                </a>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {drawnRows(found).map((row, index) => (
            <NodeLine key={row.name} index={index} row={row} release={releases.get(row.name) ?? ''} columns={columns} />
          ))}
        </tbody>
      </table>
      {found.length > rowsMax ? (
        <p class="note">
          These are {rowsMax} of {found.length} nodes, chosen by their problems. The search finds the others.
        </p>
      ) : null}
      {hiddenColumns === 0 ? null : (
        <p class="note">
          {hiddenColumns} more services, {isRestOk ? 'all' : 'not all'} ok.
        </p>
      )}
    </section>
  );
}

function NodeLine({
  index,
  row,
  release,
  columns,
}: {
  readonly index: number;
  readonly release: string;
  readonly row: NodeMatrix['rows'][number];
  readonly columns: NodeMatrix['columns'];
}) {
  const isSelected = place.value.item === row.name;
  const facts = Object.entries({ address: row.address, zone: row.zone, release, labels: row.labels.join(' ') });
  return (
    <tr class={`${row.goneMs === undefined ? '' : 'dead'} ${isSelected ? 'selected' : ''}`}>
      <th scope="row">
        <a
          class="node"
          href={linkTo({ view: 'nodes', item: isSelected ? '' : row.name })}
          aria-current={isSelected}
          data-row={index}
          title={line(row.name)}
        >
          <bdi>{line(row.name)}</bdi>
        </a>
        <small>{noteOf(row)}</small>
        {shownNodes.value.get(row.name)?.rejected ? <small class="wrong">rejected definition</small> : null}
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
  const state = goneMs !== undefined ? `failed since ${clockText(goneMs, nowMs.value)}` : hasAgent ? '' : 'no agent';
  return [state, isDrained && 'drained'].filter(Boolean).join(', ');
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
    <a class="cell" href={linkTo({ view: 'services', item: label })} title={text} aria-label={text}>
      <svg aria-hidden="true" width="8" height="8" viewBox="0 0 8 8">
        <path class={`mark ${worst}`} d={shapeOf(worst)} />
      </svg>
      {count === '' ? null : <small>{count}</small>}
    </a>
  );
}
