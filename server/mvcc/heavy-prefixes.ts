// Finds the prefixes that take the most room, in one pass over keys in order. A prefix is named if
// it has a large share without the prefixes below it that are named already. Pure.
//
// Worked example, where 40 is large: `a/x/1` 30, `a/x/2` 30, `a/y` 5, `b` 50 -> `a/x/` 60, `b` 50.

import type { PrefixWeight } from '../../common/wire/api/space-report.ts';

/** Deeper parts of a key count for the prefix above them. */
const depthMax = 8;
const separators = /[/:]/g;

export class HeavyPrefixes {
  readonly #weightMin: number;
  readonly #found: PrefixWeight[] = [];
  /** The prefixes of the last key, shortest first. The first one is empty. */
  readonly #open: { readonly prefix: string; weight: number }[] = [{ prefix: '', weight: 0 }];

  constructor(weightMin: number) {
    this.#weightMin = weightMin;
  }

  add(key: string, weight: number): void {
    if (weight === 0) return;
    const open = this.#open;
    while (!key.startsWith(open.at(-1)!.prefix)) this.#close();
    separators.lastIndex = open.at(-1)!.prefix.length;
    while (open.length < depthMax && separators.test(key))
      open.push({ prefix: key.slice(0, separators.lastIndex), weight: 0 });
    this.#count({ prefix: key, weight });
  }

  /** The heaviest first. The empty prefix stands for all other keys. */
  finish(): readonly PrefixWeight[] {
    while (this.#open.length > 0) this.#close();
    return this.#found.sort((one, other) => other.weight - one.weight);
  }

  #close(): void {
    this.#count(this.#open.pop()!);
  }

  #count(part: PrefixWeight): void {
    const parent = this.#open.at(-1);
    if (part.weight >= this.#weightMin) this.#found.push(part);
    else if (parent !== undefined) parent.weight += part.weight;
  }
}
