// Where the user is, as it stands after `#` in the address: `/services/cart?instance=cart-1&at=1767225600000`.
// So Back and a reload keep it, and a link leads to the same view.

import { attempt } from '../../../common/runtime/attempt.ts';

export const views = ['services', 'map', 'nodes', 'events', 'cluster', 'keys'] as const;
export type View = (typeof views)[number];

/** The page has these only for its own datacenter. */
export const ownViews: ReadonlySet<View> = new Set(['cluster', 'keys']);

export const viewTitles: Readonly<Record<View, string>> = {
  services: 'Services',
  map: 'Map',
  nodes: 'Nodes',
  events: 'Events',
  cluster: 'Cluster',
  keys: 'Keys',
};

export interface Route {
  readonly view: View;
  /** The selected service or key; empty if none. */
  readonly item: string;
  /** What the person has typed into the filter or search of the view. */
  readonly filter?: string | undefined;
  /** The slot of the opened instance. */
  readonly instance?: string | undefined;
  /** The time of the slider; absent for the present. */
  readonly at?: number | undefined;
}

export function placeOf(hash: string): Route {
  const [path = '', ...query] = hash.replace(/^#/, '').split('?');
  const [, name = '', ...rest] = path.split('/');
  const view = views.find((each) => each === name) ?? 'services';
  const { at, filter, instance } = Object.fromEntries(new URLSearchParams(query.join('?')));
  const time = Number.isSafeInteger(Number(at)) && Number(at) > 0 && { at: Number(at) };
  return { view, item: decoded(rest.join('/')), ...(filter && { filter }), ...(instance && { instance }), ...time };
}

export function hashOf({ view, item, filter, instance, at }: Route): string {
  const fields = Object.entries({ filter, instance, at }).flatMap(([name, text]) => (text ? [[name, `${text}`]] : []));
  const query = fields.length === 0 ? '' : `?${new URLSearchParams(fields)}`;
  return `#/${view}${item === '' ? '' : `/${encodeURIComponent(item)}`}${query}`;
}

/** A link may have been cut off in the middle of a code. */
function decoded(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? '';
}
