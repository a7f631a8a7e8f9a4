// Reads for clients that accept stale data. They get current data if the cluster gives it promptly,
// so that an answer never lags while the cluster works. Otherwise one member answers from what it
// has, which needs no majority.

import type { Clock } from '../../common/runtime/clock.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { Reading } from '../../registry/kv/kv-reads.ts';
import type { KvChanges } from './kv-changes.ts';

/** How long the read that needs a majority has before the other one starts as well. */
const headStartMs = 250;

export interface Aged<T> {
  readonly answer: T;
  /** 0 if the answer has every acknowledged write; otherwise the time since a leader was heard. */
  readonly ageMs: number;
}

export interface AcceptedAge {
  /** 0 for current data only. */
  readonly ageMsMax: number;
  readonly signal: AbortSignal;
}

export class StaleReads {
  readonly #clock: Clock;
  readonly #changes: Pick<KvChanges, 'lostAtMs'>;
  /** When the last read that a majority confirmed began. */
  #confirmedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, changes: Pick<KvChanges, 'lostAtMs'>) {
    this.#clock = clock;
    this.#changes = changes;
  }

  async read<T>(read: (reading: Reading) => Promise<T>, { ageMsMax, signal }: AcceptedAge): Promise<Aged<T>> {
    const clock = this.#clock;
    const startMs = clock.monotonicMs();
    const current = async (reading: Reading): Promise<Aged<T>> => {
      const answer = await read(reading);
      this.#confirmedMs = Math.max(this.#confirmedMs, startMs);
      return { answer, ageMs: 0 };
    };
    const heardMs = Math.max(this.#confirmedMs, this.#changes.lostAtMs ?? startMs);
    if (startMs + headStartMs - heardMs > ageMsMax) return current({ signal });
    signal.throwIfAborted();
    const both = new AbortController();
    const end = (): void => both.abort();
    signal.addEventListener('abort', end);
    return new Promise<Aged<T>>((resolve, reject) => {
      let stale: Promise<void> | undefined;
      const readStale = (): Promise<void> =>
        (stale ??= read({ isStale: true, signal: both.signal }).then((answer) =>
          resolve({ answer, ageMs: Math.max(1, clock.monotonicMs() - heardMs) }),
        ));
      // If only the stale read fails, the other may still succeed.
      const timer = clock.after(headStartMs, () => void readStale().catch(() => {}));
      current({ signal: both.signal })
        .then(resolve, (error: unknown) => {
          if (!(error instanceof ApiError) || isApiError(error, 'permissionDenied')) throw error;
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
