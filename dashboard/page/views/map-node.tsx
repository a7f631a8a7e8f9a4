// One node of the map, in the drawing or as a tile: a link that chooses it.

import type { JSX } from 'preact';
import type { MapNode } from '../../usage/usage-messages.ts';
import { linkTo, place } from '../browser/address.ts';
import { services } from '../browser/state.ts';
import { faceOf } from '../model/map-nodes.ts';
import { nodeText } from '../model/usage-text.ts';
import { StateWord } from './marks.tsx';

interface MapLinkProps {
  readonly node: MapNode;
  /** Its place among the links that `j` and `k` move through. */
  readonly index: number;
  readonly note?: string;
}

export function MapLink({ index, node, note }: MapLinkProps): JSX.Element {
  const { look, mark, text, title } = faceOf(node, services.value);
  const isChosen = place.value.item === node.id;
  return (
    <a
      class={`map-node ${look}`}
      href={linkTo({ view: 'map', item: isChosen ? '' : node.id, filter: '' })}
      aria-current={isChosen}
      title={nodeText(node)}
      data-row={index}
      data-node={node.id}
    >
      <b>
        <bdi>{title}</bdi>
      </b>{' '}
      <span>
        {mark === undefined ? <bdi>{text}</bdi> : <StateWord state={mark} word={text} />}
        {note === undefined ? null : <small> · {note}</small>}
      </span>
    </a>
  );
}
