// Keeps links from moving under the pointer, or away from the keyboard's focus.

import type { RefObject } from 'preact';
import { useRef } from 'preact/hooks';

/** Returns `latest`, or while the user is in `element`, what it returned before. */
export function useHeld<T>(element: RefObject<HTMLElement | null>, latest: T): T {
  const shown = useRef(latest);
  if (element.current?.matches(':hover, :has(:focus-visible)') !== true) shown.current = latest;
  return shown.current;
}
