// Reads for clients that accept stale data. They get current data if the cluster gives it promptly,
// so that an answer never lags while the cluster works. Otherwise one member answers from what it
// has, which needs no majority. The age of that answer follows from its revision.

import type { Clock } from '../../common/runtime/clock.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import type { StoreContact } from './store-contact.ts';

/** How long the read that needs a majority has before the other one starts as well. */
const headStartMs = 250;

export interface Aged<T> {
  readonly answer: T;
  /** 0 if the answer has every acknowledged write. Otherwise it has those that are older than this. */
  readonly ageMs: number;
}

export interface AcceptedAge {
  /** 0 for current data only. */
  readonly ageMsMax: number;
  readonly signal: AbortSignal;
}

export class StaleReads {
  readonly #clock: Clock;
  readonly #contact: Pick<StoreContact, 'ageOf'>;

  constructor(clock: Clock, contact: Pick<StoreContact, 'ageOf'>) {
    this.#clock = clock;
    this.#contact = contact;
  }

  /** `revision` is the one at which the answer was read. */
  async read<T extends { readonly revision: number }>(
    read: (reading: ReadOptions) => Promise<T>,
    { ageMsMax, signal }: AcceptedAge,
  ): Promise<Aged<T>> {
    const current = async (reading: ReadOptions): Promise<Aged<T>> => ({ answer: await read(reading), ageMs: 0 });
    if (ageMsMax === 0 || this.#contact.ageOf(Number.POSITIVE_INFINITY) > ageMsMax) return current({ signal });
    signal.throwIfAborted();
    const both = new AbortController();
    const end = (): void => both.abort();
    signal.addEventListener('abort', end);
    return new Promise<Aged<T>>((resolve, reject) => {
      let stale: Promise<void> | undefined;
      const readStale = (): Promise<void> =>
        (stale ??= read({ isStale: true, signal: both.signal }).then((answer) => {
          const ageMs = Math.max(1, this.#contact.ageOf(answer.revision));
          if (ageMs > ageMsMax) throw new Error('there is no leader, and the member that answers has older data');
          resolve({ answer, ageMs });
        }));
      // If only the stale read fails, the other may still succeed.
      const timer = this.#clock.after(headStartMs, () => void readStale().catch(() => {}));
      current({ signal: both.signal })
        .then(resolve, (error: unknown) => {
          if (!isOfCluster(error)) throw error;
          return readStale();
        })
        .catch(reject)
        .finally(() => timer.cancel());
    }).finally(() => {
      signal.removeEventListener('abort', end);
      end();
    });
  }
}

function isOfCluster(error: unknown): boolean {
  return error instanceof ApiError && !isApiError(error, 'permissionDenied');
}
