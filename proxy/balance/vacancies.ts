// Knows which destinations certainly have no available instance. Their ports then refuse connections,
// as the port of a server that is down does. A port that accepts and resets would look open.

import { TransientListeners } from '../../common/runtime/transient-map.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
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
  readonly #listeners = new TransientListeners();
  /** Tells of changes of the registry, while anything is watched. */
  readonly onChange: Changes = this.#listeners.add;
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

  /** Whether a client can reach nothing but these instances at their `port`, whichever number it dials. */
  leadsOnlyTo(destination: Destination, instances: readonly Instance[]): boolean {
    const { resolution } = locate(this.#resolver, destination, false);
    const isAmong = ({ address, port, ports = [] }: Instance): boolean => {
      const named =
        destination.portName === undefined ? ports.filter((it) => it.protocol?.toLowerCase() !== 'udp') : [];
      const has = (number: number): boolean => instances.some((it) => it.address === address && it.port === number);
      return port === 0 || (has(port) && named.every((it) => has(it.port)));
    };
    if (resolution?.kind !== 'found') return false;
    return resolution.ranked.every(({ selection }) => selection.serving.every(({ instance }) => isAmong(instance)));
  }

  /** Call this when an answer of the resolver may have changed. */
  changed(): void {
    if (this.#isDue || this.#watches.size === 0) return;
    this.#isDue = true;
    // The resolver is in the middle of its change.
    queueMicrotask(() => {
      for (const watch of this.#watches) this.#review(watch);
      this.#isDue = false;
      this.#listeners.tell();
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
