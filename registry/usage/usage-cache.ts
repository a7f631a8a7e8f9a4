// The reports of all hosts, for a process that needs them again and again. The more hosts there are,
// the longer it keeps what it has read: ten thousand are read once in 100 s.

import { storeWithin } from '../../common/records/record-keys.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type ClusterUsage, readClusterUsage } from './cluster-usage.ts';

const keptMsMin = 1_000;
const keptMsPerRecord = 10;
const timeoutMs = 5_000;

export interface UsageCacheOptions {
  readonly service: Pick<Service, 'range'>;
  readonly clock: Clock;
  readonly prefix?: string;
}

export class UsageCache {
  readonly #options: UsageCacheOptions;
  #usage: Promise<ClusterUsage> | undefined;
  #expiry: Timer | undefined;

  constructor(options: UsageCacheOptions) {
    this.#options = options;
  }

  /** Rejects if the cluster cannot be read. */
  read(): Promise<ClusterUsage> {
    if (this.#usage !== undefined) return this.#usage;
    const { clock, prefix, service } = this.#options;
    const usage = readClusterUsage(storeWithin(service, timeoutMs), clock.wallMs(), prefix);
    const keep = (records: number): void => {
      if (this.#usage !== usage) return;
      this.#expiry = clock.after(Math.max(keptMsMin, records * keptMsPerRecord), () => this.clear());
    };
    this.#usage = usage;
    usage.then(
      ({ records }) => keep(records.length),
      () => keep(0),
    );
    return usage;
  }

  clear(): void {
    this.#expiry?.cancel();
    this.#usage = undefined;
  }
}
