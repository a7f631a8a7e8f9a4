// Keeps the keyboard's focus where the person was working. A browser drops it to the body when the focused element
// is moved or removed. It then returns to that element, or goes to the closest thing that is left around it.

/** Groups of buttons that replace each other. */
const buttonGroups = '.actions, .buttons';

export function keepFocus(root: HTMLElement): void {
  /** The focused element and its ancestors, as they were. */
  let path: readonly HTMLElement[] = [];
  root.addEventListener('focusin', (event) => {
    path = event.composedPath().filter((each) => each instanceof HTMLElement);
  });
  root.addEventListener('focusout', () => {
    // The observer comes first, so this only forgets a focus that the person has taken away.
    setTimeout(() => {
      if (document.activeElement === document.body) path = [];
    });
  });
  new MutationObserver((changes) => {
    if (document.activeElement !== document.body) return;
    const isDropped = changes.some(({ removedNodes }) => path.some((each) => [...removedNodes].includes(each)));
    const left = path.find((each) => each.isConnected);
    if (!isDropped || left === undefined) return;
    const target = (left.matches(buttonGroups) && left.querySelector('button')) || left;
    if (!target.hasAttribute('tabindex') && target.tabIndex < 0) target.tabIndex = -1;
    target.focus({ preventScroll: true });
  }).observe(root, { childList: true, subtree: true });
}
