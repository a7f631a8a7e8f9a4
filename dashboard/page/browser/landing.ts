// What a click does besides opening a link: the page is scrolled to the top of another view, or to
// what was opened if that is below the list. When the user goes back, the browser restores the
// place.

import type { Route } from '../model/place.ts';
import { place } from './address.ts';
import { releaseRoom } from './steady-view.ts';

let isClicked = false;

export function listenToLinks(): void {
  addEventListener(
    'click',
    ({ target }) => {
      if (!(target instanceof Element)) return;
      isClicked = target.closest('a[href^="#"]') !== null;
      if (target.closest('.close'))
        document.querySelector<HTMLElement>('.selected [data-row]')?.focus({ preventScroll: true });
      // All of a row leads to its node. A link that covers the row could not stay in view.
      if (!isClicked) target.closest('.nodes tbody tr')?.querySelector<HTMLElement>('.node')?.click();
    },
    { capture: true },
  );
}

/** Where the list was when something was opened that now hides it. */
let listTop = 0;

/** To be called before `place` changes to `next`. */
export function land(next: Route): void {
  const { view, item } = place.value;
  const isOtherView = next.view !== view;
  if (isOtherView) releaseRoom();
  if (!isClicked) return;
  isClicked = false;
  const wasBelow = openedBelow() !== undefined;
  if (item === '') listTop = scrollY;
  // The next frame shows the new place.
  requestAnimationFrame(() => {
    if (isOtherView) scrollTo(0, 0);
    else if (next.item === '' && wasBelow) scrollTo(0, listTop);
    openedBelow()?.scrollIntoView();
  });
}

/** On a narrow screen, the details are not beside the list. */
function openedBelow(): Element | undefined {
  const opened = document.querySelector('.opened');
  return opened !== null && getComputedStyle(opened).position === 'static' ? opened : undefined;
}
