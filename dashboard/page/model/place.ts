// Where the user is, as it stands after `#` in the address: `/services/cart`, `/keys`. So the back
// button works, and a link leads to the same view.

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
}

export function placeOf(hash: string): Route {
  const [, name = '', ...rest] = hash.replace(/^#/, '').split('/');
  const view = views.find((each) => each === name) ?? 'services';
  return { view, item: decoded(rest.join('/')) };
}

export function hashOf({ view, item }: Route): string {
  return `#/${view}${item === '' ? '' : `/${encodeURIComponent(item)}`}`;
}

/** A link may have been cut off in the middle of a code. */
function decoded(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? '';
}
