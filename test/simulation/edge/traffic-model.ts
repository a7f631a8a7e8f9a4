// What the operator's traffic rules mean, by docs/reference/traffic-rules.md, and which of them the store has had
// at which time. It uses none of the product's functions for rules.

import type { Timeline } from '../timeline.ts';
import type { StoreView } from './store-view.ts';

export const ruledServices = ['web', 'db'];
export const ruledNames = [...ruledServices, '*'];
export const instanceTags = ['blue', 'green', 'canary'];
export const corruptValues = ['{"split":', '[]', '{"balance":"best"}', '{"split":[{"tag":"blue","percent":101}]}'];

export type Shares = readonly { readonly tag: string; readonly percent: number }[];

export interface Written {
  /** No two writes have the same, so it shows which one a host has. */
  readonly idleTimeoutMs: number;
  readonly split?: Shares;
}

type Stored = Written | 'corrupt' | undefined;

interface Period {
  readonly text: string | undefined;
  readonly stored: Stored;
  endMs: number;
}

export const rulesKey = (name: string): string => `/rollcall/routing/rules/${name}`;

/** What an instance with these tags is to the plain name. */
export function roleUnder(split: Shares, tags: readonly string[]): 'hidden' | 'reserve' | 'used' {
  const first = split.find(({ tag }) => tags.includes(tag));
  if (first !== undefined) return first.percent === 0 ? 'hidden' : 'used';
  return split.reduce((sum, { percent }) => sum + percent, 0) === 100 ? 'reserve' : 'used';
}

export function splitFrom(recordOf: (name: string) => Written | undefined, service: string): Shares {
  return recordOf(service)?.split ?? recordOf('*')?.split ?? [];
}

export class TrafficModel {
  readonly #store: StoreView;
  readonly #timeline: Timeline;
  readonly #periods = new Map(ruledNames.map((name): [string, Period[]] => [name, []]));

  constructor(store: StoreView, timeline: Timeline) {
    this.#store = store;
    this.#timeline = timeline;
    this.update();
  }

  /** After each revision. */
  update(): void {
    for (const [name, periods] of this.#periods) {
      const [text, last] = [this.#store.keys.get(rulesKey(name))?.value.toString(), periods.at(-1)];
      if (last !== undefined && last.text === text) continue;
      if (last !== undefined) last.endMs = this.#timeline.nowMs;
      periods.push({ text, stored: storedOf(text), endMs: Number.POSITIVE_INFINITY });
    }
  }

  /** What the store has had at this time or later, the oldest first. */
  storedSince(name: string, sinceMs = Number.NEGATIVE_INFINITY): readonly Stored[] {
    return (this.#periods.get(name) ?? []).filter(({ endMs }) => endMs >= sinceMs).map(({ stored }) => stored);
  }

  /** For a host that has seen every change. */
  hides(service: string, tags: readonly string[]): boolean {
    const lastReadable = (name: string) => this.storedSince(name).findLast((stored) => stored !== 'corrupt');
    return roleUnder(splitFrom(lastReadable, service), tags) === 'hidden';
  }
}

function storedOf(text: string | undefined): Stored {
  if (text === undefined) return undefined;
  return corruptValues.includes(text) ? 'corrupt' : (JSON.parse(text) as Written);
}
