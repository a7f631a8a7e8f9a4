// Knows which destinations certainly have no available instance. Their ports then refuse connections,
// as the port of a server that is down does. A port that accepts and resets would look open.

import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { absenceOf, type Destination, locate } from './destination.ts';

/** `cause` is undefined when the destination has an instance again, or when that is no longer known. */
export type VacancyListener = (cause: string | undefined) => void;

interface Watch {
  readonly destination: Destination;
  readonly listener: VacancyListener;
  cause?: string | undefined;
  /** The answer is the same while this and the resolver keep the sum of their versions. */
  dependsOn?: Versioned | undefined;
  versions?: number;
}

export class Vacancies {
  readonly #resolver: Resolver;
  readonly #watches = new Set<Watch>();
  #isDue = false;

  constructor(resolver: Resolver) {
    this.#resolver = resolver;
  }

  /** Reports each change until the result is called, and a present vacancy at once. */
  watch(destination: Destination, listener: VacancyListener): () => void {
    const watch = { destination, listener };
    this.#watches.add(watch);
    this.#review(watch);
    return () => void this.#watches.delete(watch);
  }

  /** Call this when an answer of the resolver may have changed. */
  changed(): void {
    if (this.#isDue || this.#watches.size === 0) return;
    this.#isDue = true;
    // The resolver is in the middle of its change.
    queueMicrotask(() => {
      for (const watch of this.#watches) this.#review(watch);
      this.#isDue = false;
    });
  }

  #review(watch: Watch): void {
    if (watch.dependsOn !== undefined && this.#versionsOf(watch.dependsOn) === watch.versions) return;
    const { resolution } = locate(this.#resolver, watch.destination, false);
    const known = resolution?.kind === 'found' || resolution?.kind === 'absent' ? resolution : undefined;
    // An empty selection keeps its version when the first instance appears.
    watch.dependsOn = known?.kind === 'found' ? known.dependsOn : undefined;
    if (watch.dependsOn !== undefined) watch.versions = this.#versionsOf(watch.dependsOn);
    const absence = known === resolution ? absenceOf(known) : undefined;
    const cause = typeof absence === 'string' && absence !== 'unreachable' ? absence : undefined;
    if (cause === watch.cause) return;
    watch.cause = cause;
    watch.listener(cause);
  }

  #versionsOf({ version }: Versioned): number {
    return version + this.#resolver.version;
  }
}
