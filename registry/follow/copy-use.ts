// Decides when a starting process turns to its saved copy of a datacenter: when the cluster has
// failed, or has not sent the registry in time. It does so once only, because a copy that cannot be
// used does not get better.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { RestoredRegistry } from '../catalog/restored-registry.ts';
import type { Legacy, RegistryCopy } from './registry-copy.ts';

/** How long the cluster gets. Most restarts happen while it works. */
const loadMsMax = 1_000;

export interface CopyUseOptions {
  readonly copy: Promise<RegistryCopy | undefined> | undefined;
  /** That of our own layout. */
  readonly prefix: string;
  /** Whether a copy of only some services will do. */
  readonly takesPart: boolean;
  readonly clock: Clock;
  /** `saved` is undefined if there is no copy that may be used. */
  readonly onRead: (saved: RestoredRegistry | undefined) => void;
}

export class CopyUse {
  isReading = false;
  readonly #options: CopyUseOptions;
  /** Runs until the registry has been read, or the copy is. */
  #patience: Timer | undefined;

  constructor(options: CopyUseOptions) {
    this.#options = options;
  }

  async start(): Promise<Legacy | undefined> {
    const { clock, copy, prefix, takesPart } = this.#options;
    if (copy === undefined) return undefined;
    this.#patience = clock.after(loadMsMax, () => void this.read());
    const legacy = await (await copy)?.legacy(prefix);
    return legacy && { ...legacy, used: takesPart ? legacy.used : [] };
  }

  async read(): Promise<void> {
    const { copy, onRead, prefix, takesPart } = this.#options;
    if (this.#patience === undefined) return;
    this.cancel();
    this.isReading = true;
    const saved = await (await copy)?.read(prefix, takesPart);
    if (!this.isReading) return;
    this.isReading = false;
    onRead(saved);
  }

  /** The copy is no longer needed. */
  cancel(): void {
    this.#patience?.cancel();
    this.#patience = undefined;
    this.isReading = false;
  }
}
