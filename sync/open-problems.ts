// The problems that are open, by their subject. Each is logged once, when it begins.

import type { Logger } from '../common/log.ts';

export class OpenProblems {
  readonly #log: Logger;
  readonly #bySubject = new Map<string, readonly string[]>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Replaces the problems of a subject. Returns whether they have changed. */
  set(subject: string, texts: readonly string[]): boolean {
    const before = this.#bySubject.get(subject) ?? [];
    const added = texts.filter((text) => !before.includes(text));
    for (const text of added) this.#log.warn(text);
    if (texts.length === 0) this.#bySubject.delete(subject);
    else this.#bySubject.set(subject, texts);
    return added.length > 0 || texts.length !== before.length;
  }

  subjects(): Iterable<string> {
    return this.#bySubject.keys();
  }

  all(): readonly string[] {
    return [...this.#bySubject.values()].flat();
  }
}
