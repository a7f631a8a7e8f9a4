// When the list of services is sorted again. A failure moves its service to the top at once, but a
// list that changes all the time is sorted every few seconds only: nobody could read it otherwise.

import { effect, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { steadyOrder, worstFirst } from '../model/steady-order.ts';

const pauseMs = 3_000;

export interface SortedList {
  /** The labels in the order in which they are shown. */
  readonly labels: ReadonlySignal<readonly string[]>;
  /** While true, rows keep their places. */
  readonly isHeld: Signal<boolean>;
}

export function sortedList(services: ReadonlySignal<ReadonlyMap<string, ServiceRow>>): SortedList {
  const labels = signal<readonly string[]>([]);
  const isHeld = signal(false);
  /** Increases when the pause after the last sorting is over. */
  const round = signal(0);
  let pause: ReturnType<typeof setTimeout> | undefined;
  effect(() => {
    round.value;
    const before = labels.peek();
    const sorted = worstFirst(services.value);
    const mustWait = isHeld.value || pause !== undefined;
    if (isSameList(before, sorted)) return;
    labels.value = steadyOrder(before, sorted, mustWait);
    // The first list is incomplete: more arrives in the next moments.
    if (mustWait || before.length === 0) return;
    pause = setTimeout(() => {
      pause = undefined;
      round.value++;
    }, pauseMs);
  });
  return { labels, isHeld };
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((label, index) => label === b[index]);
}
