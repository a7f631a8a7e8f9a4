// One movement of the hand presses one button or link. The second click of a double click, and a key that is held down,
// would reach whatever the first has put in that place. views/confirm.tsx guards the buttons that change something.

export function ignoreRepeats(): void {
  const ignore = (event: Event, controls: string): void => {
    if (!(event.target instanceof Element) || event.target.closest(controls) === null) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  addEventListener('click', (event) => event.detail > 1 && ignore(event, 'button, a, summary, .nodes tr'), true);
  addEventListener('keydown', (event) => event.repeat && event.key === 'Enter' && ignore(event, 'button, input'), true);
}
