// What the user points at must not move when the sentence above it becomes longer or shorter: the
// page scrolls by the difference. Where it cannot, the room stays free until the pointer is
// elsewhere. Some browsers correct the position themselves, but never at the top of a page.

export interface Stand {
  /** The height of the box with the sentence. */
  readonly height: number;
  readonly scrolled: number;
}

export function standOf(box: HTMLElement): Stand {
  return { height: box.offsetHeight, scrolled: scrollY };
}

/** To be called after the change and before anything is painted. */
export function keepViewSteady(box: HTMLElement, before: Stand): void {
  if (document.querySelector('.view:hover') === null) {
    box.style.minHeight = '';
    return;
  }
  // Reading the height makes the browser correct the position, so it comes first.
  const { height, scrolled } = standOf(box);
  const drift = height - before.height - (scrolled - before.scrolled);
  if (drift === 0) return;
  // A short page could not scroll.
  if (drift > 0) document.body.style.minHeight = `${innerHeight + scrolled + drift}px`;
  scrollBy(0, drift);
  const missing = -drift - scrolled;
  if (missing > 0) box.style.minHeight = `${height + missing}px`;
}

/** Another view has another length, and must not be scrolled out of sight. */
export function releaseRoom(): void {
  document.body.style.minHeight = '';
}
