// The map: who uses what. It has the search, the drawing of everything or of one neighborhood, and
// tiles for the names that are not drawn. The server chooses what to draw; states come from the rows.

import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Listed, ServiceMap } from '../../usage/usage-messages.ts';
import { linkTo, place } from '../browser/address.ts';
import { useHeld } from '../browser/held.ts';
import { usePolled } from '../browser/polled.ts';
import { filterText, services } from '../browser/state.ts';
import { parseFilter } from '../model/filter.ts';
import { type Tile, tilesOf } from '../model/map-nodes.ts';
import { counted } from '../model/usage-text.ts';
import { Limits } from './callers.tsx';
import { FilterField } from './filter-field.tsx';
import { MapDetails } from './map-details.tsx';
import { Legend, loadLayout, MapDrawing } from './map-drawing.tsx';
import { MapLink } from './map-node.tsx';
import { Nothing, Unknown } from './notes.tsx';

const periodMs = 5_000;

export function UseMap(): JSX.Element {
  const { item } = place.value;
  const loaded = usePolled<ServiceMap>(`data/map?focus=${encodeURIComponent(item)}`, periodMs);
  // The links stay until the next drawing is there, and with them the keyboard's focus.
  const map = loaded.data ?? loaded.earlier;
  useEffect(loadLayout, []);
  const text = filterText.value.trim();
  const search = text === '' ? undefined : { text, filter: parseFilter(text) };
  const tiles = map && tilesOf({ map, search, services: services.value });
  const found = search && tiles;
  const choose = useChoice(item, map);
  const { drawing, focus = '', neighborhood } = map ?? {};
  const isDrawn = drawing !== undefined && drawing.nodes.length > 0;
  return (
    <div class={item === '' ? 'map' : 'map chosen'}>
      <section aria-label="Map">
        <search class="filter">
          <FilterField
            aria-label="Find on the map"
            placeholder="Find: cart  tag:v1  is:errors"
            onKeyDown={({ key, currentTarget }) => {
              const best = found?.first.find(({ node }) => node.name === text) ?? found?.first[0];
              if (key !== 'Enter' || best === undefined) return;
              currentTarget.blur();
              location.hash = linkTo({ view: 'map', item: best.node.id, filter: '' });
            }}
          />
          <output class={search?.filter.problem ? 'wrong' : ''}>
            {search?.filter.problem || (found && `${found.total} found`)}
          </output>
        </search>
        {map === undefined || loaded.problem !== '' ? <Unknown of={loaded} /> : null}
        {tiles?.total === 0 && !search && !isDrawn && focus === '' ? (
          <Nothing none="No service is registered, and none is asked for." what="services" />
        ) : null}
        {found ? <Tiles key={text} title="Found" tiles={found} firstIndex={0} /> : null}
        {isDrawn ? (
          <>
            <MapDrawing
              key={focus}
              drawing={drawing}
              focus={focus}
              firstIndex={found?.first.length ?? 0}
              onDrawn={choose}
            />
            <LeftOut nodes={neighborhood?.nodesLeftOut ?? 0} edges={drawing.edgesLeftOut} />
            {drawing.edges.length === 0 ? null : <Legend edges={drawing.edges} />}
          </>
        ) : null}
        {tiles !== undefined && !search && focus === '' && tiles.total > 0 ? (
          <>
            <h2>{drawing === undefined ? 'Choose a service to see its neighborhood' : 'No use known'}</h2>
            {drawing === undefined ? (
              <p class="note">The whole map is too large to read. Problems come first here, then the most used.</p>
            ) : null}
            <Tiles title="Not drawn" tiles={tiles} firstIndex={drawing?.nodes.length ?? 0} />
          </>
        ) : null}
        {map === undefined ? null : <Limits limits={map.limits} />}
      </section>
      {item === '' ? null : <MapDetails id={item} loaded={loaded} />}
    </div>
  );
}

/**
 * A choice ends the search and replaces the links. Returns a function that gives the keyboard's
 * focus back: to the chosen node, or on the whole map to the one that was chosen before.
 */
function useChoice(item: string, map: ServiceMap | undefined): () => void {
  // A map that somebody only opens, such as on a wall, takes no focus: that would hold its drawing.
  const openedAt = useRef<string | undefined>(item);
  if (item !== openedAt.current) openedAt.current = undefined;
  const chosen = useRef('');
  chosen.current = map?.focus || chosen.current;
  const refocus = (): void => {
    if (openedAt.current !== undefined || document.activeElement?.matches('input, nav a') === true) return;
    const links = [...document.querySelectorAll<HTMLElement>('[data-node]')];
    // The whole map does not have every group of hosts.
    (links.find(({ dataset }) => dataset.node === chosen.current) ?? (chosen.current ? links[0] : undefined))?.focus();
  };
  useEffect(() => {
    refocus();
  }, [map?.focus]);
  return refocus;
}

interface TilesProps {
  readonly title: string;
  readonly tiles: Listed<Tile>;
  readonly firstIndex: number;
}

function Tiles({ firstIndex, tiles, title }: TilesProps) {
  const list = useRef<HTMLUListElement>(null);
  const { first, total } = useHeld(list, tiles);
  if (total === 0) return null;
  return (
    <>
      <ul ref={list} class="tiles" aria-label={title}>
        {first.map(({ hosts, node }, index) => (
          <li key={node.id}>
            <MapLink node={node} index={firstIndex + index} {...(hosts ? { note: counted(hosts, 'caller') } : {})} />
          </li>
        ))}
      </ul>
      {total > first.length ? <p class="note">And {total - first.length} more: the search finds them.</p> : null}
    </>
  );
}

function LeftOut({ edges, nodes }: { readonly edges: number; readonly nodes: number }) {
  const parts = [nodes > 0 && counted(nodes, 'related node'), edges > 0 && counted(edges, 'line')].filter(Boolean);
  if (parts.length === 0) return null;
  return <p class="note">Left out, to keep it readable: {parts.join(' and ')}. Choose a node to see more of it.</p>;
}
