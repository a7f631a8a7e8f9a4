// What a cached answer keeps, so that sending it again counts as a use and costs next to nothing.

import type { Identity } from '../model/usage-record.ts';
import type { Tally } from './use-table.ts';

export interface MarkSource {
  /** The services of the containers on this host, by their addresses. */
  readonly containers: ReadonlyMap<string, Identity>;
}

const mappedPrefix = '::ffff:';

export class UseMark {
  readonly #source: MarkSource;
  readonly #note: (container: Identity | undefined) => Tally | undefined;
  #tally: Tally | undefined;
  /** By the service of the container. */
  #ofContainers: Map<string, Tally | undefined> | undefined;

  /** `note` puts the use into its table. It is called again only when the use was idle. */
  constructor(source: MarkSource, note: (container: Identity | undefined) => Tally | undefined) {
    this.#source = source;
    this.#note = note;
  }

  /** A client with this address has asked. */
  set(address: string | undefined): void {
    const { containers } = this.#source;
    const container = containers.size === 0 || address === undefined ? undefined : containers.get(plain(address));
    const tally = container === undefined ? this.#tally : this.#ofContainers?.get(container.service);
    if (tally?.isOngoing) {
      tally.isSeen = true;
    } else if (container === undefined) {
      this.#tally = this.#note(undefined);
    } else {
      this.#ofContainers ??= new Map();
      this.#ofContainers.set(container.service, this.#note(container));
    }
  }
}

function plain(address: string): string {
  return address.startsWith(mappedPrefix) ? address.slice(mappedPrefix.length) : address;
}
