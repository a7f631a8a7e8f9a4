// Starts the page.

import { render } from 'preact';
import { follow } from './browser/follow.ts';
import { listenToKeys } from './browser/keyboard.ts';
import { land, listenToLinks } from './browser/landing.ts';
import { place } from './browser/state.ts';
import { keepTitle } from './browser/title.ts';
import { placeOf } from './model/place.ts';
import { Page } from './views/page.tsx';

const look = (): void => {
  const next = placeOf(location.hash);
  land(next);
  place.value = next;
};
addEventListener('hashchange', look);
look();
listenToKeys();
listenToLinks();
keepTitle();
follow();
const root = document.getElementById('page')!;
root.replaceChildren();
render(<Page />, root);
