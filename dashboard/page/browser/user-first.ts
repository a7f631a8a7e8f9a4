// Postpones work until the page has shown its reaction to what the user does: drawing an update in
// between would delay it. Browsers handle input before timers, but cannot interrupt work.

/** From a key or a movement to its effect on the screen, on a slow machine. */
const reactionMs = 200;

let lastInputMs = Number.NEGATIVE_INFINITY;
for (const type of ['keydown', 'pointerdown', 'pointermove', 'wheel']) {
  const note = (): void => {
    lastInputMs = performance.now();
  };
  addEventListener(type, note, { capture: true, passive: true });
}

/** Runs `work` once the user pauses, and at the latest after `withinMs`. */
export function userFirst(work: () => void, withinMs: number): void {
  const latestMs = performance.now() + withinMs;
  const look = (): void => {
    const waitMs = Math.min(lastInputMs + reactionMs, latestMs) - performance.now();
    if (waitMs <= 0) work();
    else setTimeout(look, waitMs);
  };
  setTimeout(look);
}
