// Automatic compaction, so that history does not grow without end (etcd --auto-compaction-mode,
// v3compactor). Every member samples the revision periodically; the leader proposes compactions,
// which go through the log.
//
// periodic: the revision is sampled ten times an hour, or ten times per window if the window is
// shorter than an hour. Once a whole window has been sampled, history older than the oldest sample
// is compacted, and again every hour (or every window, if shorter). A failed compaction is retried
// at the next sample. So a window of 10 h keeps at most 11 h of history, and a window of 5 min at
// most 10 min. revision: every five minutes, everything older than the configured number of
// revisions is compacted.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { isApiError } from '../../common/wire/api/errors.ts';

const hourMs = 3_600_000;
/** Samples between two compactions. */
const notesPerStep = 10;
const revisionModeEveryMs = 5 * 60 * 1000;
/** Shortest time between samples. A very short window therefore keeps a little more history. */
const noteEveryMsMin = 100;

export type AutoCompactionPolicy =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly revisions: number };

export interface AutoCompactorOptions {
  readonly policy: AutoCompactionPolicy;
  readonly clock: Clock;
  readonly log: Logger;
  readonly currentRevision: () => number;
  readonly compactRevision: () => number;
  readonly isLeading: () => boolean;
  /** Proposes a compaction. */
  readonly compact: (revision: number) => Promise<unknown>;
}

export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  readonly #timer: Timer | undefined;
  #compacting = false;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    const { policy, clock } = options;
    if (policy.mode === 'periodic') this.#timer = this.#startPeriodic(policy.retentionMs);
    else if (policy.mode === 'revision') {
      this.#timer = clock.every(revisionModeEveryMs, () => this.#compact(options.currentRevision() - policy.revisions));
    }
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #startPeriodic(windowMs: number): Timer {
    const { clock, currentRevision } = this.#options;
    const stepMs = Math.min(windowMs, hourMs);
    const noteEveryMs = Math.max(noteEveryMsMin, stepMs / notesPerStep);
    const notesMax = Math.ceil(windowMs / noteEveryMs);
    /**
     * The sampled revisions, oldest first. Once the list is full, the first one is a whole window
     * old.
     */
    let notes = [currentRevision()];
    let dueMs = clock.monotonicMs() + windowMs;
    return clock.every(noteEveryMs, () => {
      const oldest = notes[0]!;
      const isFull = notes.length >= notesMax;
      notes = [...(isFull ? notes.slice(1) : notes), currentRevision()];
      // Timers may fire slightly early.
      if (!isFull || clock.monotonicMs() < dueMs - noteEveryMs / 2) return;
      this.#compact(oldest, () => {
        dueMs = clock.monotonicMs() + stepMs;
      });
    });
  }

  /**
   * Compacts at `revision` if that removes anything new and this member is the leader. Calls `done`
   * once it is compacted, by this member or another.
   */
  #compact(revision: number, done: () => void = () => {}): void {
    const { isLeading, compactRevision, compact, log } = this.#options;
    if (revision <= compactRevision() || revision <= 1 || !isLeading() || this.#compacting) return;
    this.#compacting = true;
    compact(revision)
      .then(
        () => {
          log.info('compacted history', { revision });
          done();
        },
        (error: Error) => {
          if (isApiError(error, 'compacted')) done();
          else log.warn('automatic compaction failed', { revision, error: error.message });
        },
      )
      .finally(() => {
        this.#compacting = false;
      });
  }
}
