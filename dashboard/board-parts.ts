// Named parts of the overview as JSON, each with the number of the change that it came with.

interface Part {
  readonly version: string;
  readonly json: string;
  readonly change: number;
}

export interface PartReader<T> {
  nameOf(source: T): string;
  /** Equal versions under one name have the same JSON. */
  versionOf(source: T): string;
  toJson(source: T): string;
}

/** A page that has missed more removals than this gets everything again. */
const removedMaxDefault = 1_000;

export class BoardParts {
  readonly #parts = new Map<string, Part>();
  /** By name, the change that removed it; the oldest come first. */
  readonly #removed = new Map<string, number>();
  readonly #removedMax: number;
  /** Some removals up to this change have been forgotten. */
  #forgotten = 0;

  constructor(removedMax: number = removedMaxDefault) {
    this.#removedMax = removedMax;
  }

  /** Returns whether the JSON of any part has changed. */
  replaceAll<T>(sources: Iterable<T>, change: number, { nameOf, versionOf, toJson }: PartReader<T>): boolean {
    let hasChanged = false;
    const present = new Set<string>();
    for (const source of sources) {
      const name = nameOf(source);
      const version = versionOf(source);
      present.add(name);
      const known = this.#parts.get(name);
      if (known?.version === version) continue;
      const json = toJson(source);
      const isSame = json === known?.json;
      this.#parts.set(name, { version, json, change: isSame ? known.change : change });
      this.#removed.delete(name);
      hasChanged ||= !isSame;
    }
    for (const name of this.#parts.keys()) {
      if (present.has(name)) continue;
      this.#remove(name, change);
      hasChanged = true;
    }
    return hasChanged;
  }

  /** Whether everything after `change` is known. */
  remembers(change: number): boolean {
    return change >= this.#forgotten;
  }

  /** JSON lists of the parts that came after `change`, and of the names that were removed. */
  since(change: number): { readonly present: string; readonly removed: string } {
    const present: string[] = [];
    for (const part of this.#parts.values()) if (part.change > change) present.push(part.json);
    const removed: string[] = [];
    if (change > 0) for (const [name, removedAt] of this.#removed) if (removedAt > change) removed.push(name);
    return { present: `[${present.join(',')}]`, removed: JSON.stringify(removed) };
  }

  #remove(name: string, change: number): void {
    this.#parts.delete(name);
    this.#removed.set(name, change);
    if (this.#removed.size <= this.#removedMax) return;
    const [[oldest, removedAt] = ['', 0]] = this.#removed;
    this.#removed.delete(oldest);
    this.#forgotten = removedAt;
  }
}
