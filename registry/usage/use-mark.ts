// What a cached answer keeps, so that sending it again counts as a use and costs next to nothing.

import { plainAddress } from '../../common/host/address-octets.ts';
import type { KnownCaller } from '../records/reports/usage-record.ts';
import type { UseFlag } from './use-table.ts';

export interface MarkSource {
  /** The services of the containers on this host, by their addresses. */
  readonly containers: ReadonlyMap<string, KnownCaller>;
}

export class UseMark {
  readonly #source: MarkSource;
  readonly #note: (container: KnownCaller | undefined) => UseFlag | undefined;
  #flag: UseFlag | undefined;
  /** By the service of the container. */
  #ofContainers: Map<string, UseFlag | undefined> | undefined;

  /** `note` puts the use into its table. It is called again only when the use was idle. */
  constructor(source: MarkSource, note: (container: KnownCaller | undefined) => UseFlag | undefined) {
    this.#source = source;
    this.#note = note;
  }

  /** A client with this address has asked. */
  set(address: string | undefined): void {
    const { containers } = this.#source;
    const container =
      containers.size === 0 || address === undefined ? undefined : containers.get(plainAddress(address));
    const flag = container === undefined ? this.#flag : this.#ofContainers?.get(container.service);
    if (flag?.isOngoing) {
      flag.isSeen = true;
    } else if (container === undefined) {
      this.#flag = this.#note(undefined);
    } else {
      this.#ofContainers ??= new Map();
      this.#ofContainers.set(container.service, this.#note(container));
    }
  }
}
