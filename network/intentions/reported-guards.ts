// Owns which instances of a host report their guard, and lets a new one wait for its callers (rule 11 of DESIGN.md).
// Ports are named by their `offerText`, and times are of the monotonic clock.

import { distinct } from './callers.ts';
import type { View } from './footing.ts';
import type { Effects } from './make-plan.ts';

/** The host of a caller may be down, and must not stop a deploy. */
export const callersMsMax = 5_000;

export class ReportedGuards {
  onChange: () => void = () => {};
  #reported: ReadonlySet<string> = new Set();
  /** Until when each port waits. */
  #waiting: ReadonlyMap<string, number> = new Map();

  get all(): string[] {
    return [...this.#reported];
  }

  /** When `choose` may have another result for the same plan. */
  dueAtMs = Number.POSITIVE_INFINITY;

  has(text: string): boolean {
    return this.#reported.has(text);
  }

  set(texts: readonly string[]): void {
    if (texts.join() === this.all.join()) return;
    this.#reported = new Set(texts);
    this.onChange();
  }

  /** The ports that report their guard once the kernel has the plan. One that does so already, or did before a restart, waits for nobody. */
  choose({ awaited = [], guarded, lingering = [] }: Effects, view: View, nowMs: number): string[] {
    const fresh = awaited.filter((text) => !this.has(text));
    this.#waiting = new Map(fresh.map((text) => [text, this.#waiting.get(text) ?? nowMs + callersMsMax]));
    this.dueAtMs = Math.min(...[...this.#waiting.values()].filter((untilMs) => untilMs > nowMs));
    // Saved knowledge may have a place that the cluster has lost, and no command would wait for this host then.
    const isReady = (text: string): boolean => view === 'current' && (this.#waiting.get(text) ?? 0) <= nowMs;
    return distinct([...guarded.filter(isReady), ...[...guarded, ...lingering].filter((text) => this.has(text))]);
  }
}
