// The address of the page, which is the only owner of where the person is. A link adds an entry to the
// browser's history. Typing a filter, opening an instance and moving the slider change the present entry.

import { signal } from '@preact/signals';
import { hashOf, placeOf, type Route } from '../model/place.ts';

/** Browsers refuse more than 100 changes of an entry in ten seconds, and then links too. */
const writes = { spanMs: 10_000, atOnce: 50, pauseMs: 250 } as const;

export const place = signal<Route>(placeOf(''));

/** Every link keeps the time, and one within a view also keeps the filter. */
export function linkTo(target: Route): string {
  const { at, filter, view } = place.value;
  return hashOf({ at, ...(target.view === view && { filter }), ...target });
}

let recent = 0;
let isWaiting = false;

export function amend(fields: Partial<Route>): void {
  place.value = { ...place.peek(), ...fields };
  if (isWaiting) return;
  if (recent < writes.atOnce) {
    write();
    return;
  }
  const before = location.hash;
  isWaiting = true;
  setTimeout(() => {
    isWaiting = false;
    // The person may have followed a link meanwhile.
    if (location.hash === before) write();
  }, writes.pauseMs);
}

function write(): void {
  history.replaceState(history.state, '', hashOf(place.peek()));
  recent++;
  setTimeout(() => recent--, writes.spanMs);
}
